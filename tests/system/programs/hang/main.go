// A server that stops accepting after a connection sends anything, among many idle goroutines.
package main

import (
	"os"
	"syscall"
	"time"
)

var rounds int

//go:noinline
func spin() {
	for {
		rounds++
	}
}

func serve() {
	for {
		connection, _, err := syscall.Accept(3)
		if err == syscall.EAGAIN {
			time.Sleep(time.Millisecond)
		} else if n, _ := syscall.Read(connection, make([]byte, 1)); n > 0 {
			spin()
		}
		syscall.Close(connection)
	}
}

func main() {
	go serve()
	for i := 0; i < 1000; i++ {
		go time.Sleep(time.Hour)
	}
	time.Sleep(time.Hour)
	os.Exit(1)
}

// A server that stops accepting after a connection sends anything, among many idle goroutines.
// It serves on the main thread, or on another one if it has an argument.
package main

import (
	"os"
	"runtime"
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

func init() {
	runtime.LockOSThread()
}

func main() {
	for i := 0; i < 1000; i++ {
		go time.Sleep(time.Hour)
	}
	if len(os.Args) == 1 {
		serve()
	}
	go serve()
	time.Sleep(time.Hour)
	os.Exit(1)
}

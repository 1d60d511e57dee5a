// threads: the same as in threads.c, by goroutines.
package main

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	many      = 100000
	ring      = 1000
	hops      = 200000
	steps     = 200000000
	tickSteps = 300000000
	tick      = 10 * time.Millisecond
	workers   = 4
	jobs      = 400
	jobSteps  = 50000
	depth     = 14
	leafSteps = 5000
	trips     = 500000
)

var sum float64

func report(name string, value float64) {
	fmt.Printf("%-16s %10.2f\n", name, value)
}

func compute(n int, wait *sync.WaitGroup) {
	s := 0.0
	for i := 1; i < n; i++ {
		s += 1.0 / float64(i)
	}
	if s < 0 {
		sum = s
	}
	wait.Done()
}

func computeOn(n int) float64 {
	var wait sync.WaitGroup

	began := time.Now()
	wait.Add(n)
	for i := 0; i < n; i++ {
		go compute(steps, &wait)
	}
	wait.Wait()
	return float64(time.Since(began))
}

func churn(steps uint64) {
	x := steps
	for ; steps > 0; steps-- {
		x = (x^x>>29)*6364136223846793005 + 1
	}
	if x == 0 {
		sum = 1
	}
}

func runPool() {
	var wait sync.WaitGroup

	queue := make(chan uint64)
	wait.Add(workers)
	for i := 0; i < workers; i++ {
		go func() {
			for steps := range queue {
				churn(steps)
			}
			wait.Done()
		}()
	}
	for i := uint64(0); i < jobs; i++ {
		size := i * 37 % 50
		queue <- (1 + size*size/49) * jobSteps
	}
	close(queue)
	wait.Wait()
}

func forkJoin(node uint64) {
	if node >= 1<<depth {
		churn((1 + node%4) * leafSteps)
		return
	}
	var wait sync.WaitGroup

	wait.Add(2)
	go func() { forkJoin(2 * node); wait.Done() }()
	go func() { forkJoin(2*node + 1); wait.Done() }()
	wait.Wait()
}

func milliseconds(fn func()) float64 {
	began := time.Now()
	fn()
	return float64(time.Since(began)) / float64(time.Millisecond)
}

func pingPong() {
	there, back := make(chan int), make(chan int)
	go func() {
		for value := range there {
			back <- value
		}
	}()
	for i := 0; i < trips; i++ {
		there <- i
		<-back
	}
	close(there)
}

func block(n int, pause time.Duration) {
	var wait sync.WaitGroup

	wait.Add(n)
	for i := 0; i < n; i++ {
		go func() {
			for t := syscall.NsecToTimespec(int64(pause)); syscall.Nanosleep(&t, &t) != nil; {
			}
			wait.Done()
		}()
	}
	wait.Wait()
}

func cpuMilliseconds() float64 {
	var usage syscall.Rusage

	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}

func burst(n int) {
	var wait sync.WaitGroup
	var fds []int
	var files []*os.File

	for len(fds) < n {
		pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK, 0)
		if err != nil {
			panic(err)
		}
		fds = append(fds, pair[:]...)
	}
	wait.Add(len(fds))
	for _, fd := range fds {
		file := os.NewFile(uintptr(fd), "socket")
		files = append(files, file)
		go func() { file.Read(make([]byte, 1)); wait.Done() }()
	}
	time.Sleep(200 * time.Millisecond)
	began := cpuMilliseconds()
	for _, fd := range fds {
		syscall.Write(fd, []byte{'x'})
	}
	wait.Wait()
	report("figure", cpuMilliseconds()-began)
	runtime.KeepAlive(files)
}

func main() {
	var wait sync.WaitGroup

	if len(os.Args) > 1 {
		n, _ := strconv.Atoi(os.Args[1])
		runtime.GOMAXPROCS(2)
		if len(os.Args) == 2 {
			burst(n / 2 * 2)
			return
		}
		ms, _ := strconv.Atoi(os.Args[2])
		report("figure", milliseconds(func() { block(n, time.Duration(ms)*time.Millisecond) }))
		return
	}
	cpus := runtime.GOMAXPROCS(1)
	report("trip1", milliseconds(pingPong)*1e6/trips)
	runtime.GOMAXPROCS(2)
	report("trip2", milliseconds(pingPong)*1e6/trips)
	runtime.GOMAXPROCS(cpus)

	began := time.Now()
	wait.Add(many)
	for i := 0; i < many; i++ {
		go wait.Done()
	}
	wait.Wait()
	report("task", float64(time.Since(began).Nanoseconds())/many)

	first := make(chan int)
	end := make(chan bool)
	in := first
	for i := 0; i < ring; i++ {
		out := first
		if i < ring-1 {
			out = make(chan int)
		}
		go func(in <-chan int, out chan<- int) {
			for token := range in {
				if token == 0 {
					end <- true
					return
				}
				out <- token - 1
			}
		}(in, out)
		in = out
	}
	began = time.Now()
	first <- hops
	<-end
	report("hop", float64(time.Since(began).Nanoseconds())/hops)

	one := computeOn(1)
	report("speedup", 2*one/computeOn(2))

	runtime.GOMAXPROCS(2)
	report("pool", milliseconds(runPool))
	report("forkjoin", milliseconds(func() { forkJoin(1) }))

	runtime.GOMAXPROCS(1)
	latest := time.Duration(0)
	done := false
	wait.Add(1)
	go func() {
		time.Sleep(tick)
		compute(tickSteps, &wait)
		done = true
	}()
	for before := time.Now(); !done; {
		time.Sleep(tick)
		now := time.Now()
		if now.Sub(before)-tick > latest {
			latest = now.Sub(before) - tick
		}
		before = now
	}
	report("late", float64(latest)/float64(time.Millisecond))
}

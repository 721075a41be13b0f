//go:build linux

// The TCP relays of `bench network`: `PROGRAM ROUTES`. Each line on stdin sets the round trip of each kind of hop, in ms.
// The program prints a line when it listens, and when new delays apply.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// route is as in bench/cases/network/relays.ts.
type route struct{ Hop, Listen, Target, Source string }

var roundTrips atomic.Pointer[map[string]float64]

func (r route) roundTrip() time.Duration { return time.Duration((*roundTrips.Load())[r.Hop] * 1e6) }

func (r route) serve(listener net.Listener) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(r.Source)}}
	for {
		caller, err := listener.Accept()
		exitOn(err)
		go func() {
			time.Sleep(r.roundTrip()) // TCP's handshake
			server, err := dialer.Dial("tcp", r.Target)
			if err != nil { // the server has not started yet
				caller.Close()
				return
			}
			go r.pass(caller, server)
			r.pass(server, caller)
		}()
	}
}

// pass copies one direction, and delays each chunk by half a round trip. It does not limit the bandwidth.
func (r route) pass(from, to net.Conn) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, 1024)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, 64<<10); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{slices.Clone(buffer[:n]), time.Now().Add(r.roundTrip() / 2)}
		}
	}()
	defer to.Close()
	for next := range chunks {
		sleepUntil(next.due)
		if _, err := to.Write(next.data); err != nil {
			from.Close()
		}
	}
}

// sleepUntil avoids Go's timers, which round up to milliseconds.
func sleepUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		pause := syscall.NsecToTimespec(int64(left))
		if err := syscall.Nanosleep(&pause, nil); err != syscall.EINTR {
			exitOn(err)
		}
	}
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	var routes []route
	exitOn(json.Unmarshal([]byte(os.Args[1]), &routes))
	roundTrips.Store(&map[string]float64{})
	for _, r := range routes {
		listener, err := net.Listen("tcp", r.Listen)
		exitOn(err)
		go r.serve(listener)
	}
	fmt.Println("{}")
	for lines := json.NewDecoder(os.Stdin); lines.More(); {
		var next map[string]float64
		exitOn(lines.Decode(&next))
		roundTrips.Store(&next)
		fmt.Println("{}")
	}
}

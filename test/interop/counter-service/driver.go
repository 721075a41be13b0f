// The driver of counter-service.ts for Go.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"hedgerow"
)

type counter struct {
	Count int `json:"count"`
}

const add hedgerow.Method0[counter, int] = "add"

var counters = hedgerow.Actor[counter]{Prefix: os.Args[1]}

func (c *counter) add(context.Context, *hedgerow.Step) (int, error) {
	c.Count++
	return c.Count, nil
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func call(caller *hedgerow.Client, key, id string) {
	handle := counters.At(caller, key)
	if id != "" {
		handle = handle.WithID(id)
	}
	began := time.Now()
	count, err := add.Call(context.Background(), handle)
	outcome := map[string]any{"key": key, "count": count, "ms": time.Since(began).Seconds() * 1000}
	if err != nil {
		outcome = map[string]any{"key": key, "error": err.Error()}
	}
	check(json.NewEncoder(os.Stdout).Encode(outcome))
}

func openStreams(caller *hedgerow.Client) {
	go func() {
		_, err := caller.Subscribe(context.Background(), "topic")
		log.Print("subscribe: ", err)
	}()
	for _, err := range caller.Watch(context.Background(), "key") {
		check(err)
	}
}

func main() {
	addresses := hedgerow.Config{Addresses: os.Args[3:]}
	caller, err := hedgerow.Connect(addresses)
	check(err)
	if os.Args[2] == "streams" {
		openStreams(caller)
	}
	wait, err := time.ParseDuration(os.Args[2] + "s")
	check(err)
	handlers := hedgerow.ActorHandlers[counter]{Actor: counters, Methods: hedgerow.Methods[counter]{add.Handle((*counter).add)}}
	address, config := os.Args[3], hedgerow.AttachConfig{Actors: hedgerow.Actors{handlers}}
	if len(addresses.Addresses) > 1 {
		address, config.Config = "", addresses
	}
	waiting, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	_, err = hedgerow.Attach(waiting, address, config)
	check(err)
	fmt.Println("attached")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var command struct{ Key, ID string }
		check(json.Unmarshal(lines.Bytes(), &command))
		go call(caller, command.Key, command.ID)
	}
}

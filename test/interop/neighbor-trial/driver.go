// The driver of DRIVER.md for Go: its commands and handlers.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"hedgerow"
)

type fields map[string]any

var (
	url, roles = os.Args[1], os.Args[2]
	patience   = millisecondsOf(os.Args[3])
	node       *hedgerow.AttachedNode
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func millisecondsOf(text string) time.Duration {
	return time.Duration(must(strconv.Atoi(text))) * time.Millisecond
}

func emit(event string, with fields) {
	with["event"] = event
	fmt.Printf("%s\n", must(json.Marshal(with)))
}

func textOf(err error) string {
	var failure *hedgerow.Error
	if errors.As(err, &failure) {
		return fmt.Sprintf("%s: %s", failure.Code, failure.Message)
	}
	return err.Error()
}

func echo(_ context.Context, stream *hedgerow.IncomingStream) error {
	for message, err := range stream.Messages() {
		if err != nil {
			return err
		}
		time.Sleep(millisecondsOf(stream.Metadata["delayMs"]))
		if err := stream.Send(message); err != nil {
			return err
		}
	}
	return nil
}

type document struct {
	Text  string `json:"text"`
	Edits int    `json:"edits"`
}

func edit(_ context.Context, state *document, data []byte, _ *hedgerow.Step) ([]byte, error) {
	*state = document{string(data), state.Edits + 1}
	return nil, nil
}

func main() {
	ctx := context.Background()
	config := hedgerow.AttachConfig{Config: hedgerow.Config{Timeout: patience}}
	isNeighbor := strings.Contains(roles, "neighbor")
	if isNeighbor {
		config.OnStream = echo
		config.OnSend = func(_ context.Context, message hedgerow.Message) ([]byte, error) { return message.Data, nil }
	}
	if strings.Contains(roles, "loader") {
		config.KeyStates = hedgerow.KeyStates{"load/": hedgerow.KeyState[document]{OnMessage: edit}}
	}
	node = must(hedgerow.Attach(ctx, url, config))
	if isNeighbor {
		go beNeighbor(ctx)
	}
	emit("attached", fields{})
	var current *load
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var command struct {
			Method string
			load
		}
		must(0, json.Unmarshal(lines.Bytes(), &command))
		switch command.Method {
		case "AwaitLock":
			go report("granted", fields{}, func() error { return passLock(ctx, "awaited") })
		case "BeginLoad":
			current = &command.load
			go current.run(ctx)
		case "EndLoad":
			current.isOver.Store(true)
		}
	}
}

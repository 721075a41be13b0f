// The driver of DRIVER.md for Go.
package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"hedgerow"
)

type fields map[string]any

type counter struct {
	token, unsaved string
	count          int
}

type command struct {
	Call    int
	Method  string
	Request struct{ Key, ID string }
}

// counters has a *counter for each key.
var counters sync.Map

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func emit(event string, with fields) {
	with["event"] = event
	fmt.Printf("%s\n", must(json.Marshal(with)))
}

func load(ctx context.Context, m hedgerow.Message) (*counter, error) {
	if known, found := counters.Load(m.Key); found && known.(*counter).token == m.Held.Token {
		return known.(*counter), nil
	}
	entry, _, err := m.Node.Get(ctx, m.Key)
	if err != nil {
		return nil, err
	}
	count, _, _ := strings.Cut(cmp.Or(entry.Value, "0"), " ")
	c := &counter{token: m.Held.Token, count: must(strconv.Atoi(count))}
	counters.Store(m.Key, c)
	return c, nil
}

func (c *counter) save(ctx context.Context, m hedgerow.Message) error {
	if c.unsaved == "" {
		return nil
	}
	id := fmt.Sprintf("%s-%s-%d", m.Key, c.token, c.count)
	_, err := m.Node.Put(ctx, m.Key, fmt.Sprintf("%d %s", c.count, c.unsaved), hedgerow.ID(id), hedgerow.Fence(m.Held))
	if err == nil {
		c.unsaved = ""
	}
	return err
}

func onKey(ctx context.Context, m hedgerow.Message) ([]byte, error) {
	emit("began", fields{"key": m.Key})
	defer emit("ended", fields{"key": m.Key})
	c, err := load(ctx, m)
	if err != nil {
		return nil, err
	}
	if err := c.save(ctx, m); err != nil {
		return nil, err
	}
	time.Sleep(10 * time.Millisecond)
	c.count++
	c.unsaved = string(m.Data)
	return []byte(strconv.Itoa(c.count)), c.save(ctx, m)
}

func onMessage(_ context.Context, m hedgerow.Message) ([]byte, error) {
	emit("handled", fields{"id": string(m.Data)})
	return nil, nil
}

func work(name string) func(context.Context, hedgerow.Held) error {
	return func(_ context.Context, held hedgerow.Held) error {
		for at := time.Now(); held.Err() == nil; at = time.Now() {
			emit("working", fields{"name": name, "token": held.Token, "at": at.UnixMilli()})
			time.Sleep(50 * time.Millisecond)
		}
		return nil
	}
}

func send(ctx context.Context, node *hedgerow.AttachedNode, c command) (fields, error) {
	data := []byte(c.Request.ID)
	switch c.Method {
	case "SendToOwner":
		reply, err := node.SendToOwner(ctx, c.Request.Key, data)
		return fields{"reply": string(reply)}, err
	case "Send":
		_, err := node.Send(ctx, data)
		return fields{}, err
	}
	replies, err := node.Broadcast(ctx, data)
	failed, messages := []string{}, []string{}
	for _, reply := range replies {
		if reply.Err != nil {
			failed = append(failed, reply.Node)
			messages = append(messages, reply.Err.Error())
		}
	}
	return fields{"failed": failed, "errors": messages}, err
}

func call(ctx context.Context, node *hedgerow.AttachedNode, c command) {
	result, err := send(ctx, node, c)
	var failure *hedgerow.Error
	if errors.As(err, &failure) {
		result, err = fields{"code": failure.Code, "message": failure.Message}, nil
	}
	must(result, err)["call"] = c.Call
	emit("returned", result)
}

func main() {
	ctx := context.Background()
	terminated, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	node := must(hedgerow.Attach(ctx, os.Args[2], hedgerow.AttachConfig{
		OnKey:       onKey,
		OnSend:      onMessage,
		OnBroadcast: onMessage,
		OnGap:       func(context.Context, *hedgerow.AttachedNode) { emit("gap", fields{"at": time.Now().UnixMilli()}) },
	}))
	defer node.Close()
	go node.WhileLeader(ctx, work("leader"))
	for i := range 6 {
		key := fmt.Sprintf("counter-%d", i)
		go node.WhileOwner(ctx, key, work(key))
	}
	emit("attached", fields{"at": time.Now().UnixMilli()})
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			var c command
			if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
				panic(err)
			}
			go call(ctx, node, c)
		}
	}()
	<-terminated.Done()
}

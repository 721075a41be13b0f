// The driver of DRIVER.md for Go.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"hedgerow"
)

type fields map[string]any

type game struct {
	Writer string `json:"writer"`
	Next   string `json:"next"`
	WaitMs int    `json:"wait_ms"`
}

type order struct {
	ID                          *string
	Verb, Next                  string
	DelayMs, WaitMs, NextWaitMs int
	AwaitsSignal                bool
}

type command struct {
	Call    int
	Request struct{ Key, Data string }
}

var steps atomic.Int64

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

func obey(ctx context.Context, g *game, o order, step *hedgerow.Step) ([]byte, error) {
	id := fmt.Sprintf("%s#%d", os.Args[1], steps.Add(1))
	emit("step", fields{
		"id": id, "key": step.Key, "message": o.ID, "saw": g.Writer, "verb": o.Verb, "delayMs": o.DelayMs, "at": time.Now().UnixMilli(),
	})
	var signaled <-chan struct{}
	if o.AwaitsSignal {
		signaled = ctx.Done()
	}
	select {
	case <-time.After(time.Duration(o.WaitMs) * time.Millisecond):
	case <-signaled:
		emit("signaled", fields{"id": id, "at": time.Now().UnixMilli()})
	}
	switch o.Verb {
	case "crash":
		must(0, syscall.Kill(os.Getpid(), syscall.SIGKILL))
	case "hang":
		select {}
	}
	if o.Verb != "read" {
		g.Writer = id
	}
	if o.Verb == "set" || o.Verb == "reject" || o.Verb == "throw" {
		g.Next, g.WaitMs = o.Next, o.NextWaitMs
		step.SetAlarm(time.Duration(o.DelayMs) * time.Millisecond)
	}
	switch o.Verb {
	case "cancel":
		step.CancelAlarm()
	case "delete":
		step.Delete()
	case "reject":
		return nil, hedgerow.Reject("not_now", id)
	case "throw":
		return nil, errors.New("as ordered")
	}
	return []byte(id), nil
}

func onMessage(ctx context.Context, g *game, data []byte, step *hedgerow.Step) ([]byte, error) {
	var o order
	if err := json.Unmarshal(data, &o); err != nil {
		return nil, err
	}
	return obey(ctx, g, o, step)
}

func onAlarm(ctx context.Context, g *game, step *hedgerow.Step) error {
	o := order{Verb: g.Next, DelayMs: 200, WaitMs: g.WaitMs, Next: "write"}
	if o.Verb == "throw" && step.Attempt > 1 {
		o.Verb = "write"
	}
	_, err := obey(ctx, g, o, step)
	return err
}

func call(ctx context.Context, node *hedgerow.AttachedNode, c command) {
	reply, err := node.SendToOwner(ctx, c.Request.Key, []byte(c.Request.Data))
	result := fields{"reply": string(reply)}
	var failure *hedgerow.Error
	if errors.As(err, &failure) {
		result, err = fields{"code": failure.Code, "message": failure.Message}, nil
		if errors.Is(failure, hedgerow.ErrRejected) {
			result["rejection"] = fields{"code": failure.Rejection.Code, "text": failure.Rejection.Text}
		}
	}
	must(result, err)["call"] = c.Call
	emit("returned", result)
}

func main() {
	ctx := context.Background()
	terminated, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	games := hedgerow.KeyState[game]{Initial: game{Next: "write"}, OnMessage: onMessage, OnAlarm: onAlarm}
	brief := games
	brief.AlarmTimeout = 2 * time.Second
	states := hedgerow.KeyStates{"games/": games, "games-a/": brief, "games-b/": brief}
	config := hedgerow.AttachConfig{KeyStates: states}
	config.Token = os.Getenv("DRIVER_TOKEN")
	node := must(hedgerow.Attach(ctx, os.Args[2], config))
	defer node.Close()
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

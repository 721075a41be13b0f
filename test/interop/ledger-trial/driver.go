// The driver of DRIVER.md for Go.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"hedgerow"
)

type fields map[string]any

type ledger struct {
	Lines []string `json:"lines"`
}

type command struct {
	Call    int
	Request struct {
		Ledger, ID, Label, Verb, Alarm string
		DelayMs                        int
	}
}

const (
	enter hedgerow.Method4[ledger, string, string, string, int, string] = "enter"

	renew  hedgerow.Alarm[ledger] = "renew"
	remind hedgerow.Alarm[ledger] = "remind"
	doomed hedgerow.Alarm[ledger] = "doomed"
)

var (
	ledgers = hedgerow.Actor[ledger]{Prefix: "ledgers/"}
	steps   atomic.Int64
)

func emit(event string, with fields) {
	with["event"] = event
	if err := json.NewEncoder(os.Stdout).Encode(with); err != nil {
		log.Fatal(err)
	}
}

func (l *ledger) note(step *hedgerow.Step, subject string) string {
	id := fmt.Sprintf("%s#%d", os.Args[1], steps.Add(1))
	l.Lines = append(l.Lines, fmt.Sprintf("%s %s %d", id, subject, step.Time.UnixMilli()))
	return id
}

func (l *ledger) enter(_ context.Context, step *hedgerow.Step, label, verb, name string, delayMs int) (string, error) {
	id, alarm := l.note(step, label), hedgerow.Alarm[ledger](name)
	switch verb {
	case "cancel":
		alarm.Cancel(step)
	case "set", "reject":
		alarm.SetAt(step, step.Time.Add(time.Duration(delayMs)*time.Millisecond))
	}
	if verb == "reject" {
		return "", hedgerow.Reject("not_now", id)
	}
	return id, nil
}

// noting returns the handler of an alarm, which notes its step and ends with the result.
func noting(alarm hedgerow.Alarm[ledger], result error) hedgerow.AlarmHandler[ledger] {
	return alarm.Handle(func(l *ledger, _ context.Context, step *hedgerow.Step) error {
		l.note(step, string(alarm))
		return result
	})
}

func call(ctx context.Context, node *hedgerow.AttachedNode, c command) {
	r := c.Request
	handle := ledgers.At(node, r.Ledger)
	if r.ID != "" {
		handle = handle.WithID(r.ID)
	}
	reply, err := enter.Call(ctx, handle, r.Label, r.Verb, r.Alarm, r.DelayMs)
	result := fields{"reply": reply}
	var failure *hedgerow.Error
	if errors.As(err, &failure) {
		result = fields{"code": failure.Code, "message": failure.Message}
		if errors.Is(failure, hedgerow.ErrRejected) {
			result["rejection"] = fields{"code": failure.Rejection.Code, "text": failure.Rejection.Text}
		}
	} else if err != nil {
		log.Fatal(err)
	}
	result["call"] = c.Call
	emit("returned", result)
}

func main() {
	ctx := context.Background()
	terminated, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	handlers := hedgerow.ActorHandlers[ledger]{
		Actor:   ledgers,
		Methods: hedgerow.Methods[ledger]{enter.Handle((*ledger).enter)},
		Alarms:  hedgerow.Alarms[ledger]{noting(renew, nil), noting(remind, nil), noting(doomed, errors.New("as ordered"))},
	}
	config := hedgerow.AttachConfig{Actors: hedgerow.Actors{handlers}}
	config.Token = os.Getenv("DRIVER_TOKEN")
	node, err := hedgerow.Attach(ctx, os.Args[2], config)
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	emit("attached", fields{"at": time.Now().UnixMilli()})
	go func() {
		defer stop()
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			var c command
			if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
				log.Fatal(err)
			}
			go call(ctx, node, c)
		}
	}()
	<-terminated.Done()
}

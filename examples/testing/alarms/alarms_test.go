// Tests an actor's alarm without waiting, offline and with a node. Run it with `go test`.
package service

import (
	"context"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

type Door struct{ IsOpen bool }

const Open hedgerow.Action0[Door] = "open"

var doors = hedgerow.ActorHandlers[Door]{
	Actor:   hedgerow.Actor[Door]{Prefix: "doors/"},
	Methods: hedgerow.Methods[Door]{Open.Handle((*Door).open)},
	OnAlarm: (*Door).close,
}

func (d *Door) open(_ context.Context, step *hedgerow.Step) error {
	d.IsOpen = true
	step.SetAlarm(20 * time.Second)
	return nil
}

func (d *Door) close(context.Context, *hedgerow.Step) error {
	d.IsOpen = false
	return nil
}

func TestDoorClosesByItsAlarm(t *testing.T) {
	door := hedgerowtest.NewOfflineActor(t, doors)
	if err := Open.Call(t.Context(), door); err != nil {
		t.Fatal(err)
	}
	if err := door.RingAlarm(); err != nil {
		t.Fatal(err)
	}
	if state, err := door.State(t.Context()); err != nil || state.IsOpen {
		t.Fatal("the door is not closed", err)
	}
}

func TestNodeRingsTheAlarm(t *testing.T) {
	node := hedgerowtest.Start(t)
	service, err := hedgerow.Attach(t.Context(), node.Address, hedgerow.AttachConfig{Actors: hedgerow.Actors{doors}})
	if err != nil {
		t.Fatal(err)
	}
	defer service.Close()
	door := doors.At(service, "1")
	if err := Open.Call(t.Context(), door); err != nil {
		t.Fatal(err)
	}
	if err := node.RingAlarm(door.Key()); err != nil {
		t.Fatal(err)
	}
}

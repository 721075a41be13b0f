// Tests an actor's alarm without waiting, offline and with a node. Run it with `go test`.
package service

import (
	"context"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

type Door struct{ Open bool }

var doors = hedgerow.KeyState[Door]{
	OnMessage: func(_ context.Context, door *Door, _ []byte, step *hedgerow.Step) ([]byte, error) {
		door.Open = true
		step.SetAlarm(20 * time.Second)
		return nil, nil
	},
	OnAlarm: func(_ context.Context, door *Door, _ *hedgerow.Step) error {
		door.Open = false
		return nil
	},
}

func TestDoorClosesByItsAlarm(t *testing.T) {
	door := hedgerowtest.NewOfflineKey(t, doors)
	if _, err := door.Send([]byte("open")); err != nil || !door.State().Open {
		t.Fatal("the door is not open", err)
	}
	if err := door.RingAlarm(); err != nil || door.State().Open {
		t.Fatal("the door is not closed", err)
	}
}

func TestNodeRingsTheAlarm(t *testing.T) {
	node := hedgerowtest.Start(t)
	service, err := hedgerow.Attach(t.Context(), node.Address, hedgerow.AttachConfig{KeyStates: hedgerow.KeyStates{"doors/": doors}})
	if err != nil {
		t.Fatal(err)
	}
	defer service.Close()
	if _, err := service.SendToOwner(t.Context(), "doors/1", []byte("open")); err != nil {
		t.Fatal(err)
	}
	if err := node.RingAlarm("doors/1"); err != nil {
		t.Fatal(err)
	}
}

package hedgerowtest

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"hedgerow"
)

// OfflineActor runs one actor without a node. Pass it to a method's Call in place of a handle:
//
//	lot := hedgerowtest.NewOfflineActor(t, auction.Handlers)
//	err := auction.Open.Call(t.Context(), lot, 60)
//	lot.Advance(time.Minute)
//	_, err = auction.Bid.Call(t.Context(), lot, "ann", 10) // the alarm fires first, so the bid is refused
//
// Calls and states pass through JSON, and have the errors of a real node. Step.Node is nil, so a method cannot call
// another actor. No time passes by itself. It is safe for concurrent use.
type OfflineActor[T any] struct {
	key *OfflineKey[T]
}

// NewOfflineActor returns an actor without an alarm, and by default in its initial state. The test fails if
// hedgerow.Attach would refuse the handlers, or if the option [State] has another type.
func NewOfflineActor[T any](t testing.TB, handlers hedgerow.ActorHandlers[T], opts ...OfflineOption) *OfflineActor[T] {
	t.Helper()
	key := newOfflineKey(t, handlers, handlers.Actor, handlers.AlarmTimeout, opts)
	key.isTimeSet = true
	return &OfflineActor[T]{key}
}

// Key returns the value of Step.Key.
func (a *OfflineActor[T]) Key() string { return a.key.key }

// Send runs a call in its JSON form. As on a node, a due alarm gets one attempt first. The failure of that attempt goes to
// the test's log, and the call runs anyway.
func (a *OfflineActor[T]) Send(ctx context.Context, call []byte) (reply []byte, err error) {
	k := a.key
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.alarm != nil && !k.alarm.time.After(k.now) {
		if err := k.fireAlarm(); err != nil {
			k.t.Logf("the due alarm of %q has failed: %v", k.key, err)
		}
	}
	return k.send(ctx, call)
}

// State returns a copy of the state, like hedgerow.ActorHandle.State. It fires no alarm.
func (a *OfflineActor[T]) State(context.Context) (none T, _ error) {
	stored := a.key.versions.Stamp(a.key.codec.Initial())
	if text := a.JSON(); text != nil {
		stored = string(text)
	}
	state, err := a.key.load(stored)
	if err != nil {
		return none, err
	}
	return *state, nil
}

// JSON returns the stored state with its version, or nil if the actor has none.
func (a *OfflineActor[T]) JSON() json.RawMessage { return a.key.JSON() }

// Time returns the Step.Time of the next step. The option [Time] sets its start.
func (a *OfflineActor[T]) Time() time.Time { return a.key.Time() }

// Advance moves the actor's time, in whole milliseconds. An alarm that becomes due fires before the next call.
func (a *OfflineActor[T]) Advance(by time.Duration) {
	a.key.mu.Lock()
	defer a.key.mu.Unlock()
	a.key.now = a.key.now.Add(by).Truncate(time.Millisecond)
}

// AlarmTime returns the time of the actor's alarm, in UTC. isSet is false if it has none.
func (a *OfflineActor[T]) AlarmTime() (at time.Time, isSet bool) { return a.key.AlarmTime() }

// RingAlarm fires the alarm now, like [OfflineKey.RingAlarm].
func (a *OfflineActor[T]) RingAlarm() error { return a.key.RingAlarm() }

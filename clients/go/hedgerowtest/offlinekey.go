package hedgerowtest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/offline"
	"hedgerow/internal/statejson"
)

// Timeouts of a step, as a client and a node have them by default.
const (
	messageTimeout = 10 * time.Second
	alarmTimeout   = 30 * time.Second
)

// OfflineKey runs the steps of one key without a node. It uses the client's own code, so the state passes through JSON
// between two steps. No time passes: the alarm rings only by [OfflineKey.RingAlarm]. It is safe for concurrent use.
type OfflineKey[T any] struct {
	t            testing.TB
	key          string
	run          offline.Run
	codec        *statejson.Codec[T]
	alarmTimeout time.Duration

	mu sync.Mutex
	// nil: the key has no state.
	stored *string
	// nil: the key has no alarm.
	alarm *offlineAlarm
}

type offlineAlarm struct {
	delay    time.Duration
	time     time.Time
	attempts uint32
}

// OfflineOption configures an [OfflineKey].
type OfflineOption func(*offlineOptions)

type offlineOptions struct {
	key   string
	state any
}

// Key sets the value of Step.Key. The default is "offline".
func Key(key string) OfflineOption { return func(o *offlineOptions) { o.key = key } }

// State gives the key a stored state: a value of the state's type, or a json.RawMessage, such as the JSON of an older type.
func State(state any) OfflineOption { return func(o *offlineOptions) { o.state = state } }

// NewOfflineKey returns a key without an alarm, and by default without a state. The test fails if hedgerow.Attach would
// refuse the handlers, or if the option [State] has another type.
func NewOfflineKey[T any](t testing.TB, handlers hedgerow.KeyState[T], opts ...OfflineOption) *OfflineKey[T] {
	t.Helper()
	settings := offlineOptions{key: "offline"}
	for _, option := range opts {
		option(&settings)
	}
	k := &OfflineKey[T]{t: t, key: settings.key, alarmTimeout: cmp.Or(handlers.AlarmTimeout, alarmTimeout)}
	var err error
	if k.run, err = offline.Prepare(handlers); err != nil {
		t.Fatal(err)
	}
	if k.codec, err = statejson.New(handlers.Initial); err != nil {
		t.Fatal(err)
	}
	if k.stored, err = k.encode(settings.state); err != nil {
		t.Fatal("the option State ", err)
	}
	return k
}

func (k *OfflineKey[T]) encode(state any) (*string, error) {
	switch state := state.(type) {
	case nil:
		return nil, nil
	case json.RawMessage:
		text := string(state)
		return &text, nil
	case T:
		text, err := k.codec.Encode(&state)
		return &text, err
	}
	return nil, fmt.Errorf("has the type %T: give a %T or a json.RawMessage", state, *new(T))
}

// Send runs OnMessage, and returns what a sender would get: the reply, hedgerow.ErrRejected or hedgerow.ErrHandlerFailed.
func (k *OfflineKey[T]) Send(data []byte) ([]byte, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	input := &pb.StepInput{State: k.stored}
	if k.alarm != nil {
		input.AlarmTime = timestamppb.New(k.alarm.time)
	}
	return k.step(messageTimeout, &pb.Delivery{Data: bytes.Clone(data), Attempt: 1, Step: input})
}

// RingAlarm runs OnAlarm now. It returns hedgerow.ErrNotFound without an alarm. After hedgerow.ErrHandlerFailed the
// alarm stays, and the next call is its next attempt.
func (k *OfflineKey[T]) RingAlarm() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.alarm == nil {
		return &hedgerow.Error{Code: hedgerow.ErrNotFound, Message: fmt.Sprintf("%q has no alarm: send a message that sets one", k.key)}
	}
	k.alarm.attempts++
	_, err := k.step(k.alarmTimeout, &pb.Delivery{Attempt: k.alarm.attempts, Step: &pb.StepInput{State: k.stored, IsAlarm: true}})
	return err
}

// step runs a step, and commits its change as a node does.
func (k *OfflineKey[T]) step(timeout time.Duration, delivery *pb.Delivery) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	delivery.Kind, delivery.Key = pb.DeliveryKind_DELIVERY_KIND_KEY, k.key
	result := k.run(ctx, delivery)
	if rejection := result.Rejection; rejection != nil {
		refusal := hedgerow.Rejection{Code: rejection.Code, Text: rejection.Text}
		return nil, &hedgerow.Error{Code: hedgerow.ErrRejected, Message: result.GetFailure(), Rejection: refusal}
	}
	change := result.Change
	if change == nil {
		return nil, &hedgerow.Error{Code: hedgerow.ErrHandlerFailed, Message: result.GetFailure()}
	}
	k.stored = cmp.Or(change.State, k.stored)
	switch {
	case change.Delete:
		k.stored, k.alarm = nil, nil
	case change.AlarmInMs != nil:
		delay := time.Duration(math.Round(*change.AlarmInMs * float64(time.Millisecond)))
		k.alarm = &offlineAlarm{delay: delay, time: time.Now().Add(delay)}
	case change.CancelAlarm || delivery.Step.IsAlarm:
		k.alarm = nil
	}
	return result.GetReply(), nil
}

// State returns a copy of the state as the next step would get it, or nil if the key has none. The test fails if the
// JSON of the option [State] does not fit the type.
func (k *OfflineKey[T]) State() *T {
	k.t.Helper()
	stored := k.JSON()
	if stored == nil {
		return nil
	}
	loaded, err := k.codec.Load(string(stored))
	if err != nil {
		k.t.Errorf("the stored state of %q %v", k.key, err)
		return new(T)
	}
	return loaded.State
}

// JSON returns the stored state as a watcher of the key would get it, or nil if the key has none.
func (k *OfflineKey[T]) JSON() json.RawMessage {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.stored == nil {
		return nil
	}
	return json.RawMessage(*k.stored)
}

// AlarmIn returns the delay with which the key's alarm was set. isSet is false if the key has no alarm.
func (k *OfflineKey[T]) AlarmIn() (delay time.Duration, isSet bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.alarm == nil {
		return 0, false
	}
	return k.alarm.delay, true
}

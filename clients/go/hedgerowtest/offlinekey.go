package hedgerowtest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/offline"
	"hedgerow/internal/statejson"
)

// The default timeouts of a real client for a message, and of a real node for an alarm's handler.
const (
	messageTimeout = 10 * time.Second
	alarmTimeout   = 30 * time.Second
)

// OfflineKey runs the handlers of a hedgerow.KeyState for one key, without a node. Each call of a handler is called a
// step. It uses the same code as a real client, so the state passes through JSON between two steps. No time passes by
// itself, and an alarm fires only by [OfflineKey.PassTime], [OfflineKey.RingAlarm] or [OfflineKey.RingNamedAlarm]. It
// is safe for concurrent use.
type OfflineKey[T any] struct {
	t        testing.TB
	key      string
	handlers offline.Handlers
	codec    *statejson.Codec[T]
	versions statejson.Versions

	mu sync.Mutex
	// The JSON of the stored state, or nil if the key has none.
	stored *string
	// The pending alarms by their names. The alarm without a name is under plainAlarm.
	alarms map[string]*offlineAlarm
	// The unfinished activities, oldest first. Only an OfflineActor has any.
	activities []*offlineActivity
	// The time of the next step.
	now time.Time
	// Whether the test controls the time: it has used SetTime, PassTime or the option Time, or the key belongs to an
	// OfflineActor. If not, a handler sees an alarm's time as the real time plus the alarm's delay, since it may
	// compare that time with time.Now.
	isTimeSet bool
}

// NewOfflineKey returns a key without an alarm, and by default without a state. The test fails if hedgerow.Attach would
// refuse the handlers, or if the option [State] has another type.
func NewOfflineKey[T any](t testing.TB, handlers hedgerow.KeyState[T], opts ...OfflineOption) *OfflineKey[T] {
	t.Helper()
	states := hedgerow.Actor[T]{Initial: handlers.Initial, Version: handlers.Version, Migrate: handlers.Migrate}
	return newOfflineKey(t, handlers, states, opts)
}

// newOfflineKey builds the key for handlers, which is a KeyState or an ActorHandlers. The parameter states has the
// Initial, Version and Migrate of those handlers, and an actor's Prefix.
func newOfflineKey[T any](t testing.TB, handlers any, states hedgerow.Actor[T], opts []OfflineOption) *OfflineKey[T] {
	t.Helper()
	settings := offlineOptions{key: states.Prefix + "offline"}
	for _, option := range opts {
		option(&settings)
	}
	k := &OfflineKey[T]{
		t: t, key: settings.key, alarms: map[string]*offlineAlarm{}, now: time.Now().Truncate(time.Millisecond),
		versions: statejson.Versions{Current: states.Version, Migrate: states.Migrate},
	}
	if !settings.time.IsZero() {
		k.SetTime(settings.time)
	}
	var err error
	if k.handlers, err = offline.Prepare(handlers); err != nil {
		t.Fatal(err)
	}
	if k.codec, err = statejson.New(states.Initial); err != nil {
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
		if err != nil {
			return nil, err
		}
		text = k.versions.Stamp(text)
		return &text, nil
	}
	return nil, fmt.Errorf("has the type %T: give a %T or a json.RawMessage", state, *new(T))
}

// Send runs OnMessage, and returns what a sender would get: the reply, hedgerow.ErrRejected or hedgerow.ErrHandlerFailed.
func (k *OfflineKey[T]) Send(data []byte) ([]byte, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.send(context.Background(), data, math.MaxInt)
}

// send runs the step of a message, and commits it unless the reply exceeds maxReply. Only calls with an id have that
// limit.
func (k *OfflineKey[T]) send(ctx context.Context, data []byte, maxReply int) ([]byte, error) {
	result, err := k.callHandler(ctx, messageTimeout, &pb.Delivery{Data: bytes.Clone(data), Attempt: 1, Step: k.stepInput(nil)})
	if err != nil {
		return nil, err
	}
	if len(result.GetReply()) > maxReply {
		message := fmt.Sprintf("the reply of a call with an id has over %d bytes: return less", maxReply)
		return nil, &hedgerow.Error{Code: hedgerow.ErrTooLarge, Message: message}
	}
	k.commit(result.Change, nil)
	return result.GetReply(), nil
}

// callHandler runs the handler of a message or alarm, and stores nothing. It returns the result with the changes to
// store, or the error that a message's sender would get.
func (k *OfflineKey[T]) callHandler(ctx context.Context, timeout time.Duration, delivery *pb.Delivery) (*pb.DeliveryResult, *hedgerow.Error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	delivery.Kind, delivery.Key = pb.DeliveryKind_DELIVERY_KIND_KEY, k.key
	delivery.Step.TimeMs = proto.Float64(float64(k.now.UnixMilli()))
	result := k.handlers.Run(ctx, delivery)
	if rejection := result.Rejection; rejection != nil {
		refusal := hedgerow.Rejection{Code: rejection.Code, Text: rejection.Text}
		return nil, &hedgerow.Error{Code: hedgerow.ErrRejected, Message: result.GetFailure(), Rejection: refusal}
	}
	if result.Change == nil {
		return nil, &hedgerow.Error{Code: hedgerow.ErrHandlerFailed, Message: result.GetFailure()}
	}
	return result, k.checkActivityCount(delivery.Step, result.Change)
}

// commit stores a step's change, and then ends the activities that it has canceled.
func (k *OfflineKey[T]) commit(change *pb.StepChange, firing *offlineAlarm) {
	k.store(change, firing)
	k.endCanceledActivities()
}

// store stores a step's change as a node does. firing is the alarm that the step has handled, or nil.
func (k *OfflineKey[T]) store(change *pb.StepChange, firing *offlineAlarm) {
	k.stored = cmp.Or(change.State, k.stored)
	if change.Delete {
		k.stored = nil
	}
	k.changeAlarms(change, firing)
	k.changeActivities(change)
}

// State returns a copy of the state as the next step would get it, or nil if the key has none. The test fails if the
// JSON of the option [State] does not fit the type.
func (k *OfflineKey[T]) State() *T {
	k.t.Helper()
	stored := k.JSON()
	if stored == nil {
		return nil
	}
	state, err := k.load(string(stored))
	if err != nil {
		k.t.Error(err)
		return new(T)
	}
	return state
}

// load migrates and decodes a stored state. It fails with the same codes as hedgerow.ActorHandle.State.
func (k *OfflineKey[T]) load(stored string) (*T, error) {
	var loaded statejson.Loaded[T]
	text, err := k.versions.Upgrade(stored)
	if err == nil {
		loaded, err = k.codec.Load(text)
	}
	if err == nil {
		return loaded.State, nil
	}
	failure := &hedgerow.Error{Code: hedgerow.ErrHandlerFailed, Message: fmt.Sprintf("the stored state of %q %v", k.key, err)}
	if errors.As(err, new(*statejson.NewerError)) {
		failure.Code = hedgerow.ErrNoHandler
	}
	return nil, failure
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

package hedgerow

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/statejson"
)

const (
	// Maximum bytes of a state's JSON, which travels with each message.
	maxStateBytes = 64 << 10
	// Maximum of AlarmTimeout: the longest delay of a node's timer.
	maxAlarmTimeout = math.MaxInt32 * time.Millisecond
	// Default and maximum of MaxConcurrentAlarms.
	maxConcurrentAlarms = 192
)

// KeyStates has the handlers of states, by the prefix of their keys. The nodes need --shards, and --state-prefix for
// each prefix. No prefix may be empty, or begin with another one.
type KeyStates map[string]AnyKeyState

// AnyKeyState is a [KeyState] with any type of state.
type AnyKeyState interface {
	// prepare checks the KeyState, which what names in errors.
	prepare(what string, logger *slog.Logger) (*stateHandler, *Error)
}

// KeyState has the handlers for the keys under one prefix. Each key has one state and one alarm, and one call of a
// handler at a time: a step. A handler changes the state in place. The node stores the state and the alarm together,
// before it replies. If the handler returns an error or panics, or if its context has ended, nothing changes.
//
// T is a struct or a map, which encoding/json converts to an object of at most 64 KiB. Each step decodes it afresh.
//
//   - Stored fields that T lacks are kept, except in an element of a list that the step changes. That loss is logged.
//   - Names must match exactly, unlike in encoding/json. So a new tag that changes a name's case starts a new field.
//   - In a value of the type any, a number is a float64. An integer from 2^53 on is a json.Number, and stays exact.
//   - A step fails if the stored state does not fit T, or if the new state would not come back as it is: with NaN, a
//     string that is not UTF-8, a value in an unexported field or beside an embedded time.Time, or a struct or []byte as any.
//   - A field with the tag `json:"-"` is not stored, and is zero when a step begins.
type KeyState[T any] struct {
	// The state of a key that has none. A struct also gives its values to the top-level fields that a stored state lacks.
	// So a field that is set here is always stored, even with "omitempty". Make the maps that a handler writes to.
	Initial T
	// Handles a message of [Client.SendToOwner], and returns the reply. Return [Reject] to refuse the message. The context is
	// that of a [Handler]. Required.
	OnMessage func(ctx context.Context, state *T, data []byte, step *Step) ([]byte, error)
	// Handles the key's alarm, at least once. After an error it runs again, up to 10 attempts in all.
	OnAlarm func(ctx context.Context, state *T, step *Step) error
	// Time after which the context of OnAlarm ends, and the attempt has failed. Default: 30 seconds.
	AlarmTimeout time.Duration
	// Maximum calls of OnAlarm that run at once in this process, from 1 to 192. Default: 192.
	MaxConcurrentAlarms int
}

// stateHandler is a checked KeyState.
type stateHandler struct {
	handlesAlarm bool
	// 0: the node's default.
	alarmTimeout time.Duration
	// 0: the node's default.
	maxAlarms uint32
	run       func(context.Context, *pb.Delivery, *AttachedNode) (reply []byte, change *pb.StepChange, err error)
}

func (k KeyState[T]) prepare(what string, logger *slog.Logger) (*stateHandler, *Error) {
	switch {
	case k.OnMessage == nil:
		return nil, usageError("%s has no OnMessage: add one", what)
	case k.OnAlarm == nil && k.AlarmTimeout != 0:
		return nil, usageError("%s.AlarmTimeout has no effect without OnAlarm: add one, or drop it", what)
	case k.AlarmTimeout < 0 || k.AlarmTimeout > maxAlarmTimeout:
		return nil, usageError("%s.AlarmTimeout is %v: give a positive time of at most 24 days", what, k.AlarmTimeout)
	case k.OnAlarm == nil && k.MaxConcurrentAlarms != 0:
		return nil, usageError("%s.MaxConcurrentAlarms has no effect without OnAlarm: add one, or drop it", what)
	case k.MaxConcurrentAlarms < 0 || k.MaxConcurrentAlarms > maxConcurrentAlarms:
		return nil, usageError("%s.MaxConcurrentAlarms is %d: give 1 to %d", what, k.MaxConcurrentAlarms, maxConcurrentAlarms)
	}
	codec, err := statejson.New(k.Initial)
	if err == nil {
		err = checkStateSize(codec.Initial())
	}
	if err != nil {
		return nil, usageError("%s.Initial %v", what, err)
	}
	runner := &stepRunner[T]{handlers: k, codec: codec, logger: logger, lostFields: map[string]bool{}}
	return &stateHandler{handlesAlarm: k.OnAlarm != nil, alarmTimeout: k.AlarmTimeout, maxAlarms: uint32(k.MaxConcurrentAlarms), run: runner.run}, nil
}

// checkStateSize returns an error that continues a sentence about the state.
func checkStateSize(text string) error {
	if len(text) <= maxStateBytes {
		return nil
	}
	return fmt.Errorf("is %d bytes, the limit is %d: shorten its largest field, %q", len(text), maxStateBytes, statejson.LargestField(text))
}

// stateHandlers is the checked form of KeyStates.
type stateHandlers map[string]*stateHandler

func (states KeyStates) prepare(logger *slog.Logger) (stateHandlers, *Error) {
	handlers, prefixes := stateHandlers{}, slices.Sorted(maps.Keys(states))
	for i, prefix := range prefixes {
		what := fmt.Sprintf("KeyStates[%q]", prefix)
		switch {
		case prefix == "":
			return nil, usageError(`KeyStates: a prefix is empty: give one such as "games/"`)
		case i > 0 && strings.HasPrefix(prefix, prefixes[i-1]):
			return nil, usageError("KeyStates: the prefixes %q and %q overlap: let neither begin with the other", prefixes[i-1], prefix)
		case states[prefix] == nil:
			return nil, usageError("%s is nil: give a KeyState", what)
		}
		var failure *Error
		if handlers[prefix], failure = states[prefix].prepare(what, logger); failure != nil {
			return nil, failure
		}
	}
	return handlers, nil
}

// declaration returns nil without handlers.
func (handlers stateHandlers) declaration() *pb.StateHandlers {
	if len(handlers) == 0 {
		return nil
	}
	declared := &pb.StateHandlers{}
	for _, prefix := range slices.Sorted(maps.Keys(handlers)) {
		h := handlers[prefix]
		timeoutMs := uint32((h.alarmTimeout + time.Millisecond - 1) / time.Millisecond)
		declared.Handlers = append(declared.Handlers, &pb.StateHandler{
			Prefix: prefix, HandlesAlarm: h.handlesAlarm, AlarmTimeoutMs: timeoutMs, MaxConcurrentAlarms: h.maxAlarms,
		})
	}
	return declared
}

// ignoredBy continues a sentence about an older node that has ignored a part of the declaration. Otherwise it returns "".
func (handlers stateHandlers) ignoredBy(node *pb.AttachResponse) string {
	for _, h := range handlers {
		switch {
		case !node.GetRunsSteps(): // it would pass the messages of these keys on without their states
			return "cannot run the steps of KeyStates: update the node to release 0.6.0 or later"
		case h.maxAlarms != 0 && !node.GetChecksStateVersions():
			return "ignores MaxConcurrentAlarms: update the node to release 0.7.0 or later"
		}
	}
	return ""
}

// run runs the step of a delivery.
func (handlers stateHandlers) run(ctx context.Context, delivery *pb.Delivery, node *AttachedNode) ([]byte, *pb.StepChange, error) {
	const problem = "this process has no %s for the state prefix %q: correct its KeyStates"
	h := handlers[delivery.Step.Prefix]
	if h == nil {
		return nil, nil, fmt.Errorf(problem, "handlers", delivery.Step.Prefix)
	}
	if delivery.Step.IsAlarm && !h.handlesAlarm {
		return nil, nil, fmt.Errorf(problem, "OnAlarm", delivery.Step.Prefix)
	}
	return h.run(ctx, delivery, node)
}

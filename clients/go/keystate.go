package hedgerow

import (
	"context"
	"log/slog"
	"math"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum bytes of a state's JSON. The node sends the whole state to this process with each message for the key.
	maxStateBytes = 64 << 10
	// Maximum of AlarmTimeout, and of the times of an AlarmPolicy. The node's JavaScript timers allow no longer delay.
	maxAlarmTimeout = math.MaxInt32 * time.Millisecond
	// Default and maximum of MaxConcurrentAlarms.
	maxConcurrentAlarms = 192
)

// KeyStates has the handlers of states, by the prefix of their keys. The nodes need --shards, and --state-prefix for
// each prefix. No prefix may be empty, or begin with another one.
type KeyStates map[string]AnyKeyState

// AnyKeyState is a [KeyState] with any type of state.
type AnyKeyState interface {
	// prepare validates the KeyState, and converts it to the form that runs it. The parameter what is its name in
	// errors.
	prepare(what string, logger *slog.Logger) (*stateHandler, *Error)
}

// KeyState has the handlers for the keys under one prefix, for messages of your own format. An [Actor] adds typed methods.
//
// Each key has one state and its alarms. A call of a handler is called a step, and a key runs one step at a time. A
// handler changes the state in place. The node stores the state and the alarms together, before it replies. If the
// handler returns an error or panics, or if its context has ended, nothing changes.
//
// T is a struct or a map, which encoding/json converts to an object of at most 64 KiB. Each step decodes it afresh.
//
//   - Stored fields that T lacks are kept, and logged once. A changed element of a list keeps them if it has a field
//     "id", or if its place and its texts stay. A step that might lose such a field by accident fails.
//   - A step fails if the stored state both lacks a field of T and has one that T lacks, as after a rename without a
//     new Version. A field that JSON omits, as with "omitempty", does not count.
//   - Two pointers to one value come back as two copies.
//   - Names must match exactly, unlike in encoding/json. So if a new tag changes the case of a field's name, the field
//     counts as renamed.
//   - In a value of the type any, a number is a float64. An integer from 2^53 on is a json.Number, and stays exact.
//   - A step fails if the stored state does not fit T, or if the new state would not come back as it is: with NaN, a
//     string that is not UTF-8, a value in an unexported field, a value in another field of a struct that embeds
//     time.Time, or a struct or []byte in a field of the type any. The same holds for a time in a zone such as
//     Europe/Berlin, of which JSON keeps only the offset, a pointer to nil, and two keys of a map with the same JSON.
//   - A field with the tag `json:"-"` is not stored, and is zero when a step begins.
type KeyState[T any] struct {
	// The state with which a key begins if it has no stored state. If T is a struct, a field that a stored state
	// lacks also gets its value from here, unless it is nested and has "omitempty" or "omitzero". So a top-level field
	// that is set here is always stored, or its zero value would turn into the initial value. Create the maps that a
	// handler writes to, since a write to a nil map panics. Give only constants: an id or time made here is shared by
	// all keys, and differs between processes.
	Initial T
	// Handles a message of [Client.SendToOwner], and returns the reply. Return [Reject] to refuse the message. The context is
	// that of a [Handler]. Required.
	OnMessage func(ctx context.Context, state *T, data []byte, step *Step) ([]byte, error)
	// Declares that OnMessage has no effect outside its step, as in [ActorHandlers.Pure].
	Pure bool
	// Handles the key's alarm, at least once. After an error it runs again, with pauses of up to 10 minutes.
	OnAlarm func(ctx context.Context, state *T, step *Step) error
	// Timeout of one call of OnAlarm. Its context then ends, and the call counts as failed. Default: 30 seconds.
	AlarmTimeout time.Duration
	// Named alarms, each with its own time, handler and retries. They work without OnAlarm.
	Alarms Alarms[T]
	// Maximum alarms and queued calls of this prefix that run at once in this process, from 1 to 192. Default: 192 of
	// each. The limit may be exceeded to avoid a deadlock: if an alarm's handler calls another key, that key's due alarm
	// must run before the call.
	MaxConcurrentAlarms int
	// Version of T, from 1 to 999,999,999. Default: 1. Raise it when you rename or convert a field. If a state was
	// stored with a higher version, the step fails before its handler is called.
	Version int
	// Converts the states of earlier versions. Required above version 1.
	Migrate MigrateFunc
	// JSON names of the fields, at any depth, that T no longer has and that a step may lose. Such a stored field does not
	// count as the sign of a rename.
	DroppedFields []string
}

// stateHandler is a validated KeyState without its type parameter: the settings that the node gets, and the function
// that runs a step.
type stateHandler struct {
	handlesAlarm, isPure bool
	// The timeout of OnAlarm, or 0 for the node's default.
	alarmTimeout time.Duration
	// The names and policies of the Alarms, or nil if there are none.
	namedAlarms *pb.NamedAlarmHandlers
	activities  []*declaredActivity
	// MaxConcurrentAlarms, or 0 for the node's default.
	maxAlarms uint32
	// The version of the state's type. The zero value means version 1.
	version uint32
	// The names of an actor's methods, or nil for a KeyState.
	methods *pb.MethodNames
	run     func(context.Context, *pb.Delivery, *AttachedNode) (reply []byte, change *pb.StepChange, err error)
}

func (k KeyState[T]) prepare(what string, logger *slog.Logger) (*stateHandler, *Error) {
	return k.prepareAs("the KeyState", what, nil, logger)
}

// prepareAs implements prepare, also for actors. noun is "the KeyState" or "the actor". It names the handlers in the
// error of a step that sets an alarm although they have no OnAlarm.
func (k KeyState[T]) prepareAs(noun, what string, activities Activities[T], logger *slog.Logger) (*stateHandler, *Error) {
	switch {
	case k.OnMessage == nil:
		return nil, usageError("%s has no OnMessage: add one", what)
	case k.OnAlarm == nil && k.AlarmTimeout != 0:
		return nil, usageError("%s.AlarmTimeout has no effect without OnAlarm: add one, or drop it", what)
	case k.AlarmTimeout < 0 || k.AlarmTimeout > maxAlarmTimeout:
		return nil, usageError("%s.AlarmTimeout is %v: give a positive time of at most 24 days", what, k.AlarmTimeout)
	case k.MaxConcurrentAlarms < 0 || k.MaxConcurrentAlarms > maxConcurrentAlarms:
		return nil, usageError("%s.MaxConcurrentAlarms is %d: give 1 to %d", what, k.MaxConcurrentAlarms, maxConcurrentAlarms)
	}
	states, failure := newStateType(what, k.Initial, k.Version, k.Migrate, k.DroppedFields)
	if failure != nil {
		return nil, failure
	}
	alarms, failure := newAlarmTable(what+".Alarms", k.Alarms)
	if failure != nil {
		return nil, failure
	}
	table, failure := newActivityTable(what+".Activities", activities)
	if failure != nil {
		return nil, failure
	}
	warnings := fieldWarnings{logger, &warnedFields{}}
	runner := &stepRunner[T]{handlers: k, noun: noun, states: states, alarms: alarms, activities: table, logger: logger, warnings: warnings}
	return &stateHandler{
		handlesAlarm: k.OnAlarm != nil, isPure: k.Pure, alarmTimeout: k.AlarmTimeout, maxAlarms: uint32(k.MaxConcurrentAlarms),
		namedAlarms: alarms.declared, activities: table.declared, version: uint32(k.Version), run: runner.run,
	}, nil
}

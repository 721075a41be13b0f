package hedgerow

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/statejson"
)

// Actor declares a kind of durable actor: the keys under one prefix, each with a state of the type T and its alarms.
// The declaration has no implementation, so it can also describe an actor that a Python or Node process serves:
//
//	var Counters = hedgerow.Actor[Counter]{Prefix: "counters/"}
//
//	const Add hedgerow.Method1[Counter, int, int] = "add"
//
//	total, err := Add.Call(ctx, Counters.At(cluster, "7"), 5)
//
// [Method1] describes the methods, and [ActorHandlers] implements them. Each run of a method or an alarm is called a
// step. Slow work belongs in an [Activity]. [KeyState] has the rules for T and for steps. Give each kind of actor its own type T: the compiler then refuses
// a call of another kind's method.
type Actor[T any] struct {
	// The start of each key, such as "counters/". Required.
	Prefix string
	// The state with which a key begins if it has no stored state, as in [KeyState.Initial].
	Initial T
	// Version of T, as in [KeyState.Version]. Default: 1.
	Version int
	// Converts a state that was stored with a lower Version, whenever it is loaded. Required above version 1.
	Migrate MigrateFunc
	// Names of the fields that T no longer has, as in [KeyState.DroppedFields].
	DroppedFields []string
}

// ActorHandlers implements an [Actor], for [AttachConfig.Actors]:
//
//	var CounterHandlers = hedgerow.ActorHandlers[Counter]{
//		Actor:   Counters,
//		Methods: hedgerow.Methods[Counter]{Add.Handle((*Counter).add)},
//	}
//
// Only the listed methods can be called. They may call other actors, also of their own kind, through
// Counters.At(step.Node, id). Go reports no initialization cycle for that, since the methods refer to Counters and Add,
// and only CounterHandlers refers to the methods.
type ActorHandlers[T any] struct {
	Actor[T]
	// The actor's methods. There must be at least one, and no two with the same name.
	Methods Methods[T]
	// Declares that the methods have no effect outside their step. The calls that wait for one actor then share a commit,
	// so a busy actor handles many times more. Such a call may see a state that is never stored, and fails if it uses
	// [Step.Node]. Replies still wait for the commit. Do outside work in activities and alarms, which see only stored states.
	Pure bool
	// Handles the actor's alarm, like [KeyState.OnAlarm]. It is usually a method of the state, as in (*Auction).close.
	OnAlarm func(state *T, ctx context.Context, step *Step) error
	// Timeout of one call of OnAlarm. Its context then ends, and the call counts as failed. Default: 30 seconds.
	AlarmTimeout time.Duration
	// Named alarms, each with its own time, handler and retries. They work without OnAlarm.
	Alarms Alarms[T]
	// Slow work that steps start, and that runs beside the actor. This process runs the attempts.
	Activities Activities[T]
	// Maximum alarms and queued calls of this prefix that run at once in this process, from 1 to 192. Default: 192 of
	// each. The limit may be exceeded to avoid a deadlock: if an alarm's handler calls another key, that key's due alarm
	// must run before the call.
	MaxConcurrentAlarms int
}

// Actors lists the actors that a process serves.
type Actors []AnyActorHandlers

// AnyActorHandlers is an [ActorHandlers] with any type of state.
type AnyActorHandlers interface {
	prefix() string
	// prepareActor validates the handlers, and converts them to the form that runs them. The parameter what is their
	// name in errors, such as "Actors[0]".
	prepareActor(what string, logger *slog.Logger) (*stateHandler, *Error)
}

func (a Actor[T]) prefix() string { return a.Prefix }

func (a Actor[T]) prefixError(what string) *Error {
	if a.Prefix == "" {
		return usageError(`%s.Prefix is empty: give one such as "games/"`, what)
	}
	return nil
}

func (h ActorHandlers[T]) prepareActor(what string, logger *slog.Logger) (*stateHandler, *Error) {
	if failure := h.prefixError(what); failure != nil {
		return nil, failure
	}
	methods, failure := newMethodTable(what, h.Methods)
	if failure != nil {
		return nil, failure
	}
	handlers := KeyState[T]{
		Initial: h.Initial, Version: h.Version, Migrate: h.Migrate, DroppedFields: h.DroppedFields, OnMessage: methods.dispatch,
		Alarms: h.Alarms, AlarmTimeout: h.AlarmTimeout, MaxConcurrentAlarms: h.MaxConcurrentAlarms, Pure: h.Pure,
	}
	if h.OnAlarm != nil {
		handlers.OnAlarm = func(ctx context.Context, state *T, step *Step) error { return h.OnAlarm(state, ctx, step) }
	}
	prepared, failure := handlers.prepareAs("the actor", what, h.Activities, logger)
	if failure == nil {
		prepared.methods = &pb.MethodNames{Names: slices.Sorted(maps.Keys(methods))}
	}
	return prepared, failure
}

// methodTable has an actor's validated methods by their names.
type methodTable[T any] map[string]MethodHandler[T]

func newMethodTable[T any](what string, methods Methods[T]) (methodTable[T], *Error) {
	if len(methods) == 0 {
		return nil, usageError("%s has no Methods: add one", what)
	}
	table := methodTable[T]{}
	for i, method := range methods {
		switch _, isTaken := table[method.name]; {
		case method.name == "":
			return nil, usageError("%s.Methods[%d] has no name: call Handle on a constant with the method's name", what, i)
		case isTaken:
			return nil, usageError("%s has two methods %q: give each a name of its own", what, method.name)
		case method.problem != nil:
			return nil, usageError("%s: the method %q %v", what, method.name, method.problem)
		}
		table[method.name] = method
	}
	return table, nil
}

// dispatch parses a message as a call, and runs the method that it names. It is the actor's KeyState.OnMessage.
func (t methodTable[T]) dispatch(ctx context.Context, state *T, data []byte, step *Step) ([]byte, error) {
	name, args, err := statejson.ParseCall(data)
	if errors.Is(err, statejson.ErrTooDeep) {
		return nil, Reject(invalidCallCode, fmt.Sprint("an argument ", err))
	} else if err != nil {
		return nil, Reject(invalidCallCode, fmt.Sprintf(`the message %v: send a call such as {"method":"name","args":[]}`, err))
	}
	method, found := t[name]
	if !found {
		names := strings.Join(slices.Sorted(maps.Keys(t)), ", ")
		return nil, Reject(unknownMethodCode, fmt.Sprintf("%.100q has no method %.100q: call one of %s", step.Key, name, names))
	}
	if len(args) != method.args {
		if args, err = method.fitArguments(args, step); err != nil {
			return nil, err
		}
	}
	reply, err := method.run(ctx, state, step, args)
	return []byte(reply), err
}

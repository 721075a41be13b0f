package hedgerow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/statejson"
)

// stepRunner runs the steps of one KeyState or actor. The node sends the key's state with each step, so the runner
// keeps none.
type stepRunner[T any] struct {
	handlers KeyState[T]
	// How errors name the handlers: "the actor" or "the KeyState".
	noun       string
	states     *stateType[T]
	alarms     alarmTable[T]
	activities activityTable[T]
	logger     *slog.Logger
	warnings   fieldWarnings
}

// run decodes the state, calls the handler, and returns what the node must commit. It turns a panic into an error,
// which is safe since a failed step stores nothing. An alarm that panics would otherwise crash one process after
// another as it is retried.
func (r *stepRunner[T]) run(ctx context.Context, delivery *pb.Delivery, node *AttachedNode) (reply []byte, change *pb.StepChange, err error) {
	defer func() {
		if value := recover(); value != nil {
			reply, change, err = nil, nil, logPanic(r.logger.With("key", delivery.Key), "a step", value)
		}
	}()
	loaded, failure := r.states.load(delivery.Key, delivery.Step.State, "its owner's handler")
	if failure != nil {
		return nil, nil, errors.New(failure.Message)
	}
	misreadings, unfit := loaded.Misreadings()
	if err := cmp.Or(unfit, loaded.CheckNoRename()); err != nil {
		return nil, nil, fmt.Errorf("the stored state of %q %v", delivery.Key, err)
	}
	r.warnings.warn(unknownFieldWarning, "", delivery.Key, loaded.Undeclared()...)
	r.warnings.warnOfAlterations(delivery.Key, misreadings)
	if reply, change, err = r.callHandler(ctx, delivery, node, loaded.State); err != nil || change.Delete {
		return reply, change, err
	}
	if change.State, err = r.changedState(delivery, loaded, needsState(change)); err != nil {
		return nil, nil, fmt.Errorf("the new state of %q %v", delivery.Key, err)
	}
	if change.State == nil && delivery.Step.State == nil && needsState(change) {
		initial := r.states.initial
		change.State = &initial
	}
	return reply, change, nil
}

// callHandler runs the user's handler. The returned change has the step's alarms, activities and deletion, and the
// caller adds the state.
func (r *stepRunner[T]) callHandler(ctx context.Context, delivery *pb.Delivery, node *AttachedNode, state *T) (reply []byte, _ *pb.StepChange, err error) {
	step := &Step{
		Key: delivery.Key, Attempt: int(delivery.Attempt), Node: node, Traceparent: delivery.Traceparent, Tracestate: delivery.Tracestate,
		Time: startOf(delivery.Step), warnings: r.warnings,
		declaredAlarms: r.alarms.declared.GetHandlers(), namedTimes: delivery.Step.NamedAlarms.GetTimes(), declaredActivities: r.activities.declared,
	}
	if r.handlers.OnAlarm == nil {
		step.lacksOnAlarm = r.noun
	}
	if r.handlers.Pure && isMessage(delivery.Step) {
		step.Node = &AttachedNode{Client: &Client{pureStep: step}}
	}
	defer step.end() // also after a panic
	isPlainAlarm := delivery.Step.IsAlarm && delivery.Step.AlarmName == nil
	if pending := delivery.Step.AlarmTime; pending != nil && !isPlainAlarm {
		step.AlarmTime = pending.AsTime()
	}
	switch {
	case delivery.Step.ActivityEnd != nil:
		err = r.activities.handlers[delivery.Step.ActivityEnd.Name].end(state, ctx, step, delivery.Step.ActivityEnd)
	case isPlainAlarm:
		err = r.handlers.OnAlarm(ctx, state, step)
	case delivery.Step.IsAlarm:
		err = r.alarms.handlers[*delivery.Step.AlarmName](state, ctx, step)
	default:
		reply, err = r.handlers.OnMessage(ctx, state, delivery.Data, step)
	}
	change, misuse := step.end()
	switch {
	case misuse != nil:
		return nil, nil, errors.New(misuse.Message) // only the text, since the sender's error has its own code
	case err != nil:
		return nil, nil, err
	case ctx.Err() != nil: // the node may not know of the interruption, as during Close, and would commit the step
		return nil, nil, interruptedStepError(ctx)
	}
	return reply, change, nil
}

func interruptedStepError(ctx context.Context) *Error {
	return newError(ErrCanceled, nil, "the step was interrupted, and nothing was stored: %v", context.Cause(ctx))
}

// changedState returns the JSON to store. It returns nil if the step has not changed the state, and loading the stored
// state again would give the same value.
func (r *stepRunner[T]) changedState(delivery *pb.Delivery, loaded statejson.Loaded[T], needsState bool) (*string, error) {
	change, err := loaded.Change()
	// Migrate or the type's decoder may fill in a value that differs at each load, such as a random id, which must then
	// be stored. That alone must not create a state, so skip the check for a key that would otherwise stay absent.
	if stored := delivery.Step.State; err == nil && (stored != nil || change != "" || needsState) {
		if r.states.findVaryingDefaults(&loaded, stored, change != "") {
			change, err = loaded.Change()
		}
	}
	if err != nil || change == "" {
		return nil, err
	}
	change = r.states.versions.Stamp(change)
	if err := checkStateSize(change); err != nil {
		return nil, err
	}
	return &change, nil
}

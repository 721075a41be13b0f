package hedgerow

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	pb "hedgerow/hedgerowv1"
)

// stateHandlers has the validated KeyStates and Actors of a process, by the prefix of their keys.
type stateHandlers map[string]*stateHandler

// newStateHandlers validates the KeyStates and Actors of a process, and refuses prefixes that overlap.
func newStateHandlers(states KeyStates, actors Actors, logger *slog.Logger) (stateHandlers, *Error) {
	handlers, prefixes := stateHandlers{}, slices.Sorted(maps.Keys(states))
	var failure *Error
	for _, prefix := range prefixes {
		what := fmt.Sprintf("KeyStates[%q]", prefix)
		switch {
		case prefix == "":
			return nil, usageError(`KeyStates: a prefix is empty: give one such as "games/"`)
		case states[prefix] == nil:
			return nil, usageError("%s is nil: give a KeyState", what)
		}
		if handlers[prefix], failure = states[prefix].prepare(what, logger); failure != nil {
			return nil, failure
		}
	}
	if failure := overlapError("KeyStates", prefixes); failure != nil {
		return nil, failure
	}
	activities := 0
	for i, actor := range actors {
		what := fmt.Sprintf("Actors[%d]", i)
		if actor == nil {
			return nil, usageError("%s is nil: give an ActorHandlers", what)
		}
		if handlers[actor.prefix()], failure = actor.prepareActor(what, logger); failure != nil {
			return nil, failure
		}
		prefixes, activities = append(prefixes, actor.prefix()), activities+len(handlers[actor.prefix()].activities)
	}
	if activities > maxActivityOffers {
		return nil, usageError("Actors have %d Activities in all: give one process at most %d", activities, maxActivityOffers)
	}
	return handlers, overlapError("Actors", prefixes)
}

// overlapError is nil unless a prefix begins with another one. It sorts the prefixes.
func overlapError(what string, prefixes []string) *Error {
	slices.Sort(prefixes)
	for i := 1; i < len(prefixes); i++ {
		if strings.HasPrefix(prefixes[i], prefixes[i-1]) {
			return usageError("%s: the prefixes %q and %q overlap: let neither begin with the other", what, prefixes[i-1], prefixes[i])
		}
	}
	return nil
}

// declaration returns the description of the handlers that Attach sends to the node, or nil if there are no handlers.
func (handlers stateHandlers) declaration() *pb.StateHandlers {
	if len(handlers) == 0 {
		return nil
	}
	declared := &pb.StateHandlers{}
	for _, prefix := range slices.Sorted(maps.Keys(handlers)) {
		declared.Handlers = append(declared.Handlers, handlers[prefix].declaration(prefix))
	}
	return declared
}

func (h *stateHandler) declaration(prefix string) *pb.StateHandler {
	declared := &pb.StateHandler{
		Prefix: prefix, HandlesAlarm: h.handlesAlarm, AlarmTimeoutMs: ceilMilliseconds(h.alarmTimeout), NamedAlarms: h.namedAlarms,
		MaxConcurrentAlarms: &h.maxAlarms, Version: &h.version, Methods: h.methods,
	}
	for _, activity := range h.activities {
		declared.Activities = append(declared.Activities, activity.steps)
	}
	return declared
}

// handlesEnd reports whether the activity has the OnDone or OnFailed that its outcome needs.
func (h *stateHandler) handlesEnd(end *pb.ActivityEnd) bool {
	activity := findActivity(h.activities, end.Name)
	if end.GetFailure() != nil {
		return activity != nil && activity.steps.HasFailed
	}
	return activity != nil && activity.steps.HasDone
}

// isPure reports whether the step runs a method of a pure actor, or the OnMessage of a pure KeyState.
func (handlers stateHandlers) isPure(input *pb.StepInput) bool {
	h := handlers[input.Prefix]
	return h != nil && h.isPure && isMessage(input)
}

// run calls the handler for a message or alarm that the node has delivered. It returns the handler's reply, and the
// changes that the node must store.
func (handlers stateHandlers) run(ctx context.Context, delivery *pb.Delivery, node *AttachedNode) ([]byte, *pb.StepChange, error) {
	const problem = "this process has no %s for the state prefix %q: correct its KeyStates or Actors"
	h := handlers[delivery.Step.Prefix]
	if h == nil {
		return nil, nil, fmt.Errorf(problem, "handlers", delivery.Step.Prefix)
	}
	switch name, end := delivery.Step.AlarmName, delivery.Step.ActivityEnd; {
	case end != nil && !h.handlesEnd(end):
		return nil, nil, fmt.Errorf(problem, handlerName(delivery), delivery.Step.Prefix)
	case name != nil && !declaresAlarm(h.namedAlarms.GetHandlers(), *name):
		return nil, nil, fmt.Errorf(problem, fmt.Sprintf("alarm %q", *name), delivery.Step.Prefix)
	case name == nil && delivery.Step.IsAlarm && !h.handlesAlarm:
		return nil, nil, fmt.Errorf(problem, "OnAlarm", delivery.Step.Prefix)
	}
	return h.run(ctx, delivery, node)
}

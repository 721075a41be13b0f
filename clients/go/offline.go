package hedgerow

// The code that the package hedgerowtest gets through internal/offline.

import (
	"context"
	"fmt"
	"log/slog"

	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/offline"
)

func init() {
	offline.Prepare, offline.CallerError = prepareOffline, callerError
	offline.Outcome, offline.ErrActivityCanceled, offline.MaxActorActivities = offlineOutcome, errActivityCanceled, maxActorActivities
}

func prepareOffline(handlers any) (offline.Handlers, error) {
	var handler *stateHandler
	var failure *Error
	if actor, isActor := handlers.(AnyActorHandlers); isActor {
		handler, failure = actor.prepareActor("ActorHandlers", slog.Default())
	} else {
		handler, failure = handlers.(AnyKeyState).prepare("KeyState", slog.Default())
	}
	if failure != nil {
		return offline.Handlers{}, failure
	}
	prepared := offline.Handlers{Run: handler.runOffline, Declared: handler.declaration(""), Activities: map[string]offline.Activity{}}
	for _, each := range handler.activities {
		kind := newActivityKind(each, slog.Default())
		prepared.Activities[each.steps.Name] = offline.Activity{Run: kind.runOffline, Steps: each.steps, Attempts: int(each.retries.GetAttempts())}
	}
	return prepared, nil
}

func (h *stateHandler) runOffline(ctx context.Context, delivery *pb.Delivery) *pb.DeliveryResult {
	reply, change, err := h.run(ctx, delivery, nil)
	result := handlerResult(delivery, reply, change, usableError(err))
	if result.Rejection != nil {
		warnOfJoinedError(slog.Default(), delivery.Key, result.Rejection.Code, err)
	}
	if result.ChangeWithActivities != nil {
		result.Change = result.ChangeWithActivities
	}
	return result
}

func (k *activityKind) runOffline(ctx context.Context, granted *pb.ActivityAttempt) *pb.FinishedAttempt {
	timedOut := activityTimeoutError(k.timeout)
	ctx, cancel := endingAfter(ctx, k.timeout, timedOut)
	defer cancel()
	var result string
	err := callRecovering(slog.Default(), "an activity", func() (err error) {
		result, err = k.run(ctx, activityAttemptOf(granted), granted.Input, k.warnings)
		return err
	})
	if context.Cause(ctx) == error(timedOut) {
		err = timedOut
	}
	return returnedOutcome(granted, result, err)
}

func offlineOutcome(result string, err error) *pb.FinishedAttempt {
	if tooLarge := checkActivitySize(result); tooLarge != nil {
		err = Reject(resultTooLarge, fmt.Sprint("the result ", tooLarge))
	}
	return returnedOutcome(&pb.ActivityAttempt{}, result, usableError(err))
}

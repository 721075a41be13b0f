package hedgerow

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	pb "hedgerow/hedgerowv1"
)

// ErasedActor says what [Client.EraseActor] has erased. If the client had to retry the request, it lacks what the
// earlier attempts have erased.
type ErasedActor struct {
	// Whether the key had a current state. It is false for a deleted state, whose history is erased all the same.
	HadState bool
	// Number of erased alarms.
	Alarms int
	// Number of erased results that were kept for retries of calls with an id: see [ActorHandle.WithID].
	IDs int
	// Number of deleted queued calls.
	QueuedCalls int
	// False: nothing is stored for the key, so check its spelling. An erased key is still found for an hour.
	Found bool
	// Number of erased activities that were unfinished.
	Activities int
}

// EraseActor erases the actor with this key for good: its state with the history, its alarms and activities, and the
// results of its calls with an id. It waits for the key's running handler, and fires no alarm. A later call creates the
// actor again, even the retry of a call with an id, so stop its callers first:
//
//	erased, err := cluster.EraseActor(ctx, Subscriptions.Prefix+"ann")
//
// A handler must not wait for the erasure of its own key. With the handler's context, that fails with [ErrConflict].
//
// It fails with [ErrInvalidArgument] for a key that is no actor. After any other error the actor may be partly erased:
// call it again.
func (c *Client) EraseActor(ctx context.Context, key string) (ErasedActor, error) {
	if failure := c.failPureStep(); failure != nil {
		return ErasedActor{}, failure
	}
	// With waitsInQueue the client waits for a slow request, and does not send another. Of two requests, one could
	// arrive after EraseActor has returned, and erase an actor that the caller has created again.
	p := policy{what: "EraseActor", writes: true, waitsInQueue: true}
	if !c.calls.enter() {
		return ErasedActor{}, closedError()
	}
	defer c.calls.leave()
	p.allowedInClose, p.deadline = true, time.Now().Add(c.timeout)
	callers := callersOf(ctx)
	response, err := callWithValidUntil(ctx, c, p, func(validUntil *timestamppb.Timestamp) (*pb.EraseActorResponse, error) {
		return callEndpoints(ctx, c, p, func(ctx context.Context, e *endpoint) (*pb.EraseActorResponse, error) {
			return e.actors.EraseActor(ctx, &pb.EraseActorRequest{Key: key, Callers: callers, ValidUntil: validUntil})
		})
	})
	erased := ErasedActor{HadState: response.GetHadState(), Alarms: int(response.GetAlarms()), IDs: int(response.GetIds())}
	erased.QueuedCalls, erased.Activities = int(response.GetQueuedCalls()), int(response.GetActivities())
	erased.Found = response.GetFound() || erased != ErasedActor{}
	return erased, err
}

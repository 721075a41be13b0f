// Package offline gives the package hedgerowtest the client's code for steps and activities, which is no public API. The
// package hedgerow sets its variables.
package offline

import (
	"context"

	pb "hedgerow/hedgerowv1"
)

// Handlers has the checked handlers of one KeyState or actor.
type Handlers struct {
	// Runs one step, and returns the result that a node would get. Its Change also has the activities.
	Run func(context.Context, *pb.Delivery) *pb.DeliveryResult
	// The declaration that a node would get.
	Declared   *pb.StateHandler
	Activities map[string]Activity
}

// Activity is one name of an actor's Activities.
type Activity struct {
	// Runs one attempt, and returns the outcome that a node would get.
	Run   func(context.Context, *pb.ActivityAttempt) *pb.FinishedAttempt
	Steps *pb.ActivityHandler
	// Maximum attempts, or 0 for no limit.
	Attempts int
}

var (
	// Prepare checks a hedgerow.KeyState or hedgerow.ActorHandlers as Attach does.
	Prepare func(handlers any) (Handlers, error)
	// CallerError converts the error of a step as the Call of a method does.
	CallerError func(error) error
	// Outcome returns the outcome of an attempt that returns this JSON or error.
	Outcome func(result string, err error) *pb.FinishedAttempt
	// ErrActivityCanceled is the cause of the context of a canceled attempt.
	ErrActivityCanceled error
	// MaxActorActivities is the maximum of an actor's unfinished activities.
	MaxActorActivities int
)

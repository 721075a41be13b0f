package hedgerow

import (
	"context"
	"time"

	"hedgerow/internal/statejson"
)

// Activity names slow work that a step of the actor with the state T starts, such as a call of another system. It runs
// beside the actor, whose methods and alarms go on meanwhile. It gets an input of the type I, and returns a result of the
// type R, which is struct{} if it has none. Declare the name as a constant, and list it in [ActorHandlers.Activities]:
//
//	const Reply hedgerow.Activity[Chat, string, string] = "reply"
//
//	Activities: hedgerow.Activities[Chat]{Reply.Handle(askModel).OnDone((*Chat).replied)}
//
//	chat.Running = Reply.Start(step, question)
//
// Steps refer only to the constant, so an OnDone can start its own activity again without an initialization cycle.
//
// A name has up to 64 letters, digits, "_" and "-", and begins with a letter. The input and the result convert to JSON
// like those of a [Method1], and have up to 64 KiB each. An actor may have up to 1,000 unfinished activities, which run
// in no order.
type Activity[T, I, R any] string

// Activities has the handlers of up to 64 activities. [Activity.Handle] makes one.
type Activities[T any] []AnyActivityHandler[T]

// AnyActivityHandler is an [ActivityHandler] with any types of input and result.
type AnyActivityHandler[T any] interface {
	// prepare validates the handler. The text of its error is meant to follow the words `the activity "NAME"`.
	prepare() (*activityHandler[T], error)
	activityName() string
}

// ActivityHandler is the implementation of one activity.
type ActivityHandler[T, I, R any] struct {
	name string
	run  func(context.Context, ActivityAttempt, I) (R, error)
	// The optional arguments of Handle.
	policies []ActivityPolicy
	done     func(*T, context.Context, *Step, R, EndedActivity[I]) error
	failed   func(*T, context.Context, *Step, ActivityFailure, EndedActivity[I]) error
}

// ActivityPolicy says how an activity is retried, and how many run at once. Like an [AlarmPolicy] it is not stored, so
// deploying a new policy also affects the unfinished activities.
type ActivityPolicy struct {
	// Maximum attempts, including the first. Default: no limit. An attempt that a close or an outage ends does not count.
	Attempts int
	// Pause after the first failed attempt. It doubles after each further one. Default: 1 second, or LongestPause if less.
	FirstPause time.Duration
	// Maximum of the pause, at most 24 days. Default: 10 minutes, or FirstPause if more.
	LongestPause time.Duration
	// Timeout of one attempt, at most a day. Its context then ends, and the attempt counts as failed. Default: 10 minutes.
	Timeout time.Duration
	// Maximum attempts of this activity that run at once in this process, at most 100,000. Default: 100.
	MaxConcurrent int
}

// ActivityAttempt describes one attempt of an activity. A unit test can pass the zero value.
type ActivityAttempt struct {
	// A UUID that is the same in all attempts, and is never used again. Use it as an idempotency key, or with
	// [ActorHandle.WithID].
	ID string
	// The actor's key.
	Key string
	// The activity's name.
	Name string
	// Number of the attempt, from 1. An attempt that does not count has the same number as the next.
	Attempt int
	// The attempt's lock, which the handler can pass to [Fence] in its writes. Its Release does nothing, since the lock must
	// last until the outcome is stored.
	Held Held
	// The node of this process. It is nil in an OfflineActor of hedgerowtest.
	Node *AttachedNode
	// W3C trace context of the step that has started the activity. Empty if that was not traced.
	Traceparent string
}

// EndedActivity tells OnDone and OnFailed which activity has ended.
type EndedActivity[I any] struct {
	// The result of [Activity.Start].
	ID    string
	Name  string
	Input I
}

// The reasons of an [ActivityFailure].
const (
	// A step or an operator has canceled the activity, and no attempt has returned a result.
	ActivityCanceled = "canceled"
	// An attempt has returned [Reject].
	ActivityRejected = "rejected"
	// The last attempt has failed.
	ActivityExhausted = "exhausted"
)

// ActivityFailure says why an activity has ended without a result.
type ActivityFailure struct {
	// [ActivityCanceled], [ActivityRejected] or [ActivityExhausted].
	Reason string
	// The error of the last attempt, or the text of its rejection. It may be empty after a cancellation.
	Message string
	// The code of the rejection. Empty for other reasons.
	Code string
	// False if no attempt has begun, so the activity has had no effect.
	HasBegun bool
	// Number of the attempts that have counted.
	Attempts int
}

// Handle returns the activity's implementation, with at most one policy. run is called at least once, and one attempt at
// a time. After an error or a panic it is retried, unless it returns [Reject].
//
// The context has no deadline, so the client's calls keep [Config.Timeout]. context.Cause tells why it has ended:
//
//   - [ErrCanceled]: the activity is canceled. A result that run returns all the same still goes to OnDone.
//   - [ErrTimeout]: the policy's Timeout has passed, and the attempt has failed.
//   - [ErrStopped]: the process closes, and [AttachConfig.ActivityGrace] has passed.
//   - [ErrClaimLost]: the attempt has lost its lock, as in a long outage.
//
// After the last two the attempt runs again even if run returns a result, since its work may be half done.
func (a Activity[T, I, R]) Handle(
	run func(ctx context.Context, attempt ActivityAttempt, input I) (R, error), policy ...ActivityPolicy,
) ActivityHandler[T, I, R] {
	return ActivityHandler[T, I, R]{name: string(a), run: run, policies: policy}
}

// OnDone returns the handler with a step that gets the result. f is usually a method of the state. It takes effect once,
// in the commit that ends the activity. After an error or a rejection only f is retried, since the result is stored.
func (h ActivityHandler[T, I, R]) OnDone(
	f func(state *T, ctx context.Context, step *Step, result R, ended EndedActivity[I]) error,
) ActivityHandler[T, I, R] {
	h.done = f
	return h
}

// OnFailed is like [ActivityHandler.OnDone], for an activity that is canceled, rejected or out of attempts. Without it a
// canceled activity ends without a step, and any other stays listed for an operator: see [Client.RetryActivity].
func (h ActivityHandler[T, I, R]) OnFailed(
	f func(state *T, ctx context.Context, step *Step, failure ActivityFailure, ended EndedActivity[I]) error,
) ActivityHandler[T, I, R] {
	h.failed = f
	return h
}

// Start returns the id of a new activity, which runs once the step is stored. [Step.CancelActivity] takes that id. If
// the step calls [Step.Delete], the activity never runs.
//
// The step fails if the name is not in the Activities of its handlers, if JSON cannot hold the input, if the input
// exceeds 64 KiB, or if all inputs of the step exceed 2 MiB.
func (a Activity[T, I, R]) Start(step *Step, input I) (id string) {
	text, err := statejson.ValueOf[I]().Encode(input)
	return step.startActivity(string(a), text, err)
}

package hedgerowtest

// The activities of an OfflineActor. None runs by itself: the test decides when and how each ends.

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/offline"
	"hedgerow/internal/statejson"
)

// OfflineActivity is an activity that an [OfflineActor] has started, and that has not ended.
type OfflineActivity struct {
	ID, Name string
	Input    json.RawMessage
	// "waiting", "running", "retrying", "ending" or "failed", as in hedgerow.ActivityInfo.
	Phase string
	// Number of attempts that have begun.
	Attempts int
	// The error of the last failed attempt, or of its OnDone or OnFailed, if any.
	Error      string
	IsCanceled bool
}

type offlineActivity struct {
	OfflineActivity
	// The input of OnDone or OnFailed, once the attempts are over.
	end *pb.ActivityEnd
	// Number of failed runs of that step.
	failedEnds uint32
	// Ends the context of the attempt that RunActivity runs, or is nil.
	signal func()
}

// Activities lists the unfinished activities, oldest first. None runs by itself, not even in [OfflineActor.PassTime].
func (a *OfflineActor[T]) Activities() []OfflineActivity {
	a.key.mu.Lock()
	defer a.key.mu.Unlock()
	listed := make([]OfflineActivity, len(a.key.activities))
	for i, each := range a.key.activities {
		listed[i] = each.OfflineActivity
		listed[i].Input = slices.Clone(each.Input)
	}
	return listed
}

// RunActivity makes one attempt with the activity's real function, and then runs OnDone or OnFailed if the activity has
// ended. Calls of the actor may run meanwhile, and a cancellation ends the attempt's context. ActivityAttempt.Node is nil.
//
// It returns hedgerow.ErrRejected or hedgerow.ErrHandlerFailed if the attempt or the step has failed, and
// hedgerow.ErrNotFound without such an activity. If the step has failed, the next RunActivity retries only that step. A
// "failed" activity gets new attempts, as from an operator.
func (a *OfflineActor[T]) RunActivity(ctx context.Context, id string) error {
	k := a.key
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	k.mu.Lock()
	defer k.mu.Unlock()
	if activity := k.findActivity(id); activity != nil && activity.end != nil {
		return k.endActivity(activity)
	}
	activity, err := k.beginAttempt(id)
	if err != nil {
		return err
	}
	if activity.signal = func() { cancel(offline.ErrActivityCanceled) }; activity.IsCanceled {
		activity.signal()
	}
	attempt := &pb.ActivityAttempt{Key: k.key, Id: id, Name: activity.Name, Input: string(activity.Input), Attempt: uint32(activity.Attempts)}
	outcome := func() *pb.FinishedAttempt {
		k.mu.Unlock()
		defer k.mu.Lock()
		return k.handlers.Activities[activity.Name].Run(ctx, attempt)
	}()
	activity.signal = nil
	return k.finishAttempt(activity, outcome)
}

// RunActivities calls [OfflineActor.RunActivity] for the oldest activity that is neither "running" nor "failed", until none
// is left. That includes those that the steps start meanwhile. It returns at the first error.
func (a *OfflineActor[T]) RunActivities(ctx context.Context) error {
	for range maxAttemptsAtOnce {
		listed := a.Activities()
		next := slices.IndexFunc(listed, func(each OfflineActivity) bool { return each.Phase != "running" && each.Phase != "failed" })
		if next < 0 {
			return nil
		}
		if err := a.RunActivity(ctx, listed[next].ID); err != nil {
			return err
		}
	}
	return endlessChainError(a.Key())
}

// BeginActivity lets an attempt begin, without a call of the activity's function. A cancellation then waits for that
// attempt's end, so a test can let [OfflineActor.FinishActivity] win the race against it.
func (a *OfflineActor[T]) BeginActivity(id string) error {
	a.key.mu.Lock()
	defer a.key.mu.Unlock()
	_, err := a.key.beginAttempt(id)
	return err
}

// FinishActivity is like [OfflineActor.RunActivity], for an attempt that returns this result.
func (a *OfflineActor[T]) FinishActivity[R any](id string, result R) error {
	text, err := statejson.ValueOf[R]().Encode(result)
	if err != nil {
		return &hedgerow.Error{Code: hedgerow.ErrInvalidArgument, Message: fmt.Sprint("FinishActivity: the result ", err)}
	}
	return a.key.endAttempt(id, offline.Outcome(text, nil))
}

// FailActivity is like [OfflineActor.RunActivity], for an attempt that returns this error, which may be a hedgerow.Reject.
// It returns only an error of OnFailed, or for the id.
func (a *OfflineActor[T]) FailActivity(id string, failure error) error {
	if failure == nil {
		return &hedgerow.Error{Code: hedgerow.ErrInvalidArgument, Message: "FailActivity: the error is nil: give one, or call FinishActivity"}
	}
	return a.key.endAttempt(id, offline.Outcome("", failure))
}

// endAttempt makes an attempt with this outcome. It returns only the errors of the id and of the step.
func (k *OfflineKey[T]) endAttempt(id string, outcome *pb.FinishedAttempt) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	activity, err := k.beginAttempt(id)
	if err != nil {
		return err
	}
	k.recordOutcome(activity, outcome)
	return k.endActivity(activity)
}

// finishAttempt is like endAttempt for an attempt that has run, and also returns its error.
func (k *OfflineKey[T]) finishAttempt(activity *offlineActivity, outcome *pb.FinishedAttempt) error {
	k.recordOutcome(activity, outcome)
	if err := k.endActivity(activity); err != nil {
		return err
	}
	switch outcome := outcome.Outcome.(type) {
	case *pb.FinishedAttempt_Rejection:
		rejection := hedgerow.Rejection{Code: outcome.Rejection.Code, Text: outcome.Rejection.Text}
		return &hedgerow.Error{Code: hedgerow.ErrRejected, Message: rejection.Code + ": " + rejection.Text, Rejection: rejection}
	case *pb.FinishedAttempt_Failure:
		return &hedgerow.Error{Code: hedgerow.ErrHandlerFailed, Message: outcome.Failure}
	}
	return nil
}

// findActivity returns nil for an unknown id.
func (k *OfflineKey[T]) findActivity(id string) *offlineActivity {
	if i := slices.IndexFunc(k.activities, func(each *offlineActivity) bool { return each.ID == id }); i >= 0 {
		return k.activities[i]
	}
	return nil
}

// beginAttempt begins an attempt, unless BeginActivity has done so.
func (k *OfflineKey[T]) beginAttempt(id string) (*offlineActivity, error) {
	activity := k.findActivity(id)
	switch {
	case activity == nil:
		return nil, &hedgerow.Error{Code: hedgerow.ErrNotFound, Message: fmt.Sprintf("%q has no activity %q: give an ID of Activities", k.key, id)}
	case activity.end != nil:
		return nil, &hedgerow.Error{Code: hedgerow.ErrConflict, Message: fmt.Sprintf("the attempts of %q are over: retry its step with RunActivity", id)}
	case activity.signal != nil:
		return nil, &hedgerow.Error{Code: hedgerow.ErrConflict, Message: fmt.Sprintf("an attempt of %q runs: wait until RunActivity has returned", id)}
	case activity.Phase == "failed":
		activity.Attempts = 1
	case activity.Phase != "running":
		activity.Attempts++
	}
	activity.Phase = "running"
	return activity, nil
}

func (k *OfflineKey[T]) recordOutcome(activity *offlineActivity, outcome *pb.FinishedAttempt) {
	activity.Phase = "retrying"
	if result, isResult := outcome.Outcome.(*pb.FinishedAttempt_Result); isResult {
		activity.setEnd(&pb.ActivityEnd{Outcome: &pb.ActivityEnd_Result{Result: result.Result}})
		return
	}
	rejection := outcome.GetRejection()
	switch activity.Error = outcome.GetFailure() + rejection.GetText(); {
	case activity.IsCanceled:
		activity.setFailure(hedgerow.ActivityCanceled, "")
	case rejection != nil:
		activity.setFailure(hedgerow.ActivityRejected, rejection.Code)
	case activity.Attempts == k.handlers.Activities[activity.Name].Attempts:
		activity.setFailure(hedgerow.ActivityExhausted, "")
	}
}

func (a *offlineActivity) setFailure(reason, code string) {
	failure := &pb.ActivityFailure{Reason: reason, Message: a.Error, Code: code, HasBegun: a.Attempts > 0, Attempts: uint32(a.Attempts)}
	a.setEnd(&pb.ActivityEnd{Outcome: &pb.ActivityEnd_Failure{Failure: failure}})
}

func (a *offlineActivity) setEnd(end *pb.ActivityEnd) {
	end.Id, end.Name, end.Input = a.ID, a.Name, string(a.Input)
	a.Phase, a.end = "ending", end
}

// endActivity runs OnDone or OnFailed if the attempts are over, unless the actor was deleted meanwhile.
func (k *OfflineKey[T]) endActivity(activity *offlineActivity) error {
	if activity.end == nil || !slices.Contains(k.activities, activity) {
		return nil
	}
	defer k.endCanceledActivities()
	return k.runEnd(activity)
}

// endCanceledActivities runs the OnFailed of each activity that a step has canceled. A failure goes to the test's log.
func (k *OfflineKey[T]) endCanceledActivities() {
	for range maxAttemptsAtOnce {
		next := slices.IndexFunc(k.activities, func(each *offlineActivity) bool { return each.end != nil && each.failedEnds == 0 })
		if next < 0 {
			return
		}
		activity := k.activities[next]
		if err := k.runEnd(activity); err != nil {
			k.t.Logf("OnFailed of the canceled activity %q of %q has failed: %v", activity.Name, k.key, err)
		}
	}
	k.t.Error(endlessChainError(k.key))
}

func endlessChainError(key string) error {
	message := fmt.Sprintf("%q has further activities after %d have ended: end their chain", key, maxAttemptsAtOnce)
	return &hedgerow.Error{Code: hedgerow.ErrInvalidArgument, Message: message}
}

// runEnd runs OnDone or OnFailed, whose commit removes the activity.
func (k *OfflineKey[T]) runEnd(activity *offlineActivity) error {
	declared, change := k.handlers.Activities[activity.Name].Steps, &pb.StepChange{}
	switch isFailure := activity.end.GetFailure() != nil; {
	case isFailure && !declared.HasFailed && !activity.IsCanceled:
		activity.Phase, activity.end = "failed", nil
		return nil
	case isFailure && declared.HasFailed, !isFailure && declared.HasDone:
		input := k.stepInput(nil)
		input.ActivityEnd = activity.end
		result, err := k.callHandler(context.Background(), alarmTimeout, &pb.Delivery{Attempt: activity.failedEnds + 1, Step: input})
		if err != nil {
			activity.failedEnds, activity.Error = activity.failedEnds+1, err.Message
			return err
		}
		change = result.Change
	}
	k.activities = slices.DeleteFunc(k.activities, func(each *offlineActivity) bool { return each == activity })
	k.store(change, nil)
	return nil
}

// checkActivityCount fails for a step after which the actor would have too many activities.
func (k *OfflineKey[T]) checkActivityCount(step *pb.StepInput, change *pb.StepChange) *hedgerow.Error {
	count := len(k.activities) + len(change.StartedActivities)
	if step.ActivityEnd != nil {
		count--
	}
	if count <= offline.MaxActorActivities {
		return nil
	}
	message := fmt.Sprintf("an actor may have %d unfinished activities: start more when some have ended", offline.MaxActorActivities)
	return &hedgerow.Error{Code: hedgerow.ErrHandlerFailed, Message: message}
}

// changeActivities commits the starts and cancellations of a step that has succeeded.
func (k *OfflineKey[T]) changeActivities(change *pb.StepChange) {
	for _, start := range change.StartedActivities {
		started := OfflineActivity{ID: start.Id, Name: start.Name, Input: json.RawMessage(start.Input), Phase: "waiting"}
		k.activities = append(k.activities, &offlineActivity{OfflineActivity: started})
	}
	for _, activity := range k.activities {
		if _, isCanceled := slices.BinarySearch(change.CanceledActivities, activity.ID); isCanceled || change.Delete {
			activity.cancel()
		}
	}
	if change.Delete {
		k.activities = nil
	}
}

func (a *offlineActivity) cancel() {
	if a.end.GetResult() != "" {
		return
	}
	switch a.IsCanceled = true; {
	case a.signal != nil:
		a.signal()
	case a.Phase != "running" && a.end == nil:
		a.setFailure(hedgerow.ActivityCanceled, "")
	}
}

// The declarations and steps of activities, through the offline actor.

package hedgerow_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

// errands has one line for each OnDone and OnFailed.
type errands struct {
	Ends []string
	// Whether those steps fail.
	IsBroken bool
}

const (
	errand hedgerow.Activity[errands, string, string] = "errand"
	// Has neither OnDone nor OnFailed.
	bareErrand hedgerow.Activity[errands, string, string] = "bare"

	startErrand  hedgerow.Method2[errands, string, string, string] = "start" // takes the name and the input
	cancelErrand hedgerow.Action1[errands, string]                 = "cancel"
	breakErrands hedgerow.Action1[errands, bool]                   = "break"
	dropErrands  hedgerow.Action0[errands]                         = "drop"
)

var errandActors = hedgerow.Actor[errands]{Prefix: "errands/"}

func errandHandlers(run choreFunc, policy hedgerow.ActivityPolicy, further ...hedgerow.MethodHandler[errands]) hedgerow.ActorHandlers[errands] {
	return hedgerow.ActorHandlers[errands]{
		Actor: errandActors,
		Methods: append(further,
			startErrand.Handle(func(_ *errands, _ context.Context, step *hedgerow.Step, name, input string) (string, error) {
				return hedgerow.Activity[errands, string, string](name).Start(step, input), nil
			}),
			cancelErrand.Handle(func(_ *errands, _ context.Context, step *hedgerow.Step, id string) error {
				step.CancelActivity(id)
				return nil
			}),
			breakErrands.Handle(func(e *errands, _ context.Context, _ *hedgerow.Step, isBroken bool) error {
				e.IsBroken = isBroken
				return nil
			}),
			dropErrands.Handle(func(_ *errands, _ context.Context, step *hedgerow.Step) error {
				step.Delete()
				errand.Start(step, "never")
				return nil
			})),
		Activities: hedgerow.Activities[errands]{
			errand.Handle(run, policy).OnDone((*errands).done).OnFailed((*errands).failed), bareErrand.Handle(run, policy),
		},
	}
}

// done starts a further errand for the rest of an input such as "first,second".
func (e *errands) done(_ context.Context, step *hedgerow.Step, result string, ended hedgerow.EndedActivity[string]) error {
	if _, rest, hasRest := strings.Cut(ended.Input, ","); hasRest {
		errand.Start(step, rest)
	}
	return e.add(ended.Input + ": " + result)
}

func (e *errands) failed(_ context.Context, _ *hedgerow.Step, failure hedgerow.ActivityFailure, ended hedgerow.EndedActivity[string]) error {
	return e.add(fmt.Sprintf("%s: %v", ended.Input, failure))
}

func (e *errands) add(line string) error {
	if e.Ends = append(e.Ends, line); e.IsBroken {
		return hedgerow.Reject("broken", "")
	}
	return nil
}

func numberAttempt(_ context.Context, attempt hedgerow.ActivityAttempt, input string) (string, error) {
	if input == "fail" {
		return "", errNoInk
	}
	return fmt.Sprint("attempt ", attempt.Attempt), nil
}

func phasesOf(actor *hedgerowtest.OfflineActor[errands]) (phases []string) {
	for _, each := range actor.Activities() {
		phases = append(phases, each.Phase)
	}
	return phases
}

func TestOfflineChatEndsItsRepliesAsTheTestDecides(t *testing.T) {
	ctx, chat := t.Context(), hedgerowtest.NewOfflineActor(t, ChatHandlers)
	ask := func(question string) string {
		expect(t, Ask.Call(ctx, chat, question), nil)
		return must(chat.State(ctx)).Running
	}
	id := ask("run")
	expect(t, chat.Activities(), []hedgerowtest.OfflineActivity{{ID: id, Name: "reply", Input: json.RawMessage(`"run"`), Phase: "waiting"}})
	expect(t, chat.RunActivity(ctx, id), nil)
	expectError(t, chat.RunActivity(ctx, id), hedgerow.ErrNotFound, "has no activity")
	expect(t, rejectionOf(chat.RunActivity(ctx, ask(""))), "{empty ask something}")
	ask("stopped")
	expect(t, Stop.Call(ctx, chat), nil)
	id = ask("raced")
	expect(t, []error{chat.BeginActivity(id), Stop.Call(ctx, chat), chat.FinishActivity(id, "won")}, "[<nil> <nil> <nil>]")
	id = ask("failing")
	for range 5 {
		expect(t, chat.FailActivity(id, errNoInk), nil)
	}
	expect(t, must(chat.State(ctx)).Turns, "[run RUN  (rejected) stopped (canceled) raced won failing (exhausted)]")
	expect(t, len(chat.Activities()), 0)
}

func TestOfflineActivityKeepsItsResultWhileItsStepFails(t *testing.T) {
	ctx, actor := t.Context(), hedgerowtest.NewOfflineActor(t, errandHandlers(numberAttempt, hedgerow.ActivityPolicy{}))
	id := must(startErrand.Call(ctx, actor, "errand", "a,b"))
	expect(t, string(actor.JSON()), `{"Ends":null,"IsBroken":false}`) // the step has changed nothing
	expect(t, breakErrands.Call(ctx, actor, true), nil)
	expectError(t, actor.RunActivity(ctx, id), hedgerow.ErrHandlerFailed, "broken")
	expect(t, []any{cancelErrand.Call(ctx, actor, id), phasesOf(actor)}, "[<nil> [ending]]")
	expectError(t, actor.FinishActivity(id, "other"), hedgerow.ErrConflict, "are over")
	expect(t, []error{breakErrands.Call(ctx, actor, false), actor.RunActivities(ctx)}, "[<nil> <nil>]")
	expect(t, must(actor.State(ctx)).Ends, "[a,b: attempt 1 b: attempt 1]")
	expectError(t, actor.FinishActivity(must(startErrand.Call(ctx, actor, "errand", "c")), 7), hedgerow.ErrHandlerFailed,
		`the result of the activity "errand" has a JSON number`)
}

func TestOfflineActivityWithoutOnFailedStaysUnlessItIsCanceled(t *testing.T) {
	ctx, actor := t.Context(), hedgerowtest.NewOfflineActor(t, errandHandlers(numberAttempt, hedgerow.ActivityPolicy{Attempts: 2}))
	id := must(startErrand.Call(ctx, actor, "bare", "fail"))
	for _, phase := range []string{"retrying", "failed", "retrying"} {
		expectError(t, actor.RunActivity(ctx, id), hedgerow.ErrHandlerFailed, "no ink")
		expect(t, phasesOf(actor), []string{phase})
	}
	expect(t, []any{cancelErrand.Call(ctx, actor, id), phasesOf(actor), must(actor.State(ctx)).Ends}, "[<nil> [] []]")
}

func TestCancellationAndDeletionEndTheContextOfAnOfflineAttempt(t *testing.T) {
	ctx, begun := t.Context(), make(chan bool)
	actor := hedgerowtest.NewOfflineActor(t, errandHandlers(func(ctx context.Context, _ hedgerow.ActivityAttempt, _ string) (string, error) {
		begun <- true
		<-ctx.Done()
		return "", context.Cause(ctx)
	}, hedgerow.ActivityPolicy{}))
	run := func(interrupt func(id string) error) {
		id := must(startErrand.Call(ctx, actor, "errand", "a"))
		ran := inBackground(func() error { return actor.RunActivity(ctx, id) })
		receive(t, begun)
		expect(t, interrupt(id), nil)
		expectError(t, receive(t, ran), hedgerow.ErrHandlerFailed, "the activity is canceled")
	}
	run(func(id string) error { return cancelErrand.Call(ctx, actor, id) })
	expect(t, must(actor.State(ctx)).Ends, "[a: {canceled hedgerow: the activity is canceled (canceled)  true 1}]")
	run(func(string) error { return dropErrands.Call(ctx, actor) })
	expect(t, []int{len(actor.JSON()), len(actor.Activities())}, "[0 0]")
}

func TestStartBeyondALimitFailsItsStep(t *testing.T) {
	const startMany hedgerow.Action2[errands, int, int] = "start_many"
	ctx, actor := t.Context(), hedgerowtest.NewOfflineActor(t, errandHandlers(numberAttempt, hedgerow.ActivityPolicy{},
		startMany.Handle(func(_ *errands, _ context.Context, step *hedgerow.Step, count, bytes int) error {
			if count == 0 {
				hedgerow.Activity[errands, float64, string](errand).Start(step, math.NaN())
			}
			for range count {
				errand.Start(step, strings.Repeat("x", bytes-len(`""`)))
			}
			return nil
		})))
	expectError(t, errOf(startErrand.Call(ctx, actor, "other", "")), hedgerow.ErrHandlerFailed, `no activity has the name "other"`)
	expectError(t, startMany.Call(ctx, actor, 0, 0), hedgerow.ErrHandlerFailed, `the input of "errand"`)
	expectError(t, startMany.Call(ctx, actor, 1, 64<<10+1), hedgerow.ErrHandlerFailed, "is 65537 bytes, the limit is 65536")
	expectError(t, startMany.Call(ctx, actor, 33, 64<<10), hedgerow.ErrHandlerFailed, "2097152 bytes in all")
	expectError(t, startMany.Call(ctx, actor, 1001, 2), hedgerow.ErrHandlerFailed, "1000 unfinished activities")
	expect(t, []any{cancelErrand.Call(ctx, actor, ""), len(actor.Activities()), len(actor.JSON())}, "[<nil> 0 0]")
	expect(t, []error{startMany.Call(ctx, actor, 32, 64<<10), startMany.Call(ctx, actor, 968, 2)}, "[<nil> <nil>]")
	expectError(t, startMany.Call(ctx, actor, 1, 2), hedgerow.ErrHandlerFailed, "1000 unfinished activities")
}

func TestAttachRefusesInvalidActivities(t *testing.T) {
	type all = hedgerow.Activities[errands]
	withPolicy := func(policy ...hedgerow.ActivityPolicy) all { return all{errand.Handle(numberAttempt, policy...)} }
	channel := func(context.Context, hedgerow.ActivityAttempt, chan int) (string, error) { return "", nil }
	for text, activities := range map[string]all{
		"Activities[0] is nil":       {nil},
		"has 65 names":               make(all, 65),
		`invalid name "7"`:           {hedgerow.Activity[errands, string, string]("7").Handle(numberAttempt)},
		`the name "errand" twice`:    {errand.Handle(numberAttempt), errand.Handle(numberAttempt)},
		"has a nil function":         {errand.Handle(nil)},
		"cannot take its input":      {hedgerow.Activity[errands, chan int, string]("a").Handle(channel)},
		"has 2 policies":             withPolicy(hedgerow.ActivityPolicy{}, hedgerow.ActivityPolicy{}),
		"has -1 Attempts":            withPolicy(hedgerow.ActivityPolicy{Attempts: -1}),
		"at most a day":              withPolicy(hedgerow.ActivityPolicy{Timeout: 25 * time.Hour}),
		"a MaxConcurrent of 1000000": withPolicy(hedgerow.ActivityPolicy{MaxConcurrent: 1e6}),
	} {
		handlers := errandHandlers(numberAttempt, hedgerow.ActivityPolicy{})
		handlers.Activities = activities
		expectError(t, errOf(tryAttach(t.Context(), refusingURL, hedgerow.AttachConfig{Actors: hedgerow.Actors{handlers}})), hedgerow.ErrInvalidArgument, text)
	}
	expectError(t, errOf(tryAttach(t.Context(), refusingURL, hedgerow.AttachConfig{ActivityGrace: 20})), hedgerow.ErrInvalidArgument, "ActivityGrace is 20ns")
}

// Activities against real nodes.

package hedgerow_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// heldErrand is an attempt that waits until the test gives its result.
type heldErrand struct {
	hedgerow.ActivityAttempt
	ctx    context.Context
	result chan<- string
}

// holdErrands returns a function that sends each attempt whose input begins with "hold". An empty result fails it.
func holdErrands(begun chan<- heldErrand) choreFunc {
	return func(ctx context.Context, attempt hedgerow.ActivityAttempt, input string) (string, error) {
		switch {
		case input == "reject":
			return "", hedgerow.Reject("declined", "no funds")
		case !strings.HasPrefix(input, "hold"):
			return numberAttempt(ctx, attempt, input)
		}
		results := make(chan string, 1)
		begun <- heldErrand{attempt, ctx, results}
		if result := <-results; result != "" {
			return result, nil
		}
		return "", context.Cause(ctx)
	}
}

func awaitEnds(t *testing.T, actor hedgerow.ActorHandle[errands], want ...string) {
	t.Helper()
	until(t, fmt.Sprint("the ends ", want), func() bool { return len(must(actor.State(t.Context())).Ends) >= len(want) })
	expect(t, must(actor.State(t.Context())).Ends, want)
}

func TestActivitiesOfASidecar(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--shards", "7", "--lease", "60s", "--state-prefix=errands/")
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	begun := make(chan heldErrand, 10)
	handlers := errandHandlers(holdErrands(begun), hedgerow.ActivityPolicy{Attempts: 2, FirstPause: time.Millisecond})
	attach(t, urls[0], hedgerow.AttachConfig{Actors: hedgerow.Actors{handlers}})
	cluster := connect(t, hedgerow.Config{Addresses: urls})
	start := func(t *testing.T, name, input string) (hedgerow.ActorHandle[errands], string) {
		actor := errandActors.At(cluster, t.Name())
		return actor, must(startErrand.Call(ctx, actor, name, input))
	}
	awaitListed := func(t *testing.T, actor hedgerow.ActorHandle[errands], phase string) (listed hedgerow.ActivityInfo) {
		until(t, "an activity is "+phase, func() bool {
			for _, listed = range must(cluster.InspectActor(ctx, actor.Key())).Activities {
				return listed.Phase == phase && (phase == "running" || listed.Error != "")
			}
			return false
		})
		return listed
	}

	t.Run("OnDone gets the result, and starts the activity again", func(t *testing.T) {
		actor, _ := start(t, "errand", "a,b")
		awaitEnds(t, actor, "a,b: attempt 1", "b: attempt 1")
		expect(t, must(cluster.InspectActor(ctx, actor.Key())).Activities, "[]")
	})
	t.Run("OnFailed follows the last attempt, or a rejection", func(t *testing.T) {
		actor, _ := start(t, "errand", "fail")
		awaitEnds(t, actor, "fail: {exhausted no ink  true 2}")
		start(t, "errand", "reject")
		awaitEnds(t, actor, "fail: {exhausted no ink  true 2}", "reject: {rejected no funds declined true 1}")
	})
	t.Run("an attempt calls its own actor, and fences a write", func(t *testing.T) {
		actor, id := start(t, "errand", "hold")
		held := receive(t, begun)
		expect(t, []any{held.ID, held.Key, held.Name, held.Attempt}, []any{id, actor.Key(), "errand", 1})
		listed := awaitListed(t, actor, "running")
		expect(t, []any{listed.ID, listed.Name, listed.Attempts, listed.Worker != "", listed.Time.Before(listed.StartedAt)}, []any{id, "errand", 1, true, false})
		expect(t, breakErrands.Call(held.ctx, errandActors.At(held.Node, t.Name()).WithID(held.ID), false), nil)
		expect(t, errOf(held.Node.Put(held.ctx, "fenced", "1", hedgerow.Fence(held.Held))), nil)
		expect(t, must(cluster.RetryActivity(ctx, actor.Key(), id)), false)
		held.result <- "stored"
		awaitEnds(t, actor, "hold: stored")
		expectError(t, errOf(cluster.CancelActivity(ctx, actor.Key(), id)), hedgerow.ErrNotFound, "")
	})
	t.Run("a cancellation ends the context, and a result still counts", func(t *testing.T) {
		actor, id := start(t, "errand", "hold 1")
		held := receive(t, begun)
		expect(t, cancelErrand.Call(ctx, actor, id), nil)
		receive(t, held.ctx.Done())
		expectError(t, context.Cause(held.ctx), hedgerow.ErrCanceled, "the activity is canceled")
		held.result <- "won"
		awaitEnds(t, actor, "hold 1: won")

		_, id = start(t, "errand", "hold 2")
		held = receive(t, begun)
		expect(t, must(cluster.CancelActivity(ctx, actor.Key(), id)), true)
		receive(t, held.ctx.Done())
		held.result <- ""
		awaitEnds(t, actor, "hold 1: won", "hold 2: {canceled hedgerow: the activity is canceled (canceled)  true 1}")
	})
	t.Run("a deletion ends the context, and no step follows", func(t *testing.T) {
		actor, _ := start(t, "errand", "hold")
		held := receive(t, begun)
		expect(t, dropErrands.Call(ctx, actor), nil)
		receive(t, held.ctx.Done())
		held.result <- "too late"
		start(t, "errand", "next")
		awaitEnds(t, actor, "next: attempt 1")
	})
	t.Run("a rejection of OnDone retries only that step", func(t *testing.T) {
		actor, id := start(t, "errand", "hold")
		expect(t, breakErrands.Call(ctx, actor, true), nil)
		receive(t, begun).result <- "kept"
		expect(t, strings.Contains(awaitListed(t, actor, "ending").Error, "broken"), true)
		expect(t, breakErrands.Call(ctx, actor, false), nil)
		awaitEnds(t, actor, "hold: kept")
		expectError(t, errOf(cluster.RetryActivity(ctx, actor.Key(), id)), hedgerow.ErrNotFound, "")
	})
	t.Run("without OnFailed an operator retries the activity", func(t *testing.T) {
		actor, id := start(t, "bare", "reject")
		expect(t, awaitListed(t, actor, "failed").Time.IsZero(), true)
		expect(t, must(cluster.RetryActivity(ctx, actor.Key(), id)), true)
	})
}

func TestClosingWorkerLeavesTheAttemptsThatOutlastItsGraceToTheNext(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--workers", "--shards", "7", "--lease", "60s", "--state-prefix=errands/")
	ctx, begun := t.Context(), make(chan heldErrand, 10)
	actors := hedgerow.Actors{errandHandlers(holdErrands(begun), hedgerow.ActivityPolicy{Attempts: 1})}
	actor := errandActors.At(connect(t, hedgerow.Config{Addresses: urls}), "7")

	// The first response with an attempt is lost, and the worker's next call gives that attempt back.
	proxy, isLost := newNodeProxy(t, urls[0]), atomic.Bool{}
	proxy.set("AcquireActivities", func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		pass.ServeHTTP(lossyWriter{w, &isLost}, r)
	})
	patient := attach(t, proxy.URL, hedgerow.AttachConfig{Actors: actors, ActivityGrace: time.Hour})
	must(startErrand.Call(ctx, actor, "errand", "hold 1"))
	held := receive(t, begun)
	expect(t, []any{isLost.Load(), held.Attempt}, "[true 1]")

	closed := inBackground(patient.Close)
	until(t, "the worker offers no capacity", func() bool { return proxy.lastAcquisition().Offers[0].Capacity == 0 })
	must(startErrand.Call(ctx, actor, "errand", "hold 2")) // the closing worker still serves steps
	held.result <- "within the grace"
	receive(t, closed)

	hasty := attach(t, urls[0], hedgerow.AttachConfig{Actors: actors, ActivityGrace: time.Millisecond})
	first := receive(t, begun)
	awaitEnds(t, actor, "hold 1: within the grace")
	closed = inBackground(hasty.Close)
	receive(t, first.ctx.Done())
	expectError(t, context.Cause(first.ctx), hedgerow.ErrStopped, "closed")
	first.result <- "half done"
	receive(t, closed)

	attach(t, urls[0], hedgerow.AttachConfig{Actors: actors})
	second := receive(t, begun)
	expect(t, []any{second.ID, second.Attempt, second.Held.Token != first.Held.Token}, []any{first.ID, 1, true})
	stale := hedgerow.Held{Name: first.Held.Name, Token: first.Held.Token}
	expectError(t, errOf(second.Node.Put(ctx, "fenced", "late", hedgerow.Fence(stale))), hedgerow.ErrFenced, "")
	second.result <- "whole"
	awaitEnds(t, actor, "hold 1: within the grace", "hold 2: whole")
}

// lossyWriter breaks the first response that has an attempt.
type lossyWriter struct {
	http.ResponseWriter
	isLost *atomic.Bool
}

func (w lossyWriter) Write(body []byte) (int, error) {
	if strings.Contains(string(body), "hold") && !w.isLost.Swap(true) {
		panic(http.ErrAbortHandler)
	}
	return w.ResponseWriter.Write(body)
}

func (p *nodeProxy) lastAcquisition() *pb.AcquireActivitiesRequest {
	all := p.seen("AcquireActivities")
	return decode(all[len(all)-1].body, &pb.AcquireActivitiesRequest{})
}

package hedgerow_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

func TestHeldLockIsTakenUntilReleased(t *testing.T) {
	ctx, client := begin(t)
	held := must(client.Lock(ctx, "taken", longLease))
	expectError(t, errOf(client.TryLock(ctx, "taken", longLease)), hedgerow.ErrTaken, "")
	// After a stall the wait ends without the node's response, and its error has a shorter fix.
	until(t, "a wait ends by the node's response", func() bool {
		brief, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		defer cancel()
		late := errOf(client.Lock(brief, "taken"))
		expectError(t, late, context.DeadlineExceeded, `lock "taken"`)
		expectError(t, late, hedgerow.ErrTimeout, "")
		return strings.Contains(late.Error(), "allow more time, or see `hedgerow locks`")
	})

	time.AfterFunc(500*time.Millisecond, held.Release)
	next := must(client.Lock(ctx, "taken", longLease))
	expect(t, held.Context().Err(), context.Canceled)
	must(client.Put(ctx, "fenced", "v", hedgerow.Fence(next)))
	expectError(t, errOf(client.Put(ctx, "fenced", "v", hedgerow.Fence(held))), hedgerow.ErrFenced, "")
}

func TestCutOffHolderLosesLockBeforeNextBegins(t *testing.T) {
	ctx, other := begin(t)
	flaky := &network{}
	client, lease := connect(t, hedgerow.Config{Transport: flaky}), hedgerow.Lease(4*time.Second)
	err := client.WithLock(ctx, "cut", func(work context.Context, _ hedgerow.Held) error {
		done := work.Done()
		flaky.cut(true)
		must(other.Lock(ctx, "cut", lease))
		select {
		case <-done:
		default:
			t.Error("two holders")
		}
		return work.Err()
	}, lease)
	expectError(t, err, hedgerow.ErrClaimLost, "not renewed in time")
}

func TestWhileLockedRepeatsFailedTaskAndReturnsAfterLoss(t *testing.T) {
	ctx, client := begin(t)
	tokens, ended := make(chan string, 10), make(chan error)
	var calls atomic.Int32
	go func() {
		ended <- client.WhileLocked(ctx, "task", func(_ context.Context, held hedgerow.Held) error {
			if tokens <- held.Token; calls.Add(1) == 1 {
				return errors.New("the first call fails")
			}
			return nil
		}, hedgerow.Lease(survivableLease))
	}()
	first := receive(t, tokens)
	expect(t, receive(t, tokens), first)
	must(bare().RevokeLock(ctx, &pb.RevokeLockRequest{Name: "task"}))
	expect(t, receive(t, tokens) > first, true)
	client.Close()
	expect(t, receive(t, ended), nil)
}

func TestSemaphoreAdmitsOnlyItsLimit(t *testing.T) {
	ctx, client := begin(t)
	semaphore := client.Semaphore("exports", 2)
	first := must(semaphore.Acquire(ctx, hedgerow.Owner("first")))
	expectError(t, errOf(semaphore.Acquire(ctx, hedgerow.Owner("first"))), hedgerow.ErrAlreadyHeld, "")
	second := must(semaphore.Acquire(ctx))
	expectError(t, errOf(semaphore.TryAcquire(ctx)), hedgerow.ErrTaken, "")
	second.Release()
	failure := errors.New("the work's own error")
	expect(t, semaphore.WithPermit(ctx, func(context.Context) error { return failure }), failure)
	must(semaphore.TryAcquire(ctx))

	must(bare().RevokePermit(ctx, &pb.RevokePermitRequest{Name: "exports", Owner: "first"}))
	receive(t, first.Context().Done())
	expectError(t, first.Err(), hedgerow.ErrClaimLost, "revoked")
}

func TestCloseReleasesClaimsAndEndsWaits(t *testing.T) {
	ctx, other := begin(t)
	client := connect(t, hedgerow.Config{})
	held := must(client.Lock(ctx, "closed", longLease))
	must(client.Semaphore("closed", 1).Acquire(ctx))
	must(other.Lock(ctx, "awaited", longLease))
	waited := make(chan error)
	go func() { waited <- errOf(client.Lock(ctx, "awaited", longLease)) }()
	until(t, "the client waits", func() bool {
		name := "awaited"
		return must(bare().Claims(ctx, &pb.ClaimsRequest{Name: &name})).Locks[0].Waiting == 1
	})
	client.Close()
	expectError(t, receive(t, waited), hedgerow.ErrStopped, "closed")
	expectError(t, held.Err(), hedgerow.ErrStopped, "closed")
	expectError(t, errOf(client.Put(ctx, "closed", "v")), hedgerow.ErrStopped, "closed")
	must(other.TryLock(ctx, "closed", longLease))
	must(other.Semaphore("closed", 1).TryAcquire(ctx))
}

func TestScheduleUnderALostLockRecordsItsRun(t *testing.T) {
	ctx, client := begin(t)
	locked, lose := context.WithCancelCause(ctx)
	defer lose(nil)
	ended := make(chan error, 1)
	go func() {
		ended <- client.Schedule(locked, "under-a-lock", "30 2 29 2 *", func(ctx context.Context, _ hedgerow.Run) error {
			lose(hedgerow.ErrClaimLost)
			<-ctx.Done()
			return nil
		})
	}()
	until(t, "the run begins", func() bool { return errOf(client.RunSchedule(ctx, "under-a-lock")) == nil })
	expect(t, receive(t, ended), nil)
	expect(t, must(client.Runs(ctx, "under-a-lock"))[0].Outcome, "interrupted")
}

func TestScheduleRecordsEachOutcome(t *testing.T) {
	ctx, other := begin(t)
	client := connect(t, hedgerow.Config{})
	jobs, ended := make(chan func(context.Context, hedgerow.Run) error, 1), make(chan error, 1)
	go func() {
		job := func(ctx context.Context, run hedgerow.Run) error { return (<-jobs)(ctx, run) }
		ended <- client.Schedule(ctx, "report", "30 2 29 2 *", job, hedgerow.TimeZone("Europe/Berlin"), hedgerow.JobTimeout(10*time.Second))
	}()
	until(t, "the schedule is declared with its zone", func() bool {
		return slices.ContainsFunc(must(other.Schedules(ctx)), func(listed *pb.ScheduleStatus) bool {
			return listed.Name == "report" && listed.TimeZone == "Europe/Berlin"
		})
	})
	run := func(job func(context.Context, hedgerow.Run) error) (last *pb.RunStatus) {
		jobs <- job
		until(t, "the run begins", func() bool { return errOf(other.RunSchedule(ctx, "report")) == nil })
		until(t, "the run ends", func() bool { last = must(other.Runs(ctx, "report"))[0]; return last.Outcome != "" })
		return last
	}
	expect(t, run(func(ctx context.Context, run hedgerow.Run) error {
		return errOf(client.Put(ctx, "report", "done", hedgerow.Fence(run.Held)))
	}).Outcome, "ok")
	paused := must(other.PauseSchedule(ctx, "report"))
	expect(t, paused.PausedAt != nil && paused.Next == nil, true)
	resumed := must(other.ResumeSchedule(ctx, "report"))
	expect(t, resumed.PausedAt == nil && resumed.Next != nil, true)
	failed := run(func(context.Context, hedgerow.Run) error { return errors.New("no paper") })
	expect(t, failed.Outcome+": "+failed.Error, "failed: no paper")
	expect(t, run(func(ctx context.Context, _ hedgerow.Run) error { <-ctx.Done(); return nil }).Outcome, "timed_out")
	expect(t, run(func(ctx context.Context, _ hedgerow.Run) error {
		go client.Close()
		<-ctx.Done()
		return nil
	}).Outcome, "interrupted")
	expect(t, receive(t, ended), nil)
	until(t, "the schedule can be deleted", func() bool { return other.DeleteSchedule(ctx, "report") == nil })
}

package hedgerow

// This file calls a scheduled job, ends the job's context, and waits for the job to return. A schedule "ends" when the
// context of its Schedule call ends, or its client closes.

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

const (
	// Time that a job gets to return after its context has ended. A job that has timed out is then reported, even if it
	// still runs.
	jobStopTimeout = 5 * time.Second
	// Minimum grace of a job that ends its own schedule or closes its client. If that is its last action, it would otherwise
	// count as interrupted, and run again. No other job gets this time: one that notices the program's shutdown and returns
	// early would count as successful.
	minJobGrace = 250 * time.Millisecond
)

// errJobRunning says that an interrupted job has not returned in time. No outcome is reported then, since FinishRun
// would release the lock, and the next attempt could start while the job still runs.
var errJobRunning = errors.New("the job still runs, so its lock is left to expire: return when the context ends")

// keepLock replaces the Release of the Held that a job gets. It does nothing, since the schedule's lock must last until
// the job's outcome is reported.
var keepLock = func() {}

// awaitAttemptEnd runs attempt in a goroutine, and waits for it. If the schedule ends, and the job still runs
// jobStopTimeout after the end of its context, awaitAttemptEnd returns without it. A job that ignores its context would
// otherwise keep Schedule from returning, and hang a program that calls Close only after that.
func (s *schedule) awaitAttemptEnd(attempt func()) {
	ended := make(chan struct{})
	s.outlasted = make(chan struct{})
	s.client.jobs.join()
	go func() {
		defer s.client.jobs.leave()
		defer close(ended)
		attempt()
	}()
	select {
	case <-ended:
	case <-s.outlasted:
	}
}

// callJob calls the job, and returns its outcome. If the job's context ends through its timeout, the loss of its lock
// or Close, callJob waits at most jobStopTimeout longer for the job.
func (s *schedule) callJob(ctx context.Context, run Run) (outcome string, err error) {
	c := s.client
	if !c.programWaits.jobsInGrace.enter() {
		return OutcomeInterrupted, closedError()
	}
	jobCtx, cancel := run.Held.claim.bind(context.WithoutCancel(ctx))
	defer cancel(nil)
	context.AfterFunc(jobCtx, c.programWaits.jobsInGrace.leave)
	// limit ends at the job's timeout, or when its lock is lost. Unlike jobCtx, it does not end with the schedule.
	limit, endLimit := run.Held.claim.bind(context.Background())
	defer endLimit(nil)
	// Whether the job's Close has ended the schedule. A later Close may be the job's response to the program's shutdown.
	var hasClosed atomic.Bool
	call := &workCall{onClose: func() { hasClosed.CompareAndSwap(false, !s.hasEnded()) }}
	// Whether the job itself has ended its schedule or closed its client.
	var isOwnEnd atomic.Bool
	// Closed when the schedule has ended, if the job has a grace.
	hasGrace := make(chan struct{})
	defer context.AfterFunc(ctx, func() {
		grace := s.grace
		if hasClosed.Load() || s.wasCanceledBy(ctx, call) {
			isOwnEnd.Store(true)
			grace = max(grace, minJobGrace)
		}
		if grace > 0 {
			close(hasGrace)
			sleep(jobCtx, grace)
		}
		cancel(context.Cause(ctx))
	})()
	timedOut := newError(ErrTimeout, context.DeadlineExceeded, "the job has not ended within %v", s.timeout)
	if s.timeout > 0 {
		defer time.AfterFunc(s.timeout, func() { endLimit(timedOut); cancel(timedOut) }).Stop()
	}

	run.Held.release = &keepLock
	var jobErr error
	returned := make(chan struct{})
	job := func() error { return s.job(jobCtx, run) }
	go callDetectingGoexit(s.logger, "a scheduled job",
		func() {
			c.programWork.runAs(call, func() {
				jobErr = callRecovering(s.logger, "a scheduled job", job)
				if !s.hasEnded() {
					return
				}
				// The job may have returned early for the program's shutdown, before its own context could end.
				select {
				case <-hasGrace:
				case <-jobCtx.Done():
				}
			})
			close(returned)
		},
		func() { jobErr = errGoexit; close(returned) })
	if !await(jobCtx, returned) {
		if hasReturned, cause := s.awaitSignaledJob(returned, limit); !hasReturned {
			if cause == error(timedOut) {
				return OutcomeTimedOut, timedOut
			}
			return OutcomeInterrupted, errJobRunning
		}
	}
	switch {
	case context.Cause(jobCtx) == error(timedOut):
		return OutcomeTimedOut, timedOut
	case jobErr != nil && isOwnEnd.Load() && limit.Err() == nil && (hasClosed.Load() || c.closeBegun.Err() == nil):
		// A job that has ended its own context would do so in each attempt, and interrupted attempts have no limit.
		return OutcomeFailed, jobErr
	case jobCtx.Err() != nil:
		return OutcomeInterrupted, context.Cause(jobCtx)
	case jobErr == nil:
		return OutcomeOK, nil
	}
	return OutcomeFailed, jobErr
}

// hasEnded reports whether the schedule has ended. The context of its loop follows a moment later.
func (s *schedule) hasEnded() bool { return s.caller.Err() != nil || s.client.closeBegun.Err() != nil }

// wasCanceledBy reports whether this call of the job has canceled ctx, the context of the schedule's loop. Only a function
// of context.AfterFunc for ctx may call it.
func (s *schedule) wasCanceledBy(ctx context.Context, call *workCall) bool {
	// If ctx belongs to a lock, the job's goroutine may only have been the first to notice its loss.
	return s.client.programWork.on(creatorID()) == call && !errors.Is(context.Cause(ctx), ErrClaimLost)
}

// awaitSignaledJob waits for a job whose context has ended, and reports whether the job has returned. It gives up
// jobStopTimeout after limit has ended (by the job's timeout or the loss of its lock), or after the last grace in a closing
// client. If only the context of Schedule has ended, it keeps waiting, and the job keeps its lock, so no other attempt
// starts. cause says why limit has ended, and is nil if the job's return or Close came first.
func (s *schedule) awaitSignaledJob(returned <-chan struct{}, limit context.Context) (hasReturned bool, cause error) {
	c := s.client
	if limit.Err() == nil {
		outlasted := s.outlasted
		timer := time.AfterFunc(jobStopTimeout, func() {
			s.logger.Warn("the job of an ended schedule still runs, and keeps its lock: return when the context ends")
			close(outlasted)
		})
		select {
		case <-returned:
		case <-limit.Done():
		case <-c.closeBegun.Done():
			timer.Stop()
			defer c.programWaits.endIfStuck()()
			return !c.programWaits.outlasts(returned, jobStopTimeout), nil
		}
		timer.Stop()
	}
	cause = context.Cause(limit)
	select {
	case <-returned:
		return true, cause
	case <-time.After(jobStopTimeout):
		return false, cause
	}
}

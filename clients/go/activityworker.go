package hedgerow

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

const (
	// Time for which a node may hold AcquireActivities, and the further time after which the node counts as silent.
	activityWait         = 5 * time.Second
	activityResponseTime = 3 * time.Second
	// Minimum time from one call to the next, if two in a row have had no attempt. A node must not cause a busy loop.
	minIdleAcquireTime = 20 * time.Millisecond
	// A failed AcquireActivities is listed for this time, among at most this many.
	failedSequenceTime = time.Minute
	maxFailedSequences = 64
)

// activityWorker acquires and runs the attempts of a process's activities. It needs no attachment, so it outlasts each.
// "A worker's rules" in src/actors/activities/DESIGN.md has the rules.
type activityWorker struct {
	node *AttachedNode
	// The process's random id at the dispatcher.
	id       string
	grace    time.Duration
	kinds    map[activityKey]*activityKind
	outcomes *outcomeSender
	// The attempts whose outcomes are not sent yet.
	attempts gate

	// graceEnded ends the handlers' contexts. polling ends when no attempt is left to cancel. ctx ends last, and ends all
	// requests.
	graceEnded, polling, ctx    context.Context
	endGrace, stopPolling, stop context.CancelFunc
	// Closes when acquireAll has returned.
	acquirerEnded chan struct{}

	// Only the goroutine of acquireAll uses these fields.

	sequence      uint32
	failedCalls   []failedCall
	knownCanceled []string
	// Number of the latest responses in a row without an attempt.
	idleCalls int
	// Whether a failed call may have begun attempts, and no call has listed it with success.
	hasUnclaimed bool

	// Also guards the counts of the kinds.
	mu sync.Mutex
	// Ends the context of each running handler, by `TOKEN ID`.
	cancels map[string]context.CancelCauseFunc
}

type activityKey struct{ prefix, name string }

// activityKind is one name of one kind of actor.
type activityKind struct {
	*declaredActivity
	warnings fieldWarnings
	// Number of handlers that have not returned.
	running int
}

func newActivityKind(declared *declaredActivity, logger *slog.Logger) *activityKind {
	return &activityKind{declaredActivity: declared, warnings: fieldWarnings{logger, &warnedFields{}}}
}

type failedCall struct {
	sequence uint32
	failedAt time.Time
}

// startActivityWorker returns nil if the process declares no activity.
func startActivityWorker(n *AttachedNode) *activityWorker {
	w := &activityWorker{
		node: n, id: rand.Text(), grace: cmp.Or(n.config.ActivityGrace, defaultActivityGrace),
		kinds: map[activityKey]*activityKind{}, acquirerEnded: make(chan struct{}), cancels: map[string]context.CancelCauseFunc{},
	}
	for prefix, handler := range n.states {
		for _, each := range handler.activities {
			w.kinds[activityKey{prefix, each.steps.Name}] = newActivityKind(each, n.logger)
		}
	}
	if len(w.kinds) == 0 {
		return nil
	}
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.polling, w.stopPolling = context.WithCancel(w.ctx)
	w.graceEnded, w.endGrace = context.WithCancel(context.Background())
	w.outcomes = newOutcomeSender(w.ctx, n.Client)
	n.programWaits.jobsInGrace.join() // like a job, an attempt may need its waits until its grace is over
	context.AfterFunc(w.graceEnded, n.programWaits.jobsInGrace.leave)
	go w.acquireAll()
	return w
}

// acquireAll makes one AcquireActivities after another, from the first attachment until Close needs no more.
func (w *activityWorker) acquireAll() {
	defer close(w.acquirerEnded)
	c := w.node.Client
	if !await(c.closeBegun, w.node.established) {
		return
	}
	failures := activityFailures{client: c, problem: "this process gets no activities: trying again"}
	for w.ctx.Err() == nil {
		ctx, wait, isClosing := c.closeBegun, activityWait, c.closeBegun.Err() != nil
		switch {
		case isClosing && w.hasUnclaimed: // such attempts would otherwise count as crashed
			ctx, wait = w.ctx, 0
		case isClosing && w.polling.Err() != nil:
			return
		case isClosing:
			ctx = w.polling
		}
		e, sentAt := c.current.Load(), time.Now()
		if failure := w.acquire(ctx, e, wait, isClosing); failure == nil {
			failures.reset()
			if w.idleCalls > 1 && wait > 0 {
				sleep(ctx, minIdleAcquireTime-time.Since(sentAt))
			}
		} else if ctx.Err() == nil {
			sleep(ctx, failures.add(e, failure))
		}
	}
}

// acquire makes one AcquireActivities, and starts and cancels the attempts that it names.
func (w *activityWorker) acquire(ctx context.Context, e *endpoint, wait time.Duration, isClosing bool) *Error {
	w.sequence++
	request := &pb.AcquireActivitiesRequest{
		Worker: w.id, Process: w.node.worker, Sequence: w.sequence, FailedSequences: w.failedSequences(),
		Offers: w.offers(isClosing), KnownCanceled: w.knownCanceled, Wait: durationpb.New(wait),
	}
	ctx, cancel := context.WithTimeout(ctx, wait+activityResponseTime)
	defer cancel()
	sentAt := time.Now()
	response, err := e.actors.AcquireActivities(ctx, request)
	if err != nil {
		failure := e.failure(ctx, err)
		w.failedCalls = append(w.failedCalls, failedCall{w.sequence, time.Now()})
		if !isClosing && !failure.hadNoEffect() && !failure.needsCorrection() {
			w.hasUnclaimed = true
		}
		return failure
	}
	w.hasUnclaimed, w.knownCanceled = false, response.Canceled
	if w.idleCalls++; len(response.Attempts) > 0 {
		w.idleCalls = 0
	}
	for _, attempt := range response.Attempts {
		w.start(attempt, response.Lease.AsDuration(), sentAt.Add(response.HeldFor.AsDuration()))
	}
	w.cancel(response.Canceled)
	return nil
}

func (w *activityWorker) failedSequences() (sequences []uint32) {
	w.failedCalls = slices.DeleteFunc(w.failedCalls, func(each failedCall) bool { return time.Since(each.failedAt) > failedSequenceTime })
	w.failedCalls = w.failedCalls[max(0, len(w.failedCalls)-maxFailedSequences):]
	for _, each := range w.failedCalls {
		sequences = append(sequences, each.sequence)
	}
	return sequences
}

func (w *activityWorker) offers(isClosing bool) (offers []*pb.ActivityOffer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, key := range slices.SortedFunc(maps.Keys(w.kinds), compareActivityKeys) {
		offer := &pb.ActivityOffer{Prefix: key.prefix, Handler: w.kinds[key].retries}
		if !isClosing {
			offer.Capacity = uint32(w.kinds[key].maxConcurrent - w.kinds[key].running)
		}
		offers = append(offers, offer)
	}
	return offers
}

func compareActivityKeys(a, b activityKey) int {
	return cmp.Or(cmp.Compare(a.prefix, b.prefix), cmp.Compare(a.name, b.name))
}

// start runs an attempt whose lock is held until this time, or refuses it.
func (w *activityWorker) start(granted *pb.ActivityAttempt, lease time.Duration, heldUntil time.Time) {
	kind := w.kinds[activityKey{granted.Prefix, granted.Name}]
	if kind == nil || hasPassed(heldUntil.Add(-lease/2)) || !w.admit(kind) {
		refusal := finishedAttempt(granted)
		refusal.Outcome = &pb.FinishedAttempt_Refused{Refused: true}
		w.outcomes.add(refusal, func() {})
		return
	}
	run := newActivityRun(w, kind, granted, w.node.holdLock(granted, lease, heldUntil))
	name := granted.Fence.GetToken() + " " + granted.Id
	w.mu.Lock()
	w.cancels[name] = run.cancel
	w.mu.Unlock()
	go func() {
		outcome := run.awaitOutcome()
		w.mu.Lock()
		delete(w.cancels, name)
		w.mu.Unlock()
		w.outcomes.add(outcome, func() {
			run.claim.release()
			w.attempts.leave()
		})
	}()
}

// admit counts an attempt as running. It returns false if the process closes, or the kind has no capacity.
func (w *activityWorker) admit(kind *activityKind) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.node.closeBegun.Err() != nil || kind.running == kind.maxConcurrent || !w.attempts.enter() {
		return false
	}
	kind.running++
	return true
}

func (w *activityWorker) freeCapacity(kind *activityKind) {
	w.mu.Lock()
	defer w.mu.Unlock()
	kind.running--
}

func (w *activityWorker) cancel(names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range names {
		if cancel := w.cancels[name]; cancel != nil {
			cancel(errActivityCanceled)
		}
	}
}

// close gives the running attempts their grace, and returns when all outcomes are sent or have had their time.
func (w *activityWorker) close() {
	defer w.endGrace()
	defer time.AfterFunc(w.grace, w.endGrace).Stop()
	defer time.AfterFunc(w.grace+closingStopTimeout+detachTimeout, w.stop).Stop()
	<-w.attempts.close()
	w.stopPolling()
	defer time.AfterFunc(detachTimeout, w.stop).Stop()
	<-w.acquirerEnded
	<-w.outcomes.senders.close()
	w.stop()
}

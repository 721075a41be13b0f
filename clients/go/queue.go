package hedgerow

import (
	"context"
	"slices"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Calls queue while this number of requests of their kind is in flight.
	maxInFlight = 2
	// A request is late after this time, and no longer counts as in flight.
	lateAfter = 20 * time.Millisecond
	// Time without batches after an address has refused one.
	refusalTime = time.Minute
)

// callQueue has the calls of one kind for one address that wait for a request.
type callQueue struct {
	client   *Client
	endpoint *endpoint
	send     sendBatch

	mu    sync.Mutex
	calls []*queuedCall
	// The time at which each request in flight becomes late. A slot is free after its time.
	slots [maxInFlight]time.Time
	// The slot of an acquisition that went alone, and may wait at the node. No call queues behind it. While the slot is
	// taken, other such acquisitions go in batches, where they do not wait.
	waiterSlot   time.Time
	refusedUntil time.Time
	// Runs flush when a request becomes late.
	timer *time.Timer
}

// takenSlot is one request's use of a slot. The zero value is that of a request that does not count as in flight.
type takenSlot struct {
	slot   *time.Time
	lateAt time.Time
}

// queuedCall is one attempt that could not leave at once.
type queuedCall struct {
	ctx   context.Context
	token string
	wire  pb.BatchedCall
	// Whether the call is an acquisition with a wait.
	mayWait bool
	// Closes when an acquisition's caller has gone. nil for other calls.
	abandoned <-chan struct{}
	// Gets one result after the call has left the queue.
	result chan callResult
	// The batch that carries the call. Set under callQueue.mu.
	batch *batch
}

// callResult is an encoded response, an error, or the order to send the call as its own method.
type callResult struct {
	response  []byte
	err       error
	sendAlone bool
	// With sendAlone: the caller frees it.
	slot takenSlot
}

// notSentError returns nil while the call may be sent.
func (call *queuedCall) notSentError() error {
	select {
	case <-call.abandoned:
		return newError(ErrCanceled, nil, "%s: not sent, since its caller has gone", call.wire.Method)
	default:
	}
	if hasEnded(call.ctx) {
		return errNotSent
	}
	return nil
}

// tryAlone reports whether a call leaves at once as its own method. The caller then frees the slot.
func (q *callQueue) tryAlone(mayWait bool) (takenSlot, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.calls) > 0 {
		return takenSlot{}, false
	}
	now := time.Now()
	if now.Before(q.refusedUntil) {
		return takenSlot{}, true
	}
	return q.takeSlotAlone(mayWait, now)
}

func (q *callQueue) takeSlotAlone(mayWait bool, now time.Time) (takenSlot, bool) {
	slot := q.nextSlot()
	if mayWait && !now.Before(*slot) {
		slot = &q.waiterSlot
	}
	if now.Before(*slot) {
		return takenSlot{}, false
	}
	return take(slot, now), true
}

// nextSlot returns the slot that is free first.
func (q *callQueue) nextSlot() *time.Time {
	next := &q.slots[0]
	for i := range q.slots {
		if q.slots[i].Before(*next) {
			next = &q.slots[i]
		}
	}
	return next
}

func take(slot *time.Time, now time.Time) takenSlot {
	*slot = now.Add(lateAfter)
	return takenSlot{slot, *slot}
}

// free ends a request.
func (q *callQueue) free(taken takenSlot) {
	if taken.slot == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if taken.slot.Equal(taken.lateAt) { // else another request has the slot
		*taken.slot = time.Time{}
		q.flush()
	}
}

// stopBatches lets calls go alone for refusalTime.
func (q *callQueue) stopBatches() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.refusedUntil = time.Now().Add(refusalTime)
	q.flush()
}

// await queues a call, and returns its result.
func (q *callQueue) await(call *queuedCall) callResult {
	call.result = make(chan callResult, 1)
	q.mu.Lock()
	if q.calls = append(q.calls, call); len(q.calls) == 1 {
		q.flush()
	}
	q.mu.Unlock()

	var result callResult
	select {
	case result = <-call.result:
	case <-call.ctx.Done():
		result = q.interrupt(call)
	case <-call.abandoned:
		result = q.interrupt(call)
	}
	if call.batch != nil {
		call.batch.leave()
	}
	return result
}

// interrupt returns the result of a call whose context has ended, or whose caller has gone.
func (q *callQueue) interrupt(call *queuedCall) callResult {
	q.mu.Lock()
	position := slices.Index(q.calls, call)
	if position >= 0 {
		q.calls = slices.Delete(q.calls, position, position+1)
	}
	q.mu.Unlock()
	if position >= 0 {
		return callResult{err: call.notSentError()}
	}
	if call.batch == nil {
		return <-call.result // flush has sent it
	}
	select {
	case result := <-call.result:
		return result
	case <-call.ctx.Done():
	}
	// No cancellation reaches an acquisition in a batch, and only its result can release its grant.
	if call.abandoned != nil && call.ctx.Err() == context.Canceled {
		select {
		case result := <-call.result:
			return result
		case <-q.client.jobsEnded.Done():
		}
	}
	return callResult{err: call.ctx.Err()}
}

// flush sends all queued calls if a slot is free, or else sets the timer. The caller holds mu.
func (q *callQueue) flush() {
	if len(q.calls) == 0 {
		return
	}
	now, slot := time.Now(), q.nextSlot()
	isRefused := now.Before(q.refusedUntil)
	if !isRefused && now.Before(*slot) {
		q.flushAfter(slot.Sub(now))
		return
	}
	calls := slices.DeleteFunc(q.calls, func(call *queuedCall) bool {
		err := call.notSentError()
		if err != nil || isRefused {
			call.result <- callResult{err: err, sendAlone: err == nil}
		}
		return err != nil || isRefused
	})
	q.calls = nil
	if len(calls) == 1 {
		if taken, ok := q.takeSlotAlone(calls[0].mayWait, now); ok {
			calls[0].result <- callResult{sendAlone: true, slot: taken}
			return
		}
	}
	for len(calls) > 0 {
		var next *batch
		next, calls = newBatch(q, calls, take(slot, now))
		go next.run()
	}
}

func (q *callQueue) flushAfter(delay time.Duration) {
	if q.timer != nil {
		q.timer.Reset(delay)
		return
	}
	q.timer = time.AfterFunc(delay, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.flush()
	})
}

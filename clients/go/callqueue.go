package hedgerow

import (
	"context"
	"slices"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Calls queue while this number of requests of their kind is in flight. The node works on one while the next travels,
	// and more would make the batches smaller.
	maxInFlight = 2
	// A request is late after this time, and no longer counts as in flight. It is longer than a usual commit, and bounds
	// the delay behind a slow request.
	lateAfter = 20 * time.Millisecond
	// Calls without a result from which a request counts as in flight for all of lateAfter. With fewer it is late sooner,
	// in proportion: few calls gain little from a batch, and on a real network would wait a round trip for it.
	fullLoadCalls = 40
	// Time without batches after an address has refused one. A proxy gets few useless requests, and its correction is
	// noticed soon.
	refusalTime = time.Minute
)

// callQueue has the calls of one kind for one address that wait for a request.
type callQueue struct {
	client   *Client
	endpoint *endpoint
	send     sendBatch
	// Time after which a request no longer counts as in flight, under full load.
	lateAfter time.Duration
	// Limits the calls that go as their own methods; nil without a limit. While it is full, a single call leaves as a batch
	// of one. If it left the queue to wait, the queue would look idle, and send each later call alone too.
	loneLimit callLimit
	// Whether the calls are those of actors. Only the newest request then holds back the queue, for lateAfter under any load.
	isForActors bool

	mu    sync.Mutex
	calls []*waitingCall
	slots [maxInFlight]slot
	// The calls of all requests that have not ended, also of late ones.
	sentCalls int
	// The slot of an acquisition that went alone, and may wait at the node. No call queues behind it. While the slot is
	// taken, other such acquisitions go in batches, where they do not wait.
	waiterSlot slot
	// Until this time all calls go alone, since the address has refused a batch.
	refusedUntil time.Time
	// Whether the address has served an empty batch since its last refusal. Only actors' calls need that.
	isProbed bool
	// Runs flush when a request becomes late.
	timer *time.Timer
}

// slot counts one request as in flight. It is free when that request has ended or is late.
type slot struct{ sentAt time.Time }

// freeAt returns the time at which a slot's request is late, unless more calls come. unsent calls wait for the slot.
func (q *callQueue) freeAt(s *slot, unsent int) time.Time {
	if q.isForActors {
		return s.sentAt.Add(q.lateAfter)
	}
	return s.sentAt.Add(q.lateAfter * time.Duration(min(q.sentCalls+unsent, fullLoadCalls)) / fullLoadCalls)
}

func (q *callQueue) take(s *slot, calls int, now time.Time) takenSlot {
	s.sentAt = now
	q.sentCalls += calls
	return takenSlot{s, now, calls}
}

// takenSlot is one request's use of a slot. The zero value is that of a request that does not count as in flight.
type takenSlot struct {
	slot   *slot
	sentAt time.Time
	calls  int
}

// waitingCall is one attempt that could not leave at once.
type waitingCall struct {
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
func (call *waitingCall) notSentError() error {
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

// takeSlotAlone takes a slot for a call that goes as its own method. It fails while all slots are taken, or loneLimit
// is full. An acquisition that may wait takes the waiter's slot instead, and also fails while that slot is taken.
func (q *callQueue) takeSlotAlone(mayWait bool, now time.Time) (takenSlot, bool) {
	next := q.nextSlot()
	switch {
	case now.Before(q.freeAt(next, 1)) || q.loneLimit.isFull():
		return takenSlot{}, false
	case !mayWait:
		return q.take(next, 1, now), true
	case now.Sub(q.waiterSlot.sentAt) >= q.lateAfter:
		return q.take(&q.waiterSlot, 1, now), true
	}
	return takenSlot{}, false
}

// nextSlot returns the slot that is free first.
func (q *callQueue) nextSlot() *slot {
	next := &q.slots[0]
	if q.isForActors {
		return next
	}
	for i := range q.slots {
		if q.slots[i].sentAt.Before(next.sentAt) {
			next = &q.slots[i]
		}
	}
	return next
}

// free ends a request.
func (q *callQueue) free(taken takenSlot) {
	if taken.slot == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sentCalls -= taken.calls
	if taken.slot.sentAt.Equal(taken.sentAt) { // else the request was late, and another has the slot
		*taken.slot = slot{}
	}
	q.flush()
}

// stopBatches lets calls go alone for refusalTime.
func (q *callQueue) stopBatches() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.refusedUntil, q.isProbed = time.Now().Add(refusalTime), false
	q.flush()
}

// await queues a call, and returns its result.
func (q *callQueue) await(call *waitingCall) callResult {
	call.result = make(chan callResult, 1)
	q.mu.Lock()
	q.calls = append(q.calls, call)
	if len(q.calls) == 1 { // for a longer queue the timer runs already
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
func (q *callQueue) interrupt(call *waitingCall) callResult {
	switch {
	case q.remove(call):
		return callResult{err: call.notSentError()}
	case call.batch == nil:
		return <-call.result // flush has given it a result without a batch
	}
	return q.interruptInBatch(call)
}

// remove returns false if the call has left the queue already.
func (q *callQueue) remove(call *waitingCall) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	position := slices.Index(q.calls, call)
	if position >= 0 {
		q.calls = slices.Delete(q.calls, position, position+1)
	}
	return position >= 0
}

// interruptInBatch waits for the result until the call's context ends. A canceled acquisition waits beyond that: no
// cancellation reaches it in a batch, and only its result can release its grant.
func (q *callQueue) interruptInBatch(call *waitingCall) callResult {
	select {
	case result := <-call.result:
		return result
	case <-call.ctx.Done():
	}
	if isAcquisition := call.abandoned != nil; isAcquisition && call.ctx.Err() == context.Canceled {
		select {
		case result := <-call.result:
			return result
		case <-q.client.jobsEnded.Done():
		}
	}
	if q.isForActors && call.ctx.Err() == context.Canceled { // the node knows a timeout
		call.batch.cancelAtNode(call)
	}
	return callResult{err: call.ctx.Err()}
}

// flush sends all queued calls if a slot is free, or else sets the timer. The caller holds mu.
func (q *callQueue) flush() {
	if len(q.calls) == 0 {
		return
	}
	now, next := time.Now(), q.nextSlot()
	switch freeAt := q.freeAt(next, len(q.calls)); {
	case now.Before(q.refusedUntil):
		for _, call := range q.takeCalls() {
			call.result <- callResult{sendAlone: true}
		}
	case now.Before(freeAt):
		q.flushAfter(freeAt.Sub(now))
	default:
		q.sendCalls(q.takeCalls(), next, now)
	}
}

// takeCalls empties the queue, and returns the calls that may still be sent. The others get their errors.
func (q *callQueue) takeCalls() []*waitingCall {
	live := q.calls[:0]
	for _, call := range q.calls {
		if err := call.notSentError(); err != nil {
			call.result <- callResult{err: err}
		} else {
			live = append(live, call)
		}
	}
	q.calls = nil
	return live
}

// sendCalls lets a single call go as its own method. Other calls leave in batches, which share the free slot.
func (q *callQueue) sendCalls(calls []*waitingCall, free *slot, now time.Time) {
	if len(calls) == 1 {
		if taken, ok := q.takeSlotAlone(calls[0].mayWait, now); ok {
			calls[0].result <- callResult{sendAlone: true, slot: taken}
			return
		}
	}
	if q.isForActors && !q.isProbed && len(calls) > 0 {
		q.probe(calls[0].token, now)
		for _, call := range calls {
			call.result <- callResult{sendAlone: true}
		}
		return
	}
	for len(calls) > 0 {
		var next *batch
		next, calls = newBatch(q, calls)
		next.slot = q.take(free, len(next.calls), now)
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

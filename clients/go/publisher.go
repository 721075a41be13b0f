package hedgerow

import (
	"container/list"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum messages and bytes of one request. These are the node's limits.
	maxPublishMessages = 1000
	maxPublishBytes    = 1 << 20
	// Maximum bytes of the messages that wait for a request. It bounds the memory during an outage.
	maxPublishQueueBytes = 16 << 20
	// Bytes that each message counts besides its topic and data. A full request then also fits into the 1 MiB that nginx
	// accepts by default.
	publishedMessageOverhead = 64
)

var publishPolicy = policy{what: "Publish", atMostOnce: true}

// publisher sends the messages of a client. It has one request in flight, which keeps their order.
// src/client/transport/DESIGN.md has the rules.
type publisher struct {
	client *Client
	id     string
	// Number of the next request. Only the sending goroutine uses it.
	sequence uint64

	mu sync.Mutex
	// Has a *publishCall for each call that no request has taken, oldest first.
	queue      list.List
	queueBytes int
	// Whether the sending goroutine runs.
	isSending bool
	// Message of the latest attempt's failure. Empty after a success.
	lastProblem string
}

type publishState int

const (
	publishQueued publishState = iota
	// A request has taken the call, and no attempt of that request may have taken effect.
	publishTaken
	publishInFlight
	// The caller has gone.
	publishAbandoned
)

type publishCall struct {
	ctx      context.Context
	token    string
	deadline time.Time
	message  *pb.TopicMessage
	// Gets the result of the call's request.
	result chan *Error

	// publisher.mu guards the fields below.
	state publishState
	// The call's element of the queue, and then the callers of its request.
	element *list.Element
	callers *sync.WaitGroup
	// Failure of the last attempt that has carried the message, without effect. nil before that.
	lastFailure *Error
}

func (call *publishCall) bytes() int {
	return len(call.message.Topic) + len(call.message.Data) + publishedMessageOverhead
}

func newPublisher(c *Client) *publisher { return &publisher{client: c, id: rand.Text(), sequence: 1} }

// publish queues a message, and waits for the result of its request.
func (p *publisher) publish(ctx context.Context, message *pb.TopicMessage) error {
	if ctx.Err() != nil {
		return contextError(ctx, "Publish", nil)
	}
	token, err := p.client.current.Load().tokenFor(ctx)
	if err != nil {
		return err
	}
	deadline, hasDeadline := ctx.Deadline()
	var timedOut <-chan time.Time
	if !hasDeadline {
		deadline = time.Now().Add(p.client.timeout)
		timer := time.NewTimer(p.client.timeout)
		defer timer.Stop()
		timedOut = timer.C
	}
	call := &publishCall{ctx: ctx, token: token, deadline: deadline, message: message, result: make(chan *Error, 1)}
	if err := p.enqueue(call); err != nil {
		return err
	}
	select {
	case failure := <-call.result:
		call.callers.Done()
		if failure == nil {
			return nil
		}
		own := *failure // each call may change its error
		return &own
	case <-ctx.Done():
	case <-timedOut:
	}
	return p.interrupt(call)
}

func (p *publisher) enqueue(call *publishCall) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queueBytes+call.bytes() > maxPublishQueueBytes {
		const fix = "publish less, or see `hedgerow doctor`"
		return newError(ErrOverloaded, nil, "Publish: not sent, since %d MiB of messages are waiting: %s", maxPublishQueueBytes>>20, fix)
	}
	if !p.isSending && !p.client.background.spawn(p.sendAll) {
		return closedError()
	}
	p.isSending, p.queueBytes, call.element = true, p.queueBytes+call.bytes(), p.queue.PushBack(call)
	return nil
}

// dequeue requires p.mu.
func (p *publisher) dequeue(call *publishCall) {
	p.queue.Remove(call.element)
	p.queueBytes -= call.bytes()
}

// interrupt returns the error of a call whose context or time has ended. Its request goes on, even without other callers:
// after an abort, subscribers would wait for that request's number, and get a gap.
func (p *publisher) interrupt(call *publishCall) error {
	p.mu.Lock()
	state, lastFailure, lastProblem := call.state, call.lastFailure, p.lastProblem
	if call.state = publishAbandoned; state == publishQueued {
		p.dequeue(call)
	} else {
		call.callers.Done()
	}
	p.mu.Unlock()

	if state == publishInFlight {
		silence := newError(ErrTimeout, nil, "no node has responded: see `hedgerow doctor`")
		return (&retrier{policy: publishPolicy, last: silence}).interruptedError(call.ctx)
	}
	if call.ctx.Err() == context.Canceled {
		return contextError(call.ctx, "Publish", nil)
	}
	failure := queueTimeoutError(call.ctx, "Publish")
	if lastFailure != nil {
		own := *lastFailure
		own.cause = errors.Join(own.cause, failure.cause) // it also matches the error of an ended context
		return &own
	}
	if lastProblem != "" {
		failure.Message += "; " + lastProblem
	}
	return failure
}

// sendAll sends requests until the queue is empty.
func (p *publisher) sendAll() {
	for {
		var callers sync.WaitGroup
		calls := p.takeCalls(&callers)
		if len(calls) == 0 {
			return
		}
		calls, failure := p.send(calls)
		for _, call := range calls {
			call.result <- failure
		}
		callers.Wait() // their next calls can then join the next request
	}
}

// takeCalls takes the oldest calls that fit into a request, and have the same token. If there are none, the caller must end.
func (p *publisher) takeCalls(callers *sync.WaitGroup) (calls []*publishCall) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for bytes := 0; p.queue.Len() > 0 && len(calls) < maxPublishMessages; {
		call := p.queue.Front().Value.(*publishCall)
		if bytes += call.bytes(); bytes > maxPublishBytes || (len(calls) > 0 && call.token != calls[0].token) {
			break
		}
		p.dequeue(call)
		call.state, call.callers = publishTaken, callers
		calls = append(calls, call)
	}
	callers.Add(len(calls))
	p.isSending = len(calls) > 0
	return calls
}

// send makes the attempts of one request. It returns their result, and the calls that get it. The others have ended.
func (p *publisher) send(calls []*publishCall) ([]*publishCall, *Error) {
	c := p.client
	// A user's transport finds the first call's trace in the context.
	ctx, stop := untilStopped(withToken(context.WithoutCancel(calls[0].ctx), calls[0].token), c.closed)
	defer stop()
	retries := retrier{client: c, policy: publishPolicy}
	for ctx.Err() == nil {
		if calls, retries.deadline = p.beginAttempt(calls); len(calls) == 0 {
			return nil, nil
		}
		endpoint := c.current.Load()
		// The calls' deadlines do not count: an early one would abort the request, and a late one would delay all later calls.
		retries.last = p.attempt(ctx, endpoint, c.timeout, calls)
		p.endAttempt(calls, retries.last)
		if retries.last == nil {
			return calls, nil
		}
		if ctx.Err() != nil {
			break
		}
		if others := p.endForbidden(calls, retries.last); len(others) < len(calls) {
			calls = others
			continue
		}
		if retries.last.isTransient() {
			c.failOver(endpoint, retries.last)
		}
		if !retries.awaitNextAttempt(ctx) {
			return calls, retries.finalError(ctx)
		}
	}
	return calls, closedError()
}

// endForbidden ends the calls whose topic is outside the token's scope, and returns the others.
func (p *publisher) endForbidden(calls []*publishCall, failure *Error) (others []*publishCall) {
	isRefused := func(call *publishCall) bool { return call.message.Topic == failure.Key }
	if !failure.isOutsideScope() || !slices.ContainsFunc(calls, isRefused) {
		return calls
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, call := range calls {
		if isRefused(call) {
			call.result <- failure
		} else {
			call.lastFailure, others = nil, append(others, call)
		}
	}
	return others
}

// beginAttempt returns the calls that may still be sent, and the latest of their deadlines.
func (p *publisher) beginAttempt(calls []*publishCall) (live []*publishCall, deadline time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	live, now := calls[:0], time.Now()
	for _, call := range calls {
		if call.state == publishAbandoned || call.ctx.Err() != nil || !now.Before(call.deadline) {
			continue
		}
		call.state, live = publishInFlight, append(live, call)
		if call.deadline.After(deadline) {
			deadline = call.deadline
		}
	}
	return live, deadline
}

func (p *publisher) attempt(ctx context.Context, e *endpoint, timeout time.Duration, calls []*publishCall) *Error {
	request := &pb.PublishRequest{Publisher: p.id, Sequence: p.sequence, Messages: make([]*pb.TopicMessage, len(calls))}
	for i, call := range calls {
		request.Messages[i] = call.message
	}
	_, err := attemptCall(ctx, e, publishPolicy, timeout, func(ctx context.Context, e *endpoint) (*pb.PublishResponse, error) {
		return e.api.Publish(ctx, request)
	})
	if err != nil {
		return asError(err)
	}
	return nil
}

// endAttempt counts a request that may have taken effect. Any other leaves its number to the next.
func (p *publisher) endAttempt(calls []*publishCall, failure *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastProblem = ""
	if failure != nil {
		p.lastProblem = failure.Message
	}
	if failure == nil || failure.isOutcomeUnknown() || failure.Code == ErrInternal {
		p.sequence++
		return
	}
	kept := *failure // the retrier may change its error
	for _, call := range calls {
		if call.state == publishInFlight {
			call.state, call.lastFailure = publishTaken, &kept
		}
	}
}

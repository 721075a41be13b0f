package hedgerow

import (
	"cmp"
	"context"
	"slices"
	"time"

	pb "hedgerow/hedgerowv1"
)

// api is the generated client. Its method expressions, such as api.Put, name the calls.
type api = pb.HedgerowServiceClient

// policy says how a call is repeated. The zero value is that of a read.
type policy struct {
	// Names the call in errors.
	what string
	// A second attempt could take effect twice, so only attempts without an effect are repeated.
	atMostOnce bool
	// With atMostOnce: the node recognizes the call by its id, so one attempt follows a failure of the node itself.
	hasCallID bool
	// With hasCallID: the time at which that attempt must have ended, since the id may expire after it.
	retryUntil time.Time
	// The call changes something, so its error must say if an earlier attempt may have succeeded.
	writes bool
	// The conditions of a write, which decide whether a conflict is permanent.
	conditions []*pb.KeyCondition
	// The client's readCalls or writeCalls, if the call counts towards maxKeyCalls. Else nil.
	limit callLimit
	// A closing client still makes the call: it renews or releases a claim, or is part of a call in progress.
	allowedInClose bool
	// With one address: whether a slow attempt gets duplicates.
	hasDuplicates bool
	// Maximum timeout of a first attempt without duplicates, whose connection may be silent. Zero: no limit.
	firstAttemptTime time.Duration
	// The request waits in its key's queue, where a retry would lose its position. So each attempt gets all the time.
	waitsInQueue bool
	// Time for which the node may wait before it responds. Such a call tries each node once, while a whole wait fits.
	wait time.Duration
	// Deadline of a call with several requests, if its context has none. Zero: the client's timeout from now.
	deadline time.Time
	// For a call of a stream or a spill store: replaces the client's timeout, and also applies before a later deadline of the
	// context, which limits all calls together.
	timeout time.Duration
	// Time for which the node may hold an attempt that is retried like any other. A shorter silence is no fault.
	longPoll time.Duration
	// ErrOverloaded ends the call at once, since its caller repeats it.
	endsAtOverload bool
	// For a renewal: the address of the call's only attempt, which gets all of timeout.
	onlyAt *endpoint
}

// call makes a unary call at the current node, and repeats it at the next ones as far as the policy allows.
func call[Request, Response any](
	ctx context.Context, c *Client, p policy,
	method func(api, context.Context, Request) (Response, error), request Request,
) (Response, error) {
	p.hasDuplicates = !p.atMostOnce && mayDuplicate(request)
	return callEndpoints(ctx, c, p, func(ctx context.Context, e *endpoint) (Response, error) { return method(e.api, ctx, request) })
}

// callEndpoints is like call, for any function that makes one attempt.
func callEndpoints[Response any](
	ctx context.Context, c *Client, p policy, attempt func(context.Context, *endpoint) (Response, error),
) (response Response, err error) {
	if failure := c.failPureStep(); failure != nil {
		return response, failure
	}
	if !p.allowedInClose {
		if !c.calls.enter() {
			return response, closedError()
		}
		defer c.calls.leave()
	}
	ctx, stop := untilStopped(ctx, c.closed)
	defer stop()
	if p.onlyAt != nil {
		return attemptCall(ctx, p.onlyAt, p, p.timeout, attempt)
	}
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline || (p.timeout > 0 && time.Until(deadline) > p.timeout) {
		deadline = cmp.Or(p.deadline, time.Now().Add(cmp.Or(p.timeout, c.timeout)))
	}
	if p.limit != nil {
		if err := p.limit.enter(ctx, p.what, deadline); err != nil {
			return response, err
		}
		defer p.limit.leave()
	}

	retries := retrier{client: c, policy: p, deadline: deadline}
	for ctx.Err() == nil {
		retries.endpoint = c.current.Load()
		retries.margin = responseMargin(time.Until(retries.deadline))
		response, err = duplicatedAttempt(ctx, &retries, attempt)
		if err == nil {
			return response, nil
		}
		if err == errNotSent {
			break
		}
		retries.last = asError(err)
		if ctx.Err() == context.Canceled {
			break
		}
		// A deadline that ends in the client's queue says nothing about the node.
		endedInQueue := retries.last.Code == ErrOverloaded && hasEnded(ctx)
		if retries.last.isTransient() && !endedInQueue {
			c.failOver(retries.endpoint, retries.last)
		}
		if !retries.awaitNextAttempt(ctx) {
			return response, retries.finalError(ctx)
		}
	}
	return response, retries.interruptedError(ctx)
}

// attemptCall makes one attempt of a call. Its error is an *Error, or errNotSent if the caller has canceled the attempt
// in the client's queue.
func attemptCall[Response any](
	ctx context.Context, endpoint *endpoint, p policy, timeout time.Duration,
	attempt func(context.Context, *endpoint) (Response, error),
) (Response, error) {
	attemptCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := attempt(attemptCtx, endpoint)
	return response, attemptError(ctx, attemptCtx, endpoint, p, timeout, err)
}

// attemptError converts the result of an attempt's request. ctx is that of the call.
func attemptError(ctx, attemptCtx context.Context, endpoint *endpoint, p policy, timeout time.Duration, err error) error {
	if err == errNotSent && ctx.Err() != context.Canceled {
		err = queueTimeoutError(ctx, p.what)
	}
	if err == nil || err == errNotSent {
		return err
	}
	return endpoint.attemptFailure(attemptCtx, timeout, err)
}

// queueTimeoutError is the error of an attempt whose time has ended in the client's queue. Its code says that nothing was
// done. After the deadline of ctx it also matches ErrTimeout and context.DeadlineExceeded, as all such errors do.
func queueTimeoutError(ctx context.Context, what string) *Error {
	var cause error
	if hasEnded(ctx) {
		cause = contextError(ctx, what, nil)
	}
	return newError(ErrOverloaded, cause, "%s: not sent in time, since other calls are in progress: allow more time", what)
}

// failOver moves all calls from a failed node to the next, unless another call has done so.
func (c *Client) failOver(failed *endpoint, failure *Error) {
	if failure.hasMovedAddress {
		return
	}
	c.leaveEndpoint(failed)
	if failure.Code == ErrTimeout {
		failed.reconnect() // its other connections may be silent too
	}
}

// leaveEndpoint makes the next address the current one, unless another call has left e already.
func (c *Client) leaveEndpoint(e *endpoint) { c.current.CompareAndSwap(e, c.endpointAfter(e)) }

func (c *Client) endpointAfter(e *endpoint) *endpoint {
	return c.endpoints[(slices.Index(c.endpoints, e)+1)%len(c.endpoints)]
}

// callOnce makes one attempt of a call. The requests of an attachment and of a feed have their own rules for repeating.
func callOnce[Request, Response any](
	ctx context.Context, endpoint *endpoint, timeout time.Duration,
	method func(api, context.Context, Request) (Response, error), request Request,
) (Response, *Error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := method(endpoint.api, ctx, request)
	if err != nil {
		return response, endpoint.failure(ctx, err)
	}
	return response, nil
}

package hedgerow

import (
	"context"
	"errors"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Time after the caller's deadline within which the node ends the wait itself. No grant is then lost in transit.
	deadlineGrace = 250 * time.Millisecond
	// Time for which a canceled request stays open. A grant may be on its way, and only its token releases it.
	canceledOpenTime = time.Second
	// Time for which a canceled request may keep its owner in the leader's queue.
	canceledQueuedTime = canceledOpenTime + time.Second
)

// grantRequest is one request for a lock or permit. It outlives a caller that stops waiting: an aborted request would lose
// the token of a grant that is on its way, and that grant could not be released.
type grantRequest struct {
	client *Client
	what   string
	// Names the request for cancelWait.
	waitID string
	// Has the values of the caller's context, but does not end with it.
	ctx   context.Context
	abort context.CancelFunc
	// Has no buffer, so either the caller gets the response, or the request sees that it is abandoned.
	responses chan grantResponse
	// Closes when the caller no longer waits.
	abandoned chan struct{}
}

type grantResponse struct {
	grant grant
	err   error
}

// sendRequest sends a grantRequest to a node, and waits for the response.
type sendRequest func(ctx context.Context) (grant, error)

// awaitGrant makes a request. If ctx ends first, the node ends the wait, and a grant that was already sent is released.
func (c *Client) awaitGrant(ctx context.Context, what, waitID string, send sendRequest) (grant, error) {
	if ctx.Err() != nil {
		return grant{}, contextError(ctx, what, nil)
	}
	if !c.waits.enter() {
		return grant{}, closedError()
	}
	r := &grantRequest{client: c, what: what, waitID: waitID, responses: make(chan grantResponse), abandoned: make(chan struct{})}
	r.ctx, r.abort = context.WithCancel(context.WithValue(context.WithoutCancel(ctx), abandonedKey{}, r.abandoned))
	go func() {
		defer c.waits.leave()
		r.run(send)
	}()
	if response, ok := r.awaitResponse(ctx); ok {
		return response.grant, response.err
	}
	r.abandon()
	return grant{}, contextError(ctx, what, nil)
}

// run passes the response to the caller. If the caller has gone, it releases the response's grant.
func (r *grantRequest) run(send sendRequest) {
	defer r.abort()
	granted, err := send(r.ctx)
	select {
	case r.responses <- grantResponse{granted, err}:
	case <-r.abandoned:
		if err == nil {
			const isHeld = true // a grant that has just arrived
			r.client.releaseGrant(r.what, granted, isHeld)
		}
	}
}

// awaitResponse returns false when the caller's ctx is canceled, or deadlineGrace after its deadline.
func (r *grantRequest) awaitResponse(ctx context.Context) (grantResponse, bool) {
	select {
	case response := <-r.responses:
		return response, true
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		select {
		case response := <-r.responses:
			return response, true
		case <-time.After(deadlineGrace):
		}
	}
	return grantResponse{}, false
}

// abandon asks the node to end the wait, and aborts the request if no response follows. It does not block.
func (r *grantRequest) abandon() {
	close(r.abandoned)
	go r.client.cancelWait(r.ctx, r.waitID)
	time.AfterFunc(canceledOpenTime, r.abort)
	forget := r.client.markCanceled(r.what)
	time.AfterFunc(canceledQueuedTime, forget)
}

// markCanceled lets the next waits for a lock or semaphore outlast ErrAlreadyHeld, until forget is called. The owner may
// still have the permit of a wait that has ended.
func (c *Client) markCanceled(what string) (forget func()) {
	mark := new(byte) // a unique pointer, so forget leaves the mark of a later wait
	c.canceled.Store(what, mark)
	return func() { c.canceled.CompareAndDelete(what, mark) }
}

type abandonedKey struct{}

// abandonedOf returns the channel that closes when awaitGrant no longer waits for the request with this context.
func abandonedOf(ctx context.Context) <-chan struct{} {
	abandoned, _ := ctx.Value(abandonedKey{}).(chan struct{})
	return abandoned
}

// cancelWait asks the node to respond at once to the waiting request, whose context is ctx. After a failure,
// that request ends after canceledOpenTime. A timeout also moves the client to its next
// node, which the canceled request does not.
func (c *Client) cancelWait(ctx context.Context, waitID string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), canceledOpenTime)
	defer cancel()
	_, _ = call(ctx, c, policy{what: "CancelWait", allowedInClose: true}, api.CancelWait, &pb.CancelWaitRequest{WaitId: waitID})
}

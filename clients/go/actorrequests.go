package hedgerow

// The rules of "Actors' calls" under "Shared requests" in src/client/transport/DESIGN.md. Such a call lasts as long as its
// handler, so none may wait for another's result.

import (
	"context"
	"crypto/rand"
	"net/http"
	"strconv"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum time for which the newest request holds back further calls of actors.
	actorCallPace = time.Millisecond
	// Timeout of the CancelWait for a call in a batch.
	cancelCallTimeout = time.Second
	// Timeout of the empty batch. No call waits for it.
	probeTimeout = 5 * time.Second
	// Maximum requests of CancelWait in flight for one batch. If one context ends all its calls, the batch is aborted before
	// more can leave.
	maxBatchCancellations = 4
	// Upper bound of the bytes of a call's wait id, with its tag.
	waitIDOverhead = 32
)

func (s *sharingAPI) SendToOwner(ctx context.Context, r *pb.SendToOwnerRequest) (*pb.SendToOwnerResponse, error) {
	if r.Callers != nil { // the calling handler holds a key's turn
		return s.api.SendToOwner(ctx, r)
	}
	return share(ctx, s.actors, "SendToOwner", s.api.SendToOwner, r)
}

func (s *sharingAPI) SendToOwnerOnce(ctx context.Context, r *pb.SendToOwnerOnceRequest) (*pb.SendToOwnerOnceResponse, error) {
	if r.Callers != nil || isDuplicate(ctx) { // a duplicate must not share the fate of other calls
		return s.api.SendToOwnerOnce(ctx, r)
	}
	return share(ctx, s.actors, "SendToOwnerOnce", s.api.SendToOwnerOnce, r)
}

type duplicateKey struct{}

// asDuplicate returns the context for the duplicates of an attempt.
func asDuplicate(ctx context.Context) context.Context {
	return context.WithValue(ctx, duplicateKey{}, true)
}

func isDuplicate(ctx context.Context) bool { return ctx.Value(duplicateKey{}) != nil }

// addWaitIDs lets cancelAtNode cancel each call of the batch.
func (b *batch) addWaitIDs() {
	prefix := rand.Text() + "/"
	for i, call := range b.calls {
		call.wire.WaitId = new(prefix + strconv.Itoa(i))
	}
	b.cancellations = make(callLimit, maxBatchCancellations)
}

// cancelAtNode ends the context of a canceled call's handler, in the background. If no other call waits, the abort of the
// request does that.
func (b *batch) cancelAtNode(call *waitingCall) {
	if b.callers.Load() == 1 {
		return
	}
	q := b.queue
	q.client.background.spawn(func() {
		select {
		case b.cancellations <- struct{}{}:
			defer b.cancellations.leave()
		case <-b.ctx.Done():
		}
		if b.ctx.Err() == nil {
			// After a failure the handler runs until the call's timeout, which the caller's unknown outcome allows.
			_, _ = callOnce(withToken(q.client.closed, call.token), q.endpoint, cancelCallTimeout, api.CancelWait, &pb.CancelWaitRequest{WaitId: *call.wire.WaitId})
		}
	})
}

// probe lets calls go singly until the address has served an empty batch. A proxy's 404 may mean that it lacks the path,
// or that the node has failed after the request. So no batch with actors' calls can find out whether the path exists.
// The caller holds mu.
func (q *callQueue) probe(token string, now time.Time) {
	q.refusedUntil = now.Add(refusalTime)
	q.client.background.spawn(func() {
		ctx, cancel := context.WithTimeout(withToken(q.client.closed, token), probeTimeout)
		defer cancel()
		for _, err := range q.send(ctx, nil) {
			if err != nil {
				return
			}
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		q.refusedUntil, q.isProbed = time.Time{}, true
	})
}

// mayFollowForwarding reports whether a proxy's status is one that nginx also sends after it has forwarded the request.
func (e *Error) mayFollowForwarding() bool {
	return e.lacksRoute() || (e.proxyStatus >= http.StatusMultipleChoices && e.proxyStatus < http.StatusBadRequest)
}

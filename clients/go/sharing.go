package hedgerow

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

// A larger request never queues. It gains little from sharing, and would delay the small ones.
const maxSharedRequest = 64 << 10

// errNotSent ends an attempt whose context ended while it was queued.
var errNotSent = errors.New("the call was not sent")

// sharingAPI is a generated client whose concurrent calls share requests. It only changes how one attempt travels.
// src/client/transport/DESIGN.md has the rules, under "Shared requests".
type sharingAPI struct {
	api
	reads, watchReads, writes, claims, renewals, actors *callQueue
}

func newSharingAPI(c *Client, e *endpoint) *sharingAPI {
	queue := func(send sendBatch) *callQueue {
		return &callQueue{client: c, endpoint: e, send: send, lateAfter: lateAfter}
	}
	sendReads := batchMethod(e.api.BatchReads,
		func(calls []*pb.BatchedCall) *pb.BatchReadsRequest { return &pb.BatchReadsRequest{Calls: calls} })
	sendClaims := batchMethod(e.api.BatchClaims,
		func(calls []*pb.BatchedCall) *pb.BatchClaimsRequest { return &pb.BatchClaimsRequest{Calls: calls} })
	sendWrites := batchMethod(e.api.BatchWrites,
		func(calls []*pb.BatchedCall) *pb.BatchWritesRequest { return &pb.BatchWritesRequest{Calls: calls} })
	return &sharingAPI{
		api:        e.api,
		reads:      queue(sendReads),
		watchReads: &callQueue{client: c, endpoint: e, send: sendReads, lateAfter: watchReadLateAfter, loneLimit: c.watchReads.lone},
		writes:     queue(sendWrites),
		claims:     queue(sendClaims),
		renewals:   queue(sendClaims),
		actors:     &callQueue{client: c, endpoint: e, send: sendWrites, lateAfter: actorCallPace, isForActors: true},
	}
}

func (s *sharingAPI) Get(ctx context.Context, r *pb.GetRequest) (*pb.GetResponse, error) {
	if r.Limit != 0 || r.GetPageToken() != "" {
		return s.api.Get(ctx, r)
	}
	return share(ctx, s.reads, "Get", s.api.Get, r)
}

func (s *sharingAPI) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	return share(ctx, s.writes, "Put", s.api.Put, r)
}

func (s *sharingAPI) Transact(ctx context.Context, r *pb.TransactRequest) (*pb.TransactResponse, error) {
	return share(ctx, s.writes, "Transact", s.api.Transact, r)
}

func (s *sharingAPI) Delete(ctx context.Context, r *pb.DeleteRequest) (*pb.DeleteResponse, error) {
	if r.Prefix != "" {
		return s.api.Delete(ctx, r)
	}
	return share(ctx, s.writes, "Delete", s.api.Delete, r)
}

func (s *sharingAPI) Purge(ctx context.Context, r *pb.PurgeRequest) (*pb.PurgeResponse, error) {
	if r.Prefix != "" {
		return s.api.Purge(ctx, r)
	}
	return share(ctx, s.writes, "Purge", s.api.Purge, r)
}

func (s *sharingAPI) AcquireLock(ctx context.Context, r *pb.AcquireLockRequest) (*pb.AcquireLockResponse, error) {
	return share(ctx, s.queueOf(r.WaitId), "AcquireLock", s.api.AcquireLock, r)
}

func (s *sharingAPI) ReleaseLock(ctx context.Context, r *pb.ReleaseLockRequest) (*pb.ReleaseLockResponse, error) {
	return share(ctx, s.claims, "ReleaseLock", s.api.ReleaseLock, r)
}

func (s *sharingAPI) AcquireSemaphore(ctx context.Context, r *pb.AcquireSemaphoreRequest) (*pb.AcquireSemaphoreResponse, error) {
	return share(ctx, s.queueOf(r.WaitId), "AcquireSemaphore", s.api.AcquireSemaphore, r)
}

func (s *sharingAPI) ReleaseSemaphore(ctx context.Context, r *pb.ReleaseSemaphoreRequest) (*pb.ReleaseSemaphoreResponse, error) {
	return share(ctx, s.claims, "ReleaseSemaphore", s.api.ReleaseSemaphore, r)
}

// queueOf returns the queue of a request for a claim. Only a renewal has no wait id, and no acquisition may delay it.
func (s *sharingAPI) queueOf(waitID *string) *callQueue {
	if waitID == nil {
		return s.renewals
	}
	return s.claims
}

// claimRequest acquires or renews a lock or permit.
type claimRequest interface {
	GetWait() *durationpb.Duration
	GetWaitId() string
}

type messagePointer[Message any] interface {
	*Message
	proto.Message
}

// share makes one attempt: in a batch, or as its own method with sendAlone.
func share[Request proto.Message, Response any, Pointer messagePointer[Response]](
	ctx context.Context, q *callQueue, method string, sendAlone func(context.Context, Request) (Pointer, error), request Request,
) (Pointer, error) {
	if proto.Size(request) > maxSharedRequest {
		return sendAlone(ctx, request)
	}
	acquisition, isAcquisition := any(request).(claimRequest)
	isAcquisition = isAcquisition && acquisition.GetWaitId() != ""
	mayWait := isAcquisition && acquisition.GetWait().AsDuration() > 0
	if slot, ok := q.tryAlone(mayWait); ok {
		defer q.free(slot)
		return sendAlone(ctx, request)
	}

	call, err := newWaitingCall(ctx, q.endpoint, method, request)
	if err != nil {
		return nil, err
	}
	var queuedAt time.Time
	if isAcquisition {
		call.mayWait, call.abandoned, queuedAt = mayWait, abandonedOf(ctx), time.Now()
	}
	result := q.await(call)
	switch {
	case result.err != nil:
		return nil, result.err
	case result.sendAlone:
		defer q.free(result.slot)
		if err := call.notSentError(); err != nil {
			return nil, err
		}
		if mayWait {
			request = afterWaiting(request, time.Since(queuedAt))
		}
		return sendAlone(ctx, request)
	}
	response := Pointer(new(Response))
	if err := proto.Unmarshal(result.response, response); err != nil {
		return nil, q.endpoint.connectionError(err)
	}
	return response, nil
}

func newWaitingCall(ctx context.Context, e *endpoint, method string, request proto.Message) (*waitingCall, error) {
	encoded, err := proto.Marshal(request)
	if err != nil {
		return nil, encodingError()
	}
	// Config.TokenFunc may choose the token by the context, so only calls with the same token share a request.
	token, err := e.tokenFor(ctx)
	if err != nil {
		return nil, err
	}
	return &waitingCall{ctx: ctx, token: token, wire: pb.BatchedCall{Method: method, Request: encoded}}, nil
}

// afterWaiting returns a copy of an acquisition that keeps its position in the leader's queue, and the end of its wait.
func afterWaiting[Request proto.Message](request Request, elapsed time.Duration) Request {
	shift := func(wait, waited *durationpb.Duration) (*durationpb.Duration, *durationpb.Duration) {
		return durationpb.New(max(wait.AsDuration()-elapsed, time.Millisecond)), durationpb.New(waited.AsDuration() + elapsed)
	}
	copied := proto.CloneOf(request)
	switch r := any(copied).(type) {
	case *pb.AcquireLockRequest:
		r.Wait, r.Waited = shift(r.Wait, r.Waited)
	case *pb.AcquireSemaphoreRequest:
		r.Wait, r.Waited = shift(r.Wait, r.Waited)
	}
	return copied
}

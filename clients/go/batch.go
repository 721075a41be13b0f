package hedgerow

import (
	"context"
	"errors"
	"iter"
	"math"
	"net/http"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum calls of a batch. The cost of the request is then negligible, and one failure hits few calls.
	maxBatchCalls = 256
	// Maximum bytes of a batch. It stays well below the 1 MiB that nginx accepts by default.
	maxBatchBytes = 256 << 10
	// Upper bound of a call's bytes besides its request: the method's name, the timeout and protobuf's tags.
	batchedCallOverhead = 40
)

// sendBatch calls a batch method, and yields the results of each response. An error is the last item.
type sendBatch func(context.Context, []*pb.BatchedCall) iter.Seq2[[]*pb.BatchedResult, error]

// batchMethod turns a batch method of the generated client into a sendBatch. requestOf builds that method's request.
func batchMethod[Request, Response any, Pointer interface {
	*Response
	GetResults() []*pb.BatchedResult
}](
	open func(context.Context, Request) (*connect.ServerStreamForClient[Response], error), requestOf func([]*pb.BatchedCall) Request,
) sendBatch {
	return func(ctx context.Context, calls []*pb.BatchedCall) iter.Seq2[[]*pb.BatchedResult, error] {
		return func(yield func([]*pb.BatchedResult, error) bool) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			stream, err := open(ctx, requestOf(calls))
			if err != nil {
				yield(nil, err)
				return
			}
			defer stream.Close()
			for stream.Receive() {
				if !yield(Pointer(stream.Msg()).GetResults(), nil) {
					cancel() // Close would read the rest of the stream
					return
				}
			}
			if err := stream.Err(); err != nil {
				yield(nil, err)
			}
		}
	}
}

// batch is one request with several calls.
type batch struct {
	queue *callQueue
	slot  takenSlot
	// The calls by their index. nil after the call's result.
	calls  []*waitingCall
	ctx    context.Context
	cancel context.CancelFunc
	// Number of calls whose caller still waits.
	callers atomic.Int32
	// Number of calls without a result.
	pending atomic.Int32
	// For actors' calls: the requests of CancelWait in flight.
	cancellations callLimit
}

// newBatch takes the first calls that fit and have the same token, and returns the others. The batch lasts until the
// latest deadline of its calls.
func newBatch(q *callQueue, calls []*waitingCall) (b *batch, rest []*waitingCall) {
	b = &batch{queue: q, calls: make([]*waitingCall, 0, min(len(calls), maxBatchCalls))}
	var deadline time.Time
	token, bytes := calls[0].token, 0
	for _, call := range calls {
		size := len(call.wire.Request) + batchedCallOverhead
		if q.isForActors {
			size += waitIDOverhead
		}
		if len(b.calls) == maxBatchCalls || bytes+size > maxBatchBytes || call.token != token {
			rest = append(rest, call)
			continue
		}
		call.batch = b
		b.calls = append(b.calls, call)
		bytes += size
		if own, _ := call.ctx.Deadline(); own.After(deadline) { // each attempt has one
			deadline = own
		}
	}
	b.ctx, b.cancel = context.WithDeadline(withToken(q.client.closed, token), deadline)
	if q.isForActors {
		b.addWaitIDs()
	}
	b.callers.Store(int32(len(b.calls)))
	b.pending.Store(int32(len(b.calls)))
	return b, rest
}

// sendBatchOfOne sends a method that exists only in batches, past the calls that wait in q. Its refusal says nothing about
// those, so the batch gets a queue of its own.
func (q *callQueue) sendBatchOfOne(ctx context.Context, method string, request proto.Message) callResult {
	call, err := newWaitingCall(ctx, q.endpoint, method, request)
	if err != nil {
		return callResult{err: err}
	}
	call.result = make(chan callResult, 1)
	b, _ := newBatch(&callQueue{client: q.client, endpoint: q.endpoint, send: q.send}, []*waitingCall{call})
	b.run()
	return <-call.result
}

// leave is called by each call when it no longer waits. The last one frees the slot, so the next calls of the others
// can still join the queue. It also aborts an incomplete stream. A complete one is read to its end, which keeps the
// connection.
func (b *batch) leave() {
	if b.callers.Add(-1) > 0 {
		return
	}
	if b.pending.Load() > 0 {
		b.cancel()
	}
	b.queue.free(b.slot)
}

// run sends the request, and gives each call one result.
func (b *batch) run() {
	defer b.cancel()
	err := b.receive()
	if b.pending.Load() > 0 {
		b.failPending(err)
	}
}

// failPending gives a result to each call that the stream has left without one. err is the reason of the stream's end.
func (b *batch) failPending(err error) {
	q := b.queue
	failure := q.endpoint.failure(b.ctx, err)
	// After a first result the node has started all calls, so no error proves that a call had no effect.
	hasStarted := int(b.pending.Load()) < len(b.calls)
	mayHaveForwarded := q.isForActors && failure.mayFollowForwarding()
	if !hasStarted && !mayHaveForwarded && failure.refusesSharing() {
		q.stopBatches()
		b.deliverToPending(func() callResult { return callResult{sendAlone: true} })
		return
	}
	if hasStarted && !failure.isOutcomeUnknown() {
		failure = newError(ErrOutcomeUnknown, nil, "%s has interrupted the call: %s", q.endpoint.url, failure.Message)
	}
	if failure.isWebPage() || mayHaveForwarded {
		q.stopBatches()
	}
	b.deliverToPending(func() callResult {
		own := *failure // each call may change its error
		if own.Code == ErrOutcomeUnknown {
			own.isFromNode = false // the node has not retried the call, so one with an id gets its retry
		}
		return callResult{err: &own}
	})
}

func (b *batch) deliverToPending(newResult func() callResult) {
	for index, call := range b.calls {
		if call != nil {
			b.deliver(index, newResult())
		}
	}
}

// receive delivers the results of the stream, and returns the reason of its end.
func (b *batch) receive() error {
	now, wire := time.Now(), make([]*pb.BatchedCall, len(b.calls))
	for i, call := range b.calls {
		deadline, _ := call.ctx.Deadline()
		call.wire.TimeoutMs = uint32(min(nodeTimeoutMs(deadline.Sub(now)), math.MaxInt32))
		wire[i] = &call.wire
	}
	for results, err := range b.queue.send(b.ctx, wire) {
		if err != nil {
			return err
		}
		for _, result := range results {
			if result.Index >= uint32(len(b.calls)) || b.calls[result.Index] == nil {
				return errors.New("a result belongs to no call")
			}
			if b.queue.isForActors && result.GetSendAlone() { // a node of 0.11.0 carries no actor's call
				b.queue.stopBatches()
			}
			b.deliver(int(result.Index), b.resultOf(result))
		}
	}
	return errors.New("the response has ended before the call's result")
}

func (b *batch) deliver(index int, result callResult) {
	call := b.calls[index]
	b.calls[index] = nil
	b.pending.Add(-1)
	call.result <- result
}

func (b *batch) resultOf(wire *pb.BatchedResult) callResult {
	switch outcome := wire.Outcome.(type) {
	case *pb.BatchedResult_Response:
		return callResult{response: outcome.Response}
	case *pb.BatchedResult_SendAlone:
		if outcome.SendAlone {
			return callResult{sendAlone: true}
		}
	case *pb.BatchedResult_Error:
		if detail := outcome.Error.GetDetail(); detail != nil {
			return callResult{err: nodeError(outcome.Error.Message, detail)}
		}
	}
	return callResult{err: newError(ErrOutcomeUnknown, nil, "%s has sent a result that this client cannot read: %s", b.queue.endpoint.url, addressFix)}
}

// refusesSharing reports whether a batch or feed was refused whose calls may succeed as their own methods.
func (e *Error) refusesSharing() bool {
	switch e.proxyStatus {
	case 0: // an error of a node, or of a gateway that speaks Connect
		return e.isDeniedByGateway || (e.needsCorrection() && e.Code != ErrUnauthenticated)
	case http.StatusRequestTimeout, http.StatusTooManyRequests, statusClientClosedRequest:
		return false
	}
	return (e.proxyStatus >= 300 && e.proxyStatus < 500) || e.proxyStatus == http.StatusNotImplemented
}

// isWebPage reports whether a proxy may have answered an unknown path with a web page. Each later batch or feed would
// then fail too.
func (e *Error) isWebPage() bool {
	return e.proxyStatus == http.StatusOK || e.proxyStatus == http.StatusInternalServerError
}

// The status with which some proxies report an interrupted request.
const statusClientClosedRequest = 499

package hedgerow

import (
	"sync"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum requests of FinishDeliveries in flight. The node works on one while the next travels.
	maxResultRequests = 2
	// Maximum results of one request. The cost of the request is then negligible.
	maxResults = 256
	// Maximum bytes of a request with several results. It stays well below the 1 MiB that nginx accepts by default.
	maxResultBytes = 256 << 10
)

// outgoingResult is the result of a delivery on its way to the node.
type outgoingResult struct {
	*pb.DeliveryResult
	// For a chain: the result if only its first call had run. It replaces a chain that is too large for a proxy.
	firstAlone *pb.DeliveryResult
}

// resultSender sends the results of one attachment's deliveries. Results that are ready share a request.
type resultSender struct {
	attachment *attachment
	// The goroutines that send. The last one ends when all results are sent, or the attachment has ended.
	senders gate

	mu     sync.Mutex
	queued []outgoingResult
	// Number of goroutines in sendAll. Each has at most one request in flight.
	inFlight int
}

func (s *resultSender) add(result outgoingResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queued = append(s.queued, result)
	if s.inFlight < maxResultRequests && s.senders.spawn(s.sendAll) {
		s.inFlight++
	}
}

func (s *resultSender) sendAll() {
	for results := s.take(); len(results) > 0; results = s.take() {
		s.send(results)
	}
}

// take returns the results of the next request. If there are none, the caller must end.
func (s *resultSender) take() (results []outgoingResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	bytes := 0
	for _, result := range s.queued {
		bytes += len(result.GetReply()) + len(result.GetFailure()) + len(result.Change.GetState())
		if result.ChangeWithActivities != nil || result.Chain != nil {
			bytes += proto.Size(result.DeliveryResult) - len(result.GetReply())
		}
		bytes += len(result.Rejection.GetCode()) + len(result.Rejection.GetText())
		if len(results) == maxResults || (len(results) > 0 && bytes > maxResultBytes) {
			break
		}
		results = append(results, result)
	}
	clear(s.queued[:len(results)]) // the array must not keep the replies
	s.queued = s.queued[len(results):]
	if len(results) == 0 {
		s.inFlight--
	}
	return results
}

// send repeats a request until it succeeds, or the attachment has ended.
func (s *resultSender) send(results []outgoingResult) {
	a := s.attachment
	for failures := 0; a.ctx.Err() == nil; failures++ {
		request := &pb.FinishDeliveriesRequest{Attachment: a.settings.Attachment, Results: make([]*pb.DeliveryResult, len(results))}
		for i, result := range results {
			request.Results[i] = result.DeliveryResult
		}
		failure := a.sendPromptly(func() (any, *Error) {
			return callCurrent(a.ctx, a.process.Client, a.settings.Lease.AsDuration(), api.FinishDeliveries, request)
		})
		if failure == nil {
			a.process.succeed(finishing)
			return
		}
		if half := len(results) / 2; half > 0 && failure.Code == ErrTooLarge {
			// Without the split, small results would fail with a large one.
			s.send(results[:half])
			s.send(results[half:])
			return
		}
		a.fail(finishing, failure)
		if failure.Code == ErrTooLarge {
			results = withoutReplies(results, failure)
		}
		if a.process.retries.isSearching(finishing) {
			failures = 0
		}
		sleep(a.ctx, backoff(failures, initialBackoff, maxBackoff))
	}
}

// withoutReplies replaces the replies and states that a proxy refuses. Repeating them would block all later results.
func withoutReplies(results []outgoingResult, reason *Error) (replaced []outgoingResult) {
	for _, result := range results {
		if result.firstAlone != nil {
			result = outgoingResult{DeliveryResult: result.firstAlone} // the followers run again
		} else if result.Change.GetState() != "" || result.ChangeWithActivities != nil {
			result.DeliveryResult = failureResult(result.Number, "the result of the step is too large, and nothing was stored: "+reason.Message)
		} else if len(result.GetReply()) > 0 {
			result.DeliveryResult = failureResult(result.Number, "the reply was not sent: "+reason.Message)
		}
		replaced = append(replaced, result)
	}
	return replaced
}

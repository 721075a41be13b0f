package hedgerow

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum requests of FinishActivities in flight. Each waits for the database.
	maxOutcomeRequests = 4
	// Maximum attempts of one request.
	maxOutcomes = 256
	// A request is sent again after this time, beside the slow one. The last one fits into the time that Close gives it.
	slowOutcomeTime = time.Second
	outcomeTimeout  = 10 * time.Second
)

// outcomeSender sends the outcomes of activities' attempts. Outcomes that are ready share a request.
type outcomeSender struct {
	client *Client
	// Ends all requests. Outcomes are dropped afterwards.
	ctx context.Context
	// The goroutines that send.
	senders     gate
	dropWarning sync.Once

	mu     sync.Mutex
	queued []queuedOutcome
	// Number of goroutines in sendAll.
	inFlight int
	failures activityFailures
}

type queuedOutcome struct {
	*pb.FinishedAttempt
	// Called when the outcome is stored or dropped.
	onSent func()
}

func newOutcomeSender(ctx context.Context, c *Client) *outcomeSender {
	failures := activityFailures{client: c, problem: "the outcomes of activities are not stored: trying again"}
	return &outcomeSender{client: c, ctx: ctx, failures: failures}
}

// add must not be called after senders has closed.
func (s *outcomeSender) add(outcome *pb.FinishedAttempt, onSent func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queued = append(s.queued, queuedOutcome{outcome, onSent})
	if s.inFlight < maxOutcomeRequests && s.senders.spawn(s.sendAll) {
		s.inFlight++
	}
}

func (s *outcomeSender) sendAll() {
	for batch := s.take(); len(batch) > 0; batch = s.take() {
		outcomes := make([]*pb.FinishedAttempt, len(batch))
		for i, each := range batch {
			outcomes[i] = each.FinishedAttempt
		}
		s.send(outcomes)
		for _, each := range batch {
			go each.onSent() // it may wait for a renewal at a silent node
		}
	}
}

// take returns the outcomes of the next request. If there are none, the caller must end.
func (s *outcomeSender) take() (batch []queuedOutcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	bytes := 0
	for _, outcome := range s.queued {
		bytes += proto.Size(outcome.FinishedAttempt)
		if len(batch) == maxOutcomes || (len(batch) > 0 && bytes > maxResultBytes) {
			break
		}
		batch = append(batch, outcome)
	}
	clear(s.queued[:len(batch)]) // the array must not keep the results
	s.queued = s.queued[len(batch):]
	if len(batch) == 0 {
		s.inFlight--
	}
	return batch
}

// send retries a request until it succeeds, or the process has closed.
func (s *outcomeSender) send(outcomes []*pb.FinishedAttempt) {
	for s.ctx.Err() == nil {
		request := &pb.FinishActivitiesRequest{Attempts: outcomes}
		e, failure := raceRequests(s.client, slowOutcomeTime, func() (*endpoint, *Error) { return s.sendOnce(request) }, nil)
		switch half := len(outcomes) / 2; {
		case failure == nil:
			s.mu.Lock()
			s.failures.reset()
			s.mu.Unlock()
			return
		case failure.Code == ErrTooLarge && half > 0: // a proxy's limit must not hold up the small outcomes
			s.send(outcomes[:half])
			s.send(outcomes[half:])
			return
		case failure.Code == ErrTooLarge && outcomes[0].GetResult() != "":
			replaced := proto.CloneOf(outcomes[0]) // a slow request may still read the original
			replaced.Outcome = &pb.FinishedAttempt_Rejection{Rejection: &pb.Rejection{Code: resultTooLarge, Text: handlerErrorText("the result was not sent: " + failure.Message)}}
			outcomes = []*pb.FinishedAttempt{replaced}
		case s.ctx.Err() == nil:
			s.mu.Lock()
			pause := s.failures.add(e, failure)
			s.mu.Unlock()
			sleep(s.ctx, pause)
		}
	}
	s.dropWarning.Do(func() {
		s.client.logger.Warn("the process has closed before a node stored the outcomes of its activities: they run again")
	})
}

func (s *outcomeSender) sendOnce(request *pb.FinishActivitiesRequest) (*endpoint, *Error) {
	e := s.client.current.Load()
	ctx, cancel := context.WithTimeout(s.ctx, outcomeTimeout)
	defer cancel()
	if _, err := e.actors.FinishActivities(ctx, request); err != nil {
		return e, e.failure(ctx, err)
	}
	return e, nil
}

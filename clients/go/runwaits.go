package hedgerow

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

// runWaits lets many schedules wait for their next due time in few AwaitRuns requests, each with up to maxSharedRuns
// schedules. A request in flight cannot take further schedules. So when more schedules begin to wait, the request that
// still has space is aborted, and its schedules are sent again with the new ones. Otherwise each schedule would soon
// have a request of its own.
type runWaits struct {
	client *Client

	mu     sync.Mutex
	unsent map[*runWaiter]bool
	// The only request in flight with fewer than maxSharedRuns schedules, or nil.
	notFull *runWaitRequest
	// Calls sendAll at sendAt. nil if no call is planned.
	timer  *time.Timer
	sendAt time.Time
	outage failureFilter
}

type runWaiter struct {
	schedule *pb.AcquireRunRequest
	due      chan struct{}
	// Set before due closes.
	isRefused bool
	// The request that names this schedule. nil while the waiter is in unsent.
	request *runWaitRequest
}

// runWaitRequest is an AwaitRuns in flight.
type runWaitRequest struct {
	waiters []*runWaiter
	cancel  context.CancelFunc
	isEnded bool
}

// untilDue returns when the schedule should call AcquireRun, or ctx has ended. After a refusal the schedule must wait in an
// AcquireRun of its own. It retries other failures.
func (w *runWaits) untilDue(ctx context.Context, schedule *pb.AcquireRunRequest) (isRefused bool) {
	waiter := &runWaiter{schedule: schedule, due: make(chan struct{})}
	w.mu.Lock()
	w.unsent[waiter] = true
	w.sendWithin(runCollectTime)
	w.mu.Unlock()
	if await(ctx, waiter.due) {
		return waiter.isRefused
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.end(waiter.request) // while a request names this ended schedule, nodes would refuse DeleteSchedule for it
	delete(w.unsent, waiter)
	w.sendWithin(runCollectTime)
	return false
}

// sendWithin sets the timer to call sendAll in at most delay, or stops the timer if w.unsent is empty. The caller must
// hold w.mu.
func (w *runWaits) sendWithin(delay time.Duration) {
	at := time.Now().Add(delay)
	if w.timer != nil {
		if len(w.unsent) > 0 && !at.Before(w.sendAt) {
			return
		}
		w.timer.Stop()
	}
	if w.timer = nil; len(w.unsent) > 0 {
		w.timer, w.sendAt = time.AfterFunc(delay, w.sendAll), at
	}
}

func (w *runWaits) sendAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = nil
	if len(w.unsent)%maxSharedRuns > 0 {
		w.end(w.notFull)
	}
	for waiters := range slices.Chunk(slices.Collect(maps.Keys(w.unsent)), maxSharedRuns) {
		ctx, cancel := context.WithTimeout(context.Background(), maxWait+responseTimeout)
		request := &runWaitRequest{waiters: waiters, cancel: cancel}
		for _, waiter := range waiters {
			waiter.request = request
		}
		if len(waiters) < maxSharedRuns {
			w.notFull = request
		}
		go w.send(ctx, request)
	}
	w.unsent = map[*runWaiter]bool{}
}

func (w *runWaits) send(ctx context.Context, request *runWaitRequest) {
	message := &pb.AwaitRunsRequest{}
	for _, waiter := range request.waiters {
		message.Schedules = append(message.Schedules, waiter.schedule)
	}
	p := policy{what: "schedules", wait: maxWait}
	response, err := callEndpoints(ctx, w.client, p, func(ctx context.Context, e *endpoint) (*pb.AwaitRunsResponse, error) {
		return e.runs.AwaitRuns(ctx, message)
	})
	switch shouldLog := w.apply(request, response, err); {
	case shouldLog && asError(err).needsOwnCalls():
		w.client.logger.Warn("the requests that schedules share are refused, so each schedule makes its own", "error", err)
	case shouldLog:
		w.client.logger.Warn("a schedule cannot run: trying again", "error", err)
	}
}

// apply handles the result of a request. It wakes the waiters that are due, and puts the others back in w.unsent. It
// reports whether err should be logged, which only the first failure of each kind in an outage is.
func (w *runWaits) apply(request *runWaitRequest, response *pb.AwaitRunsResponse, err error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if request.isEnded {
		return false
	}
	w.end(request)
	switch {
	case err == nil:
		for _, position := range response.Due {
			if uint64(position) < uint64(len(request.waiters)) {
				w.markDue(request.waiters[position])
			}
		}
		w.outage = nil
		w.sendWithin(0)
		return false
	case asError(err).needsOwnCalls():
		for _, waiter := range request.waiters {
			waiter.isRefused = true
			w.markDue(waiter)
		}
		w.sendWithin(0)
	default:
		w.sendWithin(scheduleRetryDelay)
	}
	return w.outage.admit(asError(err))
}

// markDue wakes the waiter if it is in w.unsent. The caller must hold w.mu.
func (w *runWaits) markDue(waiter *runWaiter) {
	if w.unsent[waiter] {
		delete(w.unsent, waiter)
		close(waiter.due)
	}
}

// end aborts the request, which may be nil, and puts its waiters back in w.unsent. The caller must hold w.mu.
func (w *runWaits) end(request *runWaitRequest) {
	if request == nil {
		return
	}
	request.isEnded = true
	request.cancel()
	if w.notFull == request {
		w.notFull = nil
	}
	for _, waiter := range request.waiters {
		waiter.request, w.unsent[waiter] = nil, true
	}
}

package hedgerow

import (
	"context"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Time for which the client does not call RunService after a refusal.
const runsRefusedTime = time.Minute

// runServiceCalls calls RunService, the gRPC service in which one request serves many schedules. A refusal may concern
// only one of them, or only the request's size, so each schedule then makes its own requests.
type runServiceCalls struct {
	client *Client

	mu           sync.Mutex
	refusedUntil time.Time
	// Whether a refusal has been logged since the last successful call.
	hasWarned bool
}

// isRefused reports whether the address has refused RunService within the last minute.
func (r *runServiceCalls) isRefused() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Now().Before(r.refusedUntil)
}

// callRunService calls a method of RunService. It returns neither a response nor an error if the request is refused. Each
// schedule in the request must then make its own request to HedgerowService.
func callRunService[Request, Response any](
	ctx context.Context, r *runServiceCalls, p policy,
	method func(pb.RunServiceClient, context.Context, *Request) (*Response, error), request *Request,
) (*Response, error) {
	response, err := callEndpoints(ctx, r.client, p, func(ctx context.Context, e *endpoint) (*Response, error) {
		return method(e.runs, ctx, request)
	})
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.hasWarned = false
		return response, nil
	}
	failure := asError(err)
	if !failure.refusesRunService() {
		return nil, err
	}
	// If the client's access token merely does not allow one schedule of this request, other requests can still use
	// RunService.
	if !failure.isOutsideScope() {
		r.refuse(failure)
	}
	return nil, nil
}

// refuse stops the use of RunService for a minute, and warns once.
func (r *runServiceCalls) refuse(failure *Error) {
	r.mu.Lock()
	r.refusedUntil = time.Now().Add(runsRefusedTime)
	shouldLog := !r.hasWarned
	r.hasWarned = true
	r.mu.Unlock()
	if shouldLog {
		r.client.logger.Warn("the requests that schedules share are refused, so each schedule makes its own", "error", failure)
	}
}

// refusesRunService reports whether the failure is a refusal that cannot come from an outage. A proxy's 404 does not
// count, since Traefik also sends it while no pod is ready.
func (e *Error) refusesRunService() bool {
	return e.needsCorrection() && e.Code != ErrUnauthenticated && !e.lacksRoute()
}

package hedgerow

import "time"

// A failure that another node may not have is logged when it has lasted this long. A leader's failover takes less.
const activityPatience = 15 * time.Second

// activityFailures follows the failures in a row of AcquireActivities, or of FinishActivities. It gets the requests past
// nodes that are paused or stopping, and past those of 0.11.0 in a rolling update, which respond with ErrNotSupported.
type activityFailures struct {
	client *Client
	// The text of the log record.
	problem string
	count   int
	since   time.Time
	logged  failureFilter
}

func (f *activityFailures) reset() { f.count, f.logged = 0, nil }

// add takes the failure of a request at e, and returns the pause before the next request.
func (f *activityFailures) add(e *endpoint, failure *Error) time.Duration {
	c := f.client
	if f.count++; f.count == 1 {
		f.since = time.Now()
	}
	c.leaveAfter(e, failure)
	switch { // behind a balancer only a new connection reaches another node
	case failure.isMisrouted():
		e.reconnectEvery(misroutedReconnectInterval)
	case failure.isTransient():
		e.reconnect()
	}
	mayPass := failure.isMisrouted() || failure.isTransient()
	if (!mayPass || time.Since(f.since) >= activityPatience) && f.logged.admit(failure) {
		c.logger.Warn(f.problem, "error", failure)
	}
	return backoff(max(0, f.count-len(c.endpoints)), initialBackoff, maxBackoff)
}

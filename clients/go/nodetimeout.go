package hedgerow

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// responseMargin is the end of an attempt's time that is left for the node's own error, which names the cause.
func responseMargin(timeout time.Duration) time.Duration {
	return min(timeout/8, deadlineGrace)
}

// nodeTimeoutMs is the timeout that a node gets for an attempt with this remaining time.
func nodeTimeoutMs(remaining time.Duration) int64 {
	return max((remaining - responseMargin(remaining)).Milliseconds(), 1)
}

// setNodeTimeout shortens the timeout that Connect has taken from the request's context. A watch lasts as long as its
// context, and the calls of a batch have their own timeouts.
func setNodeTimeout(request *http.Request) {
	const header = "Connect-Timeout-Ms"
	if request.Header.Get(header) == "" || isWatch(request) || strings.Contains(request.URL.Path, "Service/Batch") {
		return
	}
	if deadline, hasDeadline := request.Context().Deadline(); hasDeadline {
		request.Header.Set(header, strconv.FormatInt(nodeTimeoutMs(time.Until(deadline)), 10))
	}
}

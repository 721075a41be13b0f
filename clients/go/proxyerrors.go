package hedgerow

import (
	"net/http"
	"regexp"
	"strconv"
	"time"
)

// proxyStatuses has the code and the fix for each status that a proxy may send.
var proxyStatuses = map[int]struct {
	code Code
	fix  string
}{
	400: {ErrInvalidArgument, addressFix},
	401: {ErrUnauthenticated, "send the credentials that the proxy requires"},
	403: {ErrForbidden, "allow this client at the proxy"},
	404: {ErrNotFound, "correct the address, or route /hedgerow.v1.HedgerowService/ to a node"},
	413: {ErrTooLarge, "raise the proxy's limit for request bodies"},
	429: {ErrOverloaded, "raise the proxy's rate limit, or try again later"},
	502: {ErrOutcomeUnknown, "check that the nodes behind the proxy are running"},
	503: {ErrUnavailable, "check that the nodes behind the proxy are running"},
	504: {ErrOutcomeUnknown, "raise the proxy's timeout, and check that the nodes behind the proxy are running"},
}

// Reasons in Envoy's 503. A node may have received the request if only the first pattern matches.
var (
	maybeSent = regexp.MustCompile(`disconnect/reset before headers`)
	notSent   = regexp.MustCompile(`connection (failure|timeout)|overflow|refused`)
)

// statusError is the error of a response that no node has sent.
func (e *endpoint) statusError(response *http.Response, body []byte) *Error {
	status := response.StatusCode
	meaning, isKnown := proxyStatuses[status]
	if !isKnown {
		meaning.code, meaning.fix = ErrOutcomeUnknown, addressFix
	}
	if status == http.StatusServiceUnavailable && maybeSent.Match(body) && !notSent.Match(body) {
		meaning.code = ErrOutcomeUnknown
	}
	failure := newError(meaning.code, nil, "HTTP status %d from %s, not from a node: %s", status, e.url, meaning.fix)
	failure.proxyStatus = status
	const maxBits = 20 // allows 12 days, and keeps the duration from overflowing
	if seconds, err := strconv.ParseUint(response.Header.Get("Retry-After"), 10, maxBits); err == nil {
		failure.RetryDelay = time.Duration(seconds) * time.Second
	} else if status == http.StatusTooManyRequests {
		failure.RetryDelay = never // a rate limit without Retry-After is not retried
	}
	return failure
}

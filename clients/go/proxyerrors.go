package hedgerow

import (
	"net/http"
	"path"
	"regexp"
	"strconv"
	"time"

	pb "hedgerow/hedgerowv1"
)

// proxyStatuses has the code and the fix for each status that a proxy may send.
var proxyStatuses = map[int]struct {
	code Code
	fix  string
}{
	400: {ErrInvalidArgument, addressFix},
	401: {ErrUnauthenticated, "send the credentials that the proxy requires"},
	403: {ErrForbidden, "allow this client at the proxy"},
	404: {ErrNotFound, "correct the address, or route /hedgerow.v1.* to a node"},
	413: {ErrTooLarge, "raise the proxy's limit for request bodies"},
	429: {ErrOverloaded, "raise the proxy's rate limit, or try again later"},
	502: {ErrOutcomeUnknown, "check that the nodes behind the proxy are running"},
	503: {ErrOutcomeUnknown, "check that the nodes behind the proxy are running"},
	504: {ErrOutcomeUnknown, "raise the proxy's timeout, and check that the nodes behind the proxy are running"},
}

// neverForwarded matches the pages of a 503 which prove that no node got the request. Platforms also send that status if a
// node dies during a call, and so does Envoy with other reasons. After its own retries Envoy names only the last reason.
var neverForwarded = regexp.MustCompile(
	`headers\. reset reason: ((local |remote )?connection (failure|timeout)|overflow|(local|remote) refused)` + // Envoy
		`|^no healthy upstream` + // Envoy
		`|No server is available to handle this request` + // HAProxy
		`|503 Service Temporarily Unavailable</h1></center>\s*<hr><center>nginx` + // nginx
		`|^no available server`, // Traefik
)

func wasNeverForwarded(header http.Header, body []byte) bool {
	if attempts, _ := strconv.Atoi(header.Get("X-Envoy-Attempt-Count")); attempts > 1 {
		return false // the page describes only the last attempt
	}
	if len(body) == 0 {
		return header.Get("Server") == "Caddy" // it has no pages
	}
	return neverForwarded.Match(body)
}

// lacksRoute reports whether a proxy has sent 404. The address is wrong, or the proxy has dropped the route of a service
// without a ready pod, as Traefik does.
func (e *Error) lacksRoute() bool { return e.proxyStatus == http.StatusNotFound }

// asOutage returns the failure of work that a node has served before. A missing route is then ErrUnavailable.
func (e *Error) asOutage() *Error {
	if !e.lacksRoute() {
		return e
	}
	outage := *e
	outage.Code = ErrUnavailable
	return &outage
}

// statusError is the error of a response that no node has sent.
func (e *endpoint) statusError(request *http.Request, response *http.Response, body []byte) *Error {
	status := response.StatusCode
	meaning, isKnown := proxyStatuses[status]
	if !isKnown {
		meaning.code, meaning.fix = ErrOutcomeUnknown, addressFix
	}
	if status == http.StatusServiceUnavailable && wasNeverForwarded(response.Header, body) {
		meaning.code = ErrUnavailable
	}
	// A proxy may pass only HedgerowService by mistake.
	if service := path.Base(path.Dir(request.URL.Path)); service != pb.HedgerowServiceName && status != http.StatusNotFound {
		meaning.fix += "; if other calls work, route /" + service + "/ to a node too"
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

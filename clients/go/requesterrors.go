package hedgerow

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

const addressFix = "check that the address is a node's HTTP listener, with https if that has TLS"

// attemptFailure is like [endpoint.failure], for an attempt with this timeout. It names a block that explains a missing response.
func (e *endpoint) attemptFailure(ctx context.Context, timeout time.Duration, err error) *Error {
	failure := e.failure(ctx, err)
	if deadline, _ := ctx.Deadline(); failure.Code == ErrTimeout && failure.cause == context.DeadlineExceeded {
		return e.missedDeadlineError(failure, deadline, timeout)
	}
	return failure
}

// missedDeadlineError returns failure, which blames the node for a missed deadline. If a block of this process was the
// cause, it first replaces the message.
func (e *endpoint) missedDeadlineError(failure *Error, deadline time.Time, timeout time.Duration) *Error {
	if blocked := e.blocks.causeOfMissed(deadline, timeout); blocked > 0 {
		failure.Message, failure.isBlock = "no response of "+e.url+" was read in time, since "+blockedText(blocked), true
	}
	return failure
}

// failure converts an error of the generated client. ctx is that of the request.
func (e *endpoint) failure(ctx context.Context, err error) *Error {
	var wire *connect.Error
	if errors.As(err, &wire) {
		for _, each := range wire.Details() {
			value, _ := each.Value() // details of other types are skipped
			if detail, ok := value.(*pb.ErrorDetail); ok {
				return nodeError(wire.Message(), detail)
			}
		}
		if strings.HasPrefix(wire.Message(), "marshal message") {
			return encodingError()
		}
		if wire.Code() == connect.CodeUnimplemented {
			failure := newError(ErrNotSupported, nil, "%s does not know this call: update the node", e.url)
			failure.reason = reasonUnknownMethod
			return failure
		}
	}
	var own *Error
	isHedgerowError := errors.As(err, &own)
	if hasEnded(ctx) && (!isHedgerowError || own.Code == ErrOutcomeUnknown) {
		return newError(ErrTimeout, context.DeadlineExceeded, "%s did not respond in time: see `hedgerow doctor`, or raise the timeout", e.url)
	}
	if isHedgerowError {
		return own
	}
	failure := e.connectionError(err)
	failure.isDeniedByGateway = connect.IsWireError(err) && connect.CodeOf(err) == connect.CodePermissionDenied
	return failure
}

// connectionError is ErrUnavailable if no connection was made. After any other failure the node may have got the request.
func (e *endpoint) connectionError(err error) *Error {
	var (
		network     *net.OpError
		certificate *tls.CertificateVerificationError
		record      tls.RecordHeaderError
	)
	switch {
	case errors.As(err, &network) && (network.Op == "dial" || network.Op == "proxyconnect"):
		return newError(ErrUnavailable, err,
			`cannot connect to %s (%v): start a node there, as with "hedgerow dev", or correct the address`, e.url, network.Err)
	case errors.As(err, &certificate):
		return newError(ErrUnavailable, err,
			"%s is not trusted (%v): give its authority in Config.TLS, and use a host name of its certificate", e.url, certificate.Err)
	case errors.As(err, &record) && record.Conn != nil:
		return newError(ErrUnavailable, err, "%s does not speak TLS: use http, or start the node with --client-tls-cert", e.url)
	case errors.Is(err, errNoConnection):
		return newError(ErrUnavailable, err, "the connection to %s broke (%v): if it happens again, %s", e.url, err, addressFix)
	case hasCrossedGoAway(err):
		return newError(ErrUnavailable, nil, "%s has refused the request, as a stopping node does: try again", e.url)
	case isCutResponse(err):
		return newError(ErrOutcomeUnknown, nil, "the connection to %s broke during a response: see `hedgerow doctor`", e.url)
	}
	return newError(ErrOutcomeUnknown, nil, "the connection to %s broke (%v): if it happens again, %s", e.url, err, addressFix)
}

// hasCrossedGoAway reports whether a server of HTTP/2 has promised that it did not process the request. net/http tells that
// only by its text.
func hasCrossedGoAway(err error) bool {
	return strings.Contains(err.Error(), "Server's graceful shutdown GOAWAY")
}

// isCutResponse reports whether a stream broke between or within its messages. Connect tells that only by its text.
func isCutResponse(err error) bool {
	text := err.Error()
	return strings.Contains(text, "incomplete envelope") || strings.Contains(text, "read enveloped message")
}

// decodeRefusal returns the error in the body of a node's response, or nil. Connect reads it only for unary calls.
func decodeRefusal(body []byte) *Error {
	var refusal struct {
		Message string
		Details []struct{ Type, Value string }
	}
	if json.Unmarshal(body, &refusal) != nil {
		return nil
	}
	for _, each := range refusal.Details {
		var detail pb.ErrorDetail
		encoded, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(each.Value, "="))
		if err == nil && each.Type == "hedgerow.v1.ErrorDetail" && proto.Unmarshal(encoded, &detail) == nil {
			return nodeError(refusal.Message, &detail)
		}
	}
	return nil
}

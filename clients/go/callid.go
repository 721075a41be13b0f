package hedgerow

import (
	"cmp"
	"context"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

const (
	defaultIDTTL = 24 * time.Hour
	// The client's retry of a call must end within this share of the id's ttl, since the call could run a second time
	// once its id has expired. The rest of the ttl is a margin for the request's travel time and for clock errors.
	idRetryShare = 0.9
)

// IDOption configures the id of [ActorHandle.WithID] or [Client.SendToOwnerOnce].
type IDOption func(*pb.SendToOwnerOnceRequest)

// IDTTL sets the time for which the id is remembered, from 1 second to 3,650 days. Default: a day.
func IDTTL(ttl time.Duration) IDOption {
	return func(r *pb.SendToOwnerOnceRequest) { r.IdTtl = durationpb.New(ttl) }
}

// SendToOwnerOnce is like [Client.SendToOwner], for a key of an [Actor] or a [KeyState]. Of all calls with this key and
// id only one takes effect, and all get its reply or rejection, even after a delete of the key. Other failures are not
// remembered, so after one, retry the call with the same id and data. A rejection is final for its id: to try again
// after [ErrRejected], use a new id.
//
// The id has 1 to 256 bytes. A call that reuses an id with other data fails with [ErrConflict]. If the reply exceeds 64
// KiB, the call fails with [ErrTooLarge], and nothing is stored.
//
// If the called node fails, the client retries the call, but only once: a call that crashes the process that handles it
// could otherwise crash one pod after another. The client ends that retry before the id can expire. If the node is only
// silent, the client sends one duplicate after half of [Config.Timeout], or of the time until an earlier deadline of ctx.
func (c *Client) SendToOwnerOnce(ctx context.Context, key, id string, data []byte, options ...IDOption) ([]byte, error) {
	request := &pb.SendToOwnerOnceRequest{Key: key, Id: id, Data: data, Callers: callersOf(ctx)}
	for _, option := range options {
		option(request)
	}
	ttl := cmp.Or(request.IdTtl.AsDuration(), defaultIDTTL)
	p := policy{what: "SendToOwnerOnce", atMostOnce: true, hasCallID: true}
	p.retryUntil = time.Now().Add(time.Duration(idRetryShare * float64(ttl)))
	response, err := call(ctx, c, p, api.SendToOwnerOnce, request)
	return response.GetData(), err
}

// isNodeFailure reports whether the called node has stopped or not responded, so the client should retry. An unknown
// outcome that the node itself reports does not count, since the node has already retried the call.
func (e *Error) isNodeFailure() bool {
	return e.Code == ErrStopped || (e.Code == ErrOutcomeUnknown && !e.isFromNode)
}

// isRecordedRejection reports whether the node stores this error as the result of a call with an id. Such an error
// proves that no earlier attempt of the call has taken effect. A rejection with a "hedgerow." code, such as for an
// unknown method, is not stored and proves nothing: a process that has the method may have run an earlier attempt.
func (e *Error) isRecordedRejection() bool {
	return e.Code == ErrRejected && !strings.HasPrefix(e.Rejection.Code, "hedgerow.")
}

// expiringIDError returns the error for a call that may have taken effect, and whose id could expire before a retry
// ends.
func expiringIDError(ctx context.Context, what string, last *Error) *Error {
	const fix = "check the effect, and raise IDTTL"
	return newError(ErrOutcomeUnknown, ctx.Err(), "%s: an attempt may have taken effect (%s), and its id may expire before a retry: %s", what, last.Message, fix)
}

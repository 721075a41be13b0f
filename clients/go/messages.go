package hedgerow

import (
	"cmp"
	"context"
	"iter"

	pb "hedgerow/hedgerowv1"
)

// Reply is one member's response to a broadcast, or one of its replies in [Client.StreamBroadcast].
type Reply struct {
	// Address of the member.
	Node string
	Data []byte
	// Not nil if the member has failed, as with [ErrHandlerFailed]. After [ErrOutcomeUnknown] or [ErrTimeout] it may have
	// handled the message.
	Err error
}

// BroadcastOption chooses the members that get a broadcast.
type BroadcastOption func(*pb.BroadcastRequest)

// SkipSelf leaves out the node that the client calls.
func SkipSelf() BroadcastOption { return func(r *pb.BroadcastRequest) { r.SkipSelf = true } }

// OnlySendTo sends only to the members with these addresses. Without addresses, no member gets the message.
func OnlySendTo(addresses ...string) BroadcastOption {
	return func(r *pb.BroadcastRequest) { r.OnlySendTo = append([]string{}, addresses...) }
}

// Send sends a message to the leader's handler, at most once, and returns the reply. If the handler refuses the message,
// the error is [ErrRejected].
func (c *Client) Send(ctx context.Context, data []byte) ([]byte, error) {
	response, err := call(ctx, c, policy{what: "Send", atMostOnce: true}, api.Send, &pb.SendRequest{Data: data})
	return response.GetData(), err
}

// SendToOwner sends a message to the handler of a key's owner, at most once, and returns the reply. The nodes need
// --shards. In a [Handler], pass its context on: the node then finds a cycle of keys that wait for each other, and
// fails it with [ErrConflict] after 9/10 of the timeout. If the handler refuses the message, the error is [ErrRejected].
// [Client.SendToOwnerOnce] is safe to retry.
func (c *Client) SendToOwner(ctx context.Context, key string, data []byte) ([]byte, error) {
	request := &pb.SendToOwnerRequest{Key: key, Data: data, Callers: callersOf(ctx)}
	response, err := call(ctx, c, policy{what: "SendToOwner", atMostOnce: true}, api.SendToOwner, request)
	return response.GetData(), err
}

// Broadcast sends a message to the handlers of all members, at most once, and returns one reply per member.
// A member that stops before the message reaches it has no reply.
func (c *Client) Broadcast(ctx context.Context, data []byte, options ...BroadcastOption) (replies []Reply, err error) {
	err = c.broadcast(ctx, "Broadcast", broadcastRequest(data, options), func(reply Reply) { replies = append(replies, reply) })
	return replies, err
}

// BroadcastStream works like [Client.Broadcast], and yields each reply as it arrives. Each iteration sends the message, and
// leaving the loop ends the call. A failure of the call is the last pair, and after a reply it is [ErrOutcomeUnknown].
func (c *Client) BroadcastStream(ctx context.Context, data []byte, options ...BroadcastOption) iter.Seq2[Reply, error] {
	return func(yield func(Reply, error) bool) {
		// The call does not wait for the loop's body, which would use up its timeout.
		var queue replyQueue
		var calls gate
		ctx, cancel := context.WithCancel(ctx)
		defer func() { cancel(); <-calls.close() }()
		calls.spawn(func() { queue.end(c.broadcast(ctx, "BroadcastStream", broadcastRequest(data, options), queue.add)) })
		untilEOF(queue.take)(yield)
	}
}

// broadcastRequest returns nil if the options choose no member. In a request an empty list would mean all members.
func broadcastRequest(data []byte, options []BroadcastOption) *pb.BroadcastRequest {
	request := &pb.BroadcastRequest{Data: data}
	for _, option := range options {
		option(request)
	}
	if request.OnlySendTo != nil && len(request.OnlySendTo) == 0 {
		return nil
	}
	return request
}

// broadcast does nothing without a request.
func (c *Client) broadcast(ctx context.Context, what string, request *pb.BroadcastRequest, onReply func(Reply)) error {
	if request == nil {
		return nil
	}
	_, err := callEndpoints(ctx, c, policy{what: what, atMostOnce: true}, func(ctx context.Context, e *endpoint) (replies int, err error) {
		stream, err := e.api.Broadcast(ctx, request)
		if err != nil {
			return 0, err
		}
		defer stream.Close()
		for ; stream.Receive(); replies++ {
			onReply(broadcastReply(stream.Msg()))
		}
		if err := stream.Err(); err != nil && replies > 0 {
			// Some members have the message, so the call must not be repeated after any error.
			return replies, newError(ErrOutcomeUnknown, nil, "%s: interrupted after %d replies: %v", what, replies, err)
		}
		return replies, stream.Err()
	})
	return err
}

func broadcastReply(response *pb.BroadcastResponse) Reply {
	reply := Reply{Node: response.Node, Data: response.GetData()}
	if failed, ok := response.Outcome.(*pb.BroadcastResponse_Error); ok {
		reply.Err = newError(cmp.Or(Code(response.GetErrorCode()), ErrOutcomeUnknown), nil, "%s", failed.Error)
	}
	return reply
}

// Members returns the members that the called node knows, sorted by address.
func (c *Client) Members(ctx context.Context) ([]*MemberStatus, error) {
	response, err := call(ctx, c, policy{what: "Members"}, api.Status, &pb.StatusRequest{})
	return response.GetMembers(), err
}

package hedgerow

import (
	"context"

	pb "hedgerow/hedgerowv1"
)

// Reply is one member's response to a broadcast.
type Reply struct {
	// Address of the member.
	Node string
	Data []byte
	// Not nil if the member has failed. It may have handled the message.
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
func (c *Client) SendToOwner(ctx context.Context, key string, data []byte) ([]byte, error) {
	request := &pb.SendToOwnerRequest{Key: key, Data: data, Callers: callersOf(ctx)}
	response, err := call(ctx, c, policy{what: "SendToOwner", atMostOnce: true}, api.SendToOwner, request)
	return response.GetData(), err
}

// Broadcast sends a message to the handlers of all members, at most once, and returns one reply per member.
// A member that stops before the message reaches it has no reply.
func (c *Client) Broadcast(ctx context.Context, data []byte, options ...BroadcastOption) ([]Reply, error) {
	request := &pb.BroadcastRequest{Data: data}
	for _, option := range options {
		option(request)
	}
	if request.OnlySendTo != nil && len(request.OnlySendTo) == 0 {
		return nil, nil // in a request it would mean all members
	}
	return call(ctx, c, policy{what: "Broadcast", atMostOnce: true}, collectReplies, request)
}

func collectReplies(node api, ctx context.Context, request *pb.BroadcastRequest) ([]Reply, error) {
	stream, err := node.Broadcast(ctx, request)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	var replies []Reply
	for stream.Receive() {
		response := stream.Msg()
		reply := Reply{Node: response.Node, Data: response.GetData()}
		if failed, ok := response.Outcome.(*pb.BroadcastResponse_Error); ok {
			reply.Err = newError(ErrOutcomeUnknown, nil, "%s", failed.Error)
		}
		replies = append(replies, reply)
	}
	if err := stream.Err(); err != nil && len(replies) > 0 {
		// Some members have the message, so the call must not be repeated after any error.
		return replies, newError(ErrOutcomeUnknown, nil, "Broadcast: interrupted after %d replies: %v", len(replies), err)
	}
	return replies, stream.Err()
}

// Members returns the members that the called node knows, sorted by address.
func (c *Client) Members(ctx context.Context) ([]*MemberStatus, error) {
	response, err := call(ctx, c, policy{what: "Members"}, api.Status, &pb.StatusRequest{})
	return response.GetMembers(), err
}

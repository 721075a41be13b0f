package hedgerow

import "context"

// Handler handles one message, and returns the reply, which it must not change afterwards. After an error the sender gets
// [ErrHandlerFailed] with the error's text, and the client logs a warning. To refuse a message, return [Reject].
//
// The context has the sender's deadline. It also ends when the sender stops waiting, when [Message.Held] is lost, and when
// the node closes.
type Handler func(context.Context, Message) ([]byte, error)

// Message is the argument of a [Handler]. A test can construct one with only the fields that its handler reads.
type Message struct {
	Data []byte
	// For OnKey: the key.
	Key string
	// For OnKey: the ownership of the key. For OnSend: the leadership. Pass it to [Fence].
	Held Held
	// The node whose handler is called.
	Node *AttachedNode
	// Id of the message. All its attempts, and all receivers of a broadcast, have the same id.
	ID string
	// Number of the attempt, from 1. If it is greater, a handler may have seen the message before.
	Attempt int
	// Address of the sending node.
	From string
	// W3C trace context. Empty if the message is not traced.
	Traceparent, Tracestate string
}

type callersKey struct{}

// callersOf returns Delivery.Callers of the handler that ctx derives from, or nil.
func callersOf(ctx context.Context) *string {
	callers, _ := ctx.Value(callersKey{}).(*string)
	return callers
}

package hedgerow

import (
	"cmp"
	"context"
	"iter"

	pb "hedgerow/hedgerowv1"
)

// StreamHandler handles one stream, which ends when the handler returns. The sender first gets all replies. After an error
// it then gets [ErrHandlerFailed] with the error's text, and the client logs a warning.
//
// The context has no deadline. It ends when the stream is canceled or breaks, when [IncomingStream.Held] is lost, and when
// the node closes. Recv and Send then fail.
type StreamHandler func(context.Context, *IncomingStream) error

// IncomingStream is the handler's side of a stream. It is safe for concurrent use, and full duplex.
type IncomingStream struct {
	// The "id" of the metadata. All receivers of a stream have the same.
	ID string
	// The data of the sender's [Metadata].
	Metadata map[string]string
	// Address of the sending node.
	From string
	// For OnStream: the leadership. Pass it to [Fence].
	Held Held
	// The node whose handler is called.
	Node *AttachedNode
	// W3C trace context. Empty if the stream is not traced.
	Traceparent, Tracestate string

	side *streamSide
}

// Recv waits for the next message. It returns [io.EOF] only after the last message of a sender that has closed its side.
// A message stays valid, but holds the memory of up to 1 MiB of its neighbours.
func (s *IncomingStream) Recv() ([]byte, error) {
	message, err := s.side.receive()
	return message.Data, err
}

// Messages yields the results of [IncomingStream.Recv] until the normal end. An error is the last pair.
func (s *IncomingStream) Messages() iter.Seq2[[]byte, error] { return untilEOF(s.Recv) }

// Send copies a reply into the stream's buffer, and waits while that is full. A reply above the node's --max-message, by
// default 4 MiB, fails with [ErrTooLarge], and the stream continues.
func (s *IncomingStream) Send(reply []byte) error { return s.side.send(reply) }

func isStream(delivery *pb.Delivery) bool {
	return delivery.Stream != nil
}

// handleStream calls the handler of a stream, and writes its remaining replies.
func (d *dispatcher) handleStream(ctx context.Context, h handling, message Message) *pb.DeliveryResult {
	delivery, metadata := h.delivery, h.delivery.Stream.GetMetadata()
	side := newStreamSide(ctx, d.process.Client, handlerName(delivery))
	side.id, side.maxMessageBytes, side.isHandler = delivery.Stream.GetId(), int(d.attachment.settings.MaxMessageBytes), true
	side.batchBytes.Store(delivery.Stream.GetBatchBytes())
	var calls gate
	calls.spawn(side.carry)
	defer func() {
		side.abort(newError(ErrCanceled, context.Canceled, "%s: the handler has returned", side.what))
		<-calls.close()
	}()

	stream := &IncomingStream{
		ID: cmp.Or(metadata["id"], message.ID), Metadata: metadata, From: message.From, Held: message.Held, Node: message.Node,
		Traceparent: message.Traceparent, Tracestate: message.Tracestate, side: side,
	}
	ctx = claimContext{side.ctx, side.cancel, parentContext{ctx}}
	err := usableError(d.callUserCode(delivery, func() error { return h.streamHandler(ctx, stream) }))
	if err != nil && !isInterruption(ctx, err) {
		d.logFailure(delivery, err)
	}
	if unwritten := side.flush(); err == nil {
		err = unwritten
	}
	return handlerResult(delivery, nil, nil, err)
}

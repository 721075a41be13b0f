package hedgerow

import (
	"context"
	"io"
	"iter"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

// StreamOption is [Metadata], or for [Client.StreamBroadcast] also a [BroadcastOption].
type StreamOption interface{ applyToStream(*streamOptions) }

type streamOptions struct {
	metadata map[string]string
	members  []BroadcastOption
}

type metadataOption map[string]string

// Metadata gives a stream's handlers this data, at most 16 KiB. The node adds an "id" if there is none.
func Metadata(metadata map[string]string) StreamOption { return metadataOption(metadata) }

func (m metadataOption) applyToStream(o *streamOptions) { o.metadata = m }

func (b BroadcastOption) applyToStream(o *streamOptions) { o.members = append(o.members, b) }

func streamOptionsOf(options []StreamOption) (all streamOptions) {
	for _, option := range options {
		option.applyToStream(&all)
	}
	return all
}

// Stream is the sender's side of a stream. R is the type of its replies: []byte from the leader, and [Reply] from all
// members. It is safe for concurrent use, and full duplex.
//
// A sender may also send all messages before it reads, as long as the replies have at most 16 MiB. Beyond that a Send that
// waits fails the stream with [ErrTooLarge]: after 2 seconds, or after 30 seconds without a Recv if there was one before.
//
// A stream has no timeout but that of its context. If it breaks, as when a node or the handler's process dies, the error is
// [ErrOutcomeUnknown], or [ErrNotLeader] if the leader has changed. After both, messages may have taken effect.
type Stream[R any] struct {
	side    *streamSide
	replyOf func(Reply) R
}

// StreamToLeader opens a stream to the leader's handler, such as [AttachConfig.OnStream]. The stream lasts until the
// handler has returned, ctx ends, or [Stream.Close].
func (c *Client) StreamToLeader(ctx context.Context, options ...StreamOption) (*Stream[[]byte], error) {
	if failure := c.failPureStep(); failure != nil {
		return nil, failure
	}
	all := streamOptionsOf(options)
	if len(all.members) > 0 {
		return nil, usageError("StreamToLeader: SkipSelf and OnlySendTo choose among all members: remove them, or call StreamBroadcast")
	}
	request := &pb.OpenStreamRequest{Metadata: all.metadata, AcceptTimeout: durationpb.New(c.timeout)}
	side, err := c.openStream(ctx, "StreamToLeader", request)
	if err != nil {
		return nil, err
	}
	return &Stream[[]byte]{side, func(reply Reply) []byte { return reply.Data }}, nil
}

// StreamBroadcast works like [Client.StreamToLeader], and sends each message to the handlers of all members, such as
// [AttachConfig.OnStreamBroadcast]. If a member fails, its last reply has [Reply.Err], and the others continue.
func (c *Client) StreamBroadcast(ctx context.Context, options ...StreamOption) (*Stream[Reply], error) {
	if failure := c.failPureStep(); failure != nil {
		return nil, failure
	}
	const what = "StreamBroadcast"
	all, stream := streamOptionsOf(options), &Stream[Reply]{replyOf: func(reply Reply) Reply { return reply }}
	chosen := broadcastRequest(nil, all.members)
	if chosen == nil {
		stream.side = newStreamSide(ctx, c, what)
		stream.side.end(io.EOF)
		return stream, nil
	}
	members := &pb.StreamMembers{SkipSelf: chosen.SkipSelf, OnlySendTo: chosen.OnlySendTo}
	var err error
	if stream.side, err = c.openStream(ctx, what, &pb.OpenStreamRequest{Metadata: all.metadata, Members: members}); err != nil {
		return nil, err
	}
	return stream, nil
}

// openStream returns a side that runs. It counts as a call in progress until the node has freed the stream.
func (c *Client) openStream(ctx context.Context, what string, request *pb.OpenStreamRequest) (*streamSide, error) {
	opened, err := call(ctx, c, policy{what: what, timeout: c.timeout}, api.OpenStream, request)
	if err != nil {
		return nil, err
	}
	if !c.calls.enter() {
		return nil, closedError() // no handler has started, and the node's stream expires
	}
	side := newStreamSide(ctx, c, what)
	side.id, side.maxMessageBytes = opened.Stream, int(opened.MaxMessageBytes)
	side.batchBytes.Store(opened.BatchBytes)
	go func() {
		defer c.calls.leave()
		cancel := func() { side.cancel(closedError()) }
		stopFollowingJobs, stopFollowingWaits := context.AfterFunc(c.jobsEnded, cancel), context.AfterFunc(c.programWaits.current(), cancel)
		side.carry()
		stopFollowingJobs()
		stopFollowingWaits()
		p, request := policy{what: what, allowedInClose: true}, &pb.CloseStreamRequest{Stream: side.id}
		_, _ = call(context.WithoutCancel(ctx), c, p, api.CloseStream, request) // after a failure the stream expires
	}()
	return side, nil
}

// Send copies a message into the stream's buffer, and waits while that is full. Messages leave at once, in order.
//
// A message above the nodes' --max-message, by default 4 MiB, fails with [ErrTooLarge], and the stream continues. Once the
// handler takes no more messages, Send returns the stream's failure, or [io.EOF]: then [Stream.Recv] has the result.
func (s *Stream[R]) Send(message []byte) error { return s.side.send(message) }

// CloseSend tells the handler that no message follows. It does not wait: only [io.EOF] from [Stream.Recv] confirms that the
// handler has finished. It returns the stream's failure if that is known already.
func (s *Stream[R]) CloseSend() error { return s.side.closeSend() }

// Recv waits for the next reply. After the last one it returns [io.EOF] if the handler has ended normally, and otherwise the
// stream's failure, such as [ErrHandlerFailed]. A reply stays valid, but holds the memory of up to 1 MiB of its neighbours.
func (s *Stream[R]) Recv() (R, error) {
	reply, err := s.side.receive()
	return s.replyOf(reply), err
}

// Replies yields the results of [Stream.Recv] until the normal end. An error is the last pair. Leaving the loop does not
// close the stream.
func (s *Stream[R]) Replies() iter.Seq2[R, error] { return untilEOF(s.Recv) }

// Close cancels the stream unless it has ended, and drops unsent messages and unread replies. It is idempotent, and always
// returns nil.
func (s *Stream[R]) Close() error {
	s.side.abort(newError(ErrCanceled, context.Canceled, "%s: the stream is closed", s.side.what))
	return nil
}

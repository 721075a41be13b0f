package hedgerow

import (
	"context"
	"errors"
	"io"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Time for which a node holds WriteStream and ReadStream. A side that cannot read calls as often, to keep its stream.
	streamPollTime = 2 * time.Second
	// A sender stops reading at this many bytes of unread replies. So it can send much before it reads any.
	maxUnreadReplies = 16 << 20
	// A handler stops reading at this many bytes of unread messages.
	maxUnreadMessages = 1 << 20
	// Bytes that count for each unread part besides its batch.
	streamPartBytes = 64
	// A send that waits behind unread replies fails after this time without a taken reply: the first if the program has
	// never taken one, and the second for a reader that may only be slow.
	firstReplyStallTime = 2 * time.Second
	replyStallTime      = 30 * time.Second
)

// streamSide is the sender's or the handler's side of a stream. One goroutine carries its messages with WriteStream, and
// another the other side's with ReadStream. streamcalls.go has both.
type streamSide struct {
	client *Client
	// Names the stream in errors.
	what            string
	id              string
	maxMessageBytes int
	isHandler       bool
	// The node's latest advice for the size of a batch. Zero: none.
	batchBytes atomic.Uint32
	// The context of the user or the delivery.
	parent context.Context
	// Ends with parent, and with the result.
	ctx    context.Context
	cancel context.CancelCauseFunc

	mu sync.Mutex
	// Fires when a waiting goroutine may continue.
	changed broadcaster
	// nil until the stream is over. Then it is the failure, or io.EOF after a normal end.
	result error

	// The messages for the next write.
	unsent    batchBuilder
	isWriting bool
	// Whether the program sends no more, and whether the other side takes no more.
	isSendClosed, isRefused bool

	unread      []streamPart
	unreadBytes int
	// Number of messages that the program has taken.
	taken uint64
	// For a handler: whether the sender has closed its side.
	hasAllMessages bool
}

// streamPart has the unread messages of a StreamPart. It is never empty.
type streamPart struct {
	node   string
	values []byte
	// Those of the unread messages.
	offsets []int32
	// The member's failure after these messages, or nil.
	failure error
	// Its share of unreadBytes.
	bytes int
}

func (p *streamPart) hasMessages() bool { return len(p.offsets) > 1 }

func newStreamSide(ctx context.Context, c *Client, what string) *streamSide {
	s := &streamSide{client: c, what: what, parent: ctx}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	return s
}

func (s *streamSide) send(message []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var stall replyStall
	for {
		switch err := s.resultLocked(); {
		case s.isSendClosed && (err == nil || err == io.EOF):
			return usageError("%s: the sending side is closed: call Send only before CloseSend, or before the handler returns", s.what)
		case err != nil:
			return err
		case len(message) > s.maxMessageBytes:
			const fix = "or raise the nodes' --max-message"
			return newError(ErrTooLarge, nil, "a message has %d bytes: send at most %d, %s", len(message), s.maxMessageBytes, fix)
		case s.isRefused && s.isFullLocked():
			return io.EOF // the result is behind the unread replies
		case !s.isRefused && s.fitsLocked(message):
			if s.unsent.isEmpty() && !s.isWriting {
				s.changed.fire()
			}
			s.unsent.add(message)
			return nil
		}
		s.awaitSpaceLocked(&stall)
	}
}

func (s *streamSide) fitsLocked(message []byte) bool {
	advised, bytes := int(s.batchBytes.Load()), len(s.unsent.values)+len(s.unsent.offsets)+len(message)
	return s.unsent.fits(message) && (advised == 0 || bytes <= advised || s.unsent.isEmpty())
}

// replyStall follows a send that waits while the buffer of replies is full.
type replyStall struct {
	// Zero while the buffer is not full.
	failsAt time.Time
	// The stream's count of taken messages when failsAt was set.
	taken uint64
}

// awaitSpaceLocked waits for a change. It fails the stream if the handler probably waits for the sender, as the sender does
// for the handler.
func (s *streamSide) awaitSpaceLocked(stall *replyStall) {
	switch {
	case s.isHandler || !s.isFullLocked():
		*stall = replyStall{}
		s.waitLocked(nil)
		return
	case s.taken == 0 && stall.failsAt.IsZero():
		stall.failsAt = time.Now().Add(firstReplyStallTime)
	case s.taken != stall.taken:
		*stall = replyStall{time.Now().Add(replyStallTime), s.taken}
	case !time.Now().Before(stall.failsAt):
		s.endLocked(newError(ErrTooLarge, nil, "over %d MiB of replies are unread: read them while you send", maxUnreadReplies>>20))
		return
	}
	s.waitLocked(time.After(time.Until(stall.failsAt)))
}

func (s *streamSide) closeSend() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isSendClosed = true
	s.changed.fire()
	if err := s.resultLocked(); err != io.EOF {
		return err
	}
	return nil
}

// flush ends a handler's sending, and waits until the node has accepted all replies.
func (s *streamSide) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isSendClosed = true
	for s.resultLocked() == nil && (s.isWriting || !s.unsent.isEmpty()) {
		s.waitLocked(nil)
	}
	return s.result
}

// receive waits for the next message, or for the failure of a member.
func (s *streamSide) receive() (Reply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch err := s.resultLocked(); {
		case len(s.unread) > 0:
			return s.takeLocked(), nil
		case err != nil:
			return Reply{}, err
		case s.hasAllMessages:
			return Reply{}, io.EOF
		}
		s.waitLocked(nil)
	}
}

func (s *streamSide) takeLocked() Reply {
	if s.isFullLocked() {
		s.changed.fire()
	}
	s.taken++
	part := &s.unread[0]
	reply := Reply{Node: part.node}
	if part.hasMessages() {
		reply.Data, part.offsets = itemAt(part.values, part.offsets, 0), part.offsets[1:]
	} else {
		reply.Err, part.failure = part.failure, nil
	}
	if !part.hasMessages() && part.failure == nil {
		s.unreadBytes -= part.bytes
		*part = streamPart{} // the array must not keep the messages
		s.unread = s.unread[1:]
	}
	return reply
}

func (s *streamSide) isFullLocked() bool {
	if s.isHandler {
		return s.unreadBytes >= maxUnreadMessages
	}
	return s.unreadBytes >= maxUnreadReplies
}

// waitLocked releases the lock until something changes, or until the timeout, which may be nil.
func (s *streamSide) waitLocked(timeout <-chan time.Time) {
	changed := s.changed.next()
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-changed:
	case <-timeout:
	case <-s.ctx.Done():
	}
}

// resultLocked returns nil until the stream is over. It notices the end of the context, which drops the unread messages.
func (s *streamSide) resultLocked() error {
	switch {
	case s.ctx.Err() == nil:
	case s.result == nil:
		s.abortLocked(s.interruptedError(s.ctx))
	case len(s.unread) > 0 && s.parent.Err() != nil:
		s.abortLocked(s.interruptedError(s.parent))
	}
	return s.result
}

func (s *streamSide) interruptedError(ctx context.Context) *Error {
	if !s.isHandler && errors.Is(context.Cause(ctx), ErrClaimLost) {
		return interruptedByLossError(ctx, s.what)
	}
	return contextError(ctx, s.what, nil)
}

// end sets the result, unless the stream has one. The unread messages come before it.
func (s *streamSide) end(result error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endLocked(result)
}

func (s *streamSide) endLocked(result error) {
	if s.resultLocked() == nil {
		s.result = result
		s.cancel(result)
	}
}

// abort ends the stream, and drops its unread messages.
func (s *streamSide) abort(reason *Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.resultLocked() // an earlier end of the context is the better reason
	s.abortLocked(reason)
}

// abortLocked keeps an earlier failure. It replaces a normal end behind unread messages, which would look complete.
func (s *streamSide) abortLocked(reason *Error) {
	if s.result == nil || (s.result == io.EOF && len(s.unread) > 0) {
		s.result = reason
	}
	s.unread, s.unreadBytes, s.unsent = nil, 0, batchBuilder{}
	s.cancel(reason)
}

// partOf converts a received part.
func partOf(wire *pb.StreamPart) (streamPart, *Error) {
	offsets, failure := decodeOffsets(wire.Messages)
	part := streamPart{node: wire.Node, values: wire.Messages.GetValues(), offsets: offsets}
	part.bytes = len(part.values) + len(wire.Messages.GetOffsets()) + streamPartBytes
	if wire.Failure != nil {
		part.failure = streamFailureError(wire.Failure)
	}
	return part, failure
}

// untilEOF yields the results of receive. An error other than io.EOF is the last pair.
func untilEOF[T any](receive func() (T, error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for {
			value, err := receive()
			if err == io.EOF || !yield(value, err) || err != nil {
				return
			}
		}
	}
}

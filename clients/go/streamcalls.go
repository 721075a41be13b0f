package hedgerow

// The calls that carry one side of a stream.

import (
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// carry makes the side's calls, and returns when the stream is over and no call is in flight.
func (s *streamSide) carry() {
	// The calls do not get the stream's deadline: its end would look like the timeout of a node.
	ctx, cancel := context.WithCancel(context.WithoutCancel(s.ctx))
	var loops gate
	loops.spawn(func() { s.keepWriting(ctx) })
	loops.spawn(func() { s.keepReading(ctx) })
	<-s.ctx.Done()
	cancel()
	<-loops.close()
}

// pollPolicy has a timeout that is shorter by the time that AwaitStreams has spent.
func (s *streamSide) pollPolicy(spent time.Duration) policy {
	timeout := max(s.client.timeout-spent, min(s.client.timeout, minReadTimeout)) + streamPollTime
	return policy{what: s.what, timeout: timeout, longPoll: streamPollTime, allowedInClose: true}
}

func (s *streamSide) keepWriting(ctx context.Context) {
	var batch batchBuilder
	for sequence := uint64(1); ; sequence++ {
		isLast, ok := s.takeUnsent(&batch)
		if !ok {
			return
		}
		request := &pb.WriteStreamRequest{Stream: s.id, Sequence: sequence, Messages: batch.wire(), End: isLast, Offers: proto.Bool(true)}
		if !s.write(ctx, request) || isLast {
			return
		}
	}
}

// takeUnsent waits until there is something to write, and exchanges batch for it. ok is false if the stream is over.
func (s *streamSide) takeUnsent(batch *batchBuilder) (isLast, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isWriting = false
	if s.isSendClosed {
		s.changed.fire() // for flush
	}
	for s.resultLocked() == nil {
		if isLast = s.isSendClosed && !s.isHandler; isLast || !s.unsent.isEmpty() {
			batch.reset()
			*batch, s.unsent, s.isWriting = s.unsent, *batch, true
			s.changed.fire()
			return isLast, true
		}
		s.waitLocked(nil)
	}
	return false, false
}

// write repeats a request until the node accepts it. It returns false if no further request may follow.
func (s *streamSide) write(ctx context.Context, request *pb.WriteStreamRequest) bool {
	firstBytes := firstMessageBytes(request.Messages)
	if request.Sequence == 1 && firstBytes >= minOfferedBytes && !s.offer(ctx, firstBytes) {
		return false
	}
	for {
		response, err := call(ctx, s.client, s.pollPolicy(0), api.WriteStream, request)
		switch {
		case err != nil:
			s.end(s.brokenError(asError(err)))
			return false
		case response.Closed:
			s.refuse()
			return false
		case response.Accepted:
			s.batchBytes.Store(response.BatchBytes)
			return true
		case response.Full && !s.offer(ctx, firstBytes):
			return false
		}
	}
}

// minOfferedBytes is the size from which a side offers its first message before it sends it.
const minOfferedBytes = 1 << 20

// firstMessageBytes returns 0 for an empty batch.
func firstMessageBytes(batch *pb.ByteBatch) uint32 {
	if offsets := batch.GetOffsets(); len(offsets) > offsetBytes {
		return binary.LittleEndian.Uint32(offsets[offsetBytes:])
	}
	return 0
}

// offer waits until the node can take a batch whose first message has this size. It returns false if the stream is over.
func (s *streamSide) offer(ctx context.Context, bytes uint32) bool {
	request := &pb.ReadStreamRequest{Stream: s.id, OfferedBytes: proto.Uint32(max(1, bytes))}
	for {
		if response := s.read(ctx, request, 0); !response.GetFull() {
			return response != nil
		}
	}
}

// read returns nil if the call has failed for good, and then ends the stream.
func (s *streamSide) read(ctx context.Context, request *pb.ReadStreamRequest, spent time.Duration) *pb.ReadStreamResponse {
	response, err := call(ctx, s.client, s.pollPolicy(spent), api.ReadStream, request)
	if err != nil {
		s.end(s.brokenError(asError(err)))
		return nil
	}
	return response
}

// refuse notes that the other side takes no more messages. A sender then reads the reason.
func (s *streamSide) refuse() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isRefused = true
	s.changed.fire()
	if s.isHandler {
		s.endLocked(newError(ErrCanceled, context.Canceled, "%s: the sender takes no more replies", s.what))
	}
}

func (s *streamSide) keepReading(ctx context.Context) {
	idle := &s.client.idleStreams
	defer idle.leave(s.id)
	var waited idleOutcome
	for sequence := uint64(1); s.awaitNextRead(ctx); sequence++ {
		response := s.read(ctx, &pb.ReadStreamRequest{Stream: s.id, Sequence: sequence}, waited.spent)
		if response == nil || !s.accept(response) {
			return
		}
		if response.Idle {
			if waited = idle.wait(ctx, s); waited.failure != nil {
				s.end(s.brokenError(waited.failure))
				return
			}
			continue
		}
		waited = idleOutcome{}
		idle.leave(s.id)
		if response.WantsReceipt && s.isFull() {
			s.read(ctx, &pb.ReadStreamRequest{Stream: s.id, Received: proto.Uint64(sequence)}, 0)
		}
	}
}

func (s *streamSide) isFull() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isFullLocked()
}

// awaitNextRead waits while the buffer is full, and keeps a sender's stream alive. It returns false if the stream is over.
func (s *streamSide) awaitNextRead(ctx context.Context) bool {
	for {
		if isFull, ok := s.awaitCapacity(); !ok || !isFull {
			return ok
		}
		s.read(ctx, &pb.ReadStreamRequest{Stream: s.id}, 0)
	}
}

// awaitCapacity waits while the buffer is full: a sender for at most streamPollTime. ok is false if the stream is over.
func (s *streamSide) awaitCapacity() (isFull, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for due := time.Now().Add(streamPollTime); s.resultLocked() == nil; {
		switch {
		case !s.isFullLocked():
			return false, true
		case s.isHandler:
			s.waitLocked(nil)
		case time.Now().Before(due):
			s.waitLocked(time.After(time.Until(due)))
		default:
			return true, true
		}
	}
	return false, false
}

// accept buffers the messages of a response. It returns false if no response follows.
func (s *streamSide) accept(response *pb.ReadStreamResponse) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.resultLocked() != nil {
		return false
	}
	s.changed.fire()
	for _, wire := range response.Parts {
		part, failure := partOf(wire)
		if failure != nil {
			s.endLocked(s.brokenError(failure))
			return false
		}
		if part.hasMessages() || part.failure != nil {
			s.unread, s.unreadBytes = append(s.unread, part), s.unreadBytes+part.bytes
		}
	}
	switch {
	case response.Failure != nil:
		s.endLocked(streamFailureError(response.Failure))
	case !response.End:
		return true
	case s.isHandler:
		s.hasAllMessages = true
	default:
		s.endLocked(io.EOF)
	}
	return false
}

// brokenError is the result of a stream whose call has failed for good.
func (s *streamSide) brokenError(failure *Error) *Error {
	switch failure.Code {
	case ErrNotSupported, ErrUnauthenticated, ErrForbidden, ErrTooLarge, ErrInvalidArgument:
		return failure
	}
	// failure is not wrapped: errors.Is must not find a code that implies that the stream had no effect.
	return newError(ErrOutcomeUnknown, nil, "%s: the stream was cut (%s): check which messages took effect", s.what, failure.Message)
}

func streamFailureError(failure *pb.StreamFailure) *Error {
	return newError(cmp.Or(Code(failure.Code), ErrOutcomeUnknown), nil, "%s", failure.Message)
}

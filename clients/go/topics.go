package hedgerow

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// Maximum bytes of a topic's name, and of a message's data. These are the node's limits.
const (
	maxTopicBytes   = 1024
	maxMessageBytes = 256 << 10
)

// errSubscriptionClosed is the cause with which [Subscription.Close] ends the subscription's context.
var errSubscriptionClosed = errors.New("the subscription is closed")

// TopicMessage is a message of a topic, or a gap.
type TopicMessage struct {
	// Whether messages may be missing at this point. Load the state that they describe again. A gap has no Data.
	Gap bool
	// Do not change it: the client's subscribers of a topic share these bytes.
	Data []byte
}

// Publish sends a message to the current subscribers of a topic, at any node. It returns when its node has the message,
// and waits for no subscriber. Nothing is stored. Subscribers get the messages of one client in the order of its calls.
// Concurrent calls share requests.
//
// It fails with [ErrInvalidArgument] for an empty topic, with [ErrTooLarge] for a topic above 1,024 bytes or data above
// 256 KiB, and with [ErrOverloaded] if too many calls wait.
// It is never sent twice: after [ErrOutcomeUnknown], [ErrTimeout], [ErrCanceled] or [ErrStopped],
// subscribers may have got it.
func (c *Client) Publish(ctx context.Context, topic string, data []byte) error {
	if failure := c.failPureStep(); failure != nil {
		return failure
	}
	if err := checkTopic(topic); err != nil {
		return err
	}
	if len(data) > maxMessageBytes {
		return newError(ErrTooLarge, nil, "data is %d bytes, the limit is %d: store it, and publish its key", len(data), maxMessageBytes)
	}
	if !c.calls.enter() {
		return closedError()
	}
	defer c.calls.leave()
	// The request may outlast this call, whose caller may then change its bytes.
	return c.publisher.publish(ctx, &pb.TopicMessage{Topic: topic, Data: bytes.Clone(data)})
}

func checkTopic(topic string) error {
	switch {
	case topic == "":
		return usageError(`topic is empty: give a name such as "room/7"`)
	case len(topic) > maxTopicBytes:
		return newError(ErrTooLarge, nil, "topic is %d bytes, the limit is %d: shorten it", len(topic), maxTopicBytes)
	case !utf8.ValidString(topic):
		return usageError("topic is not UTF-8: encode binary data, for example as base64")
	}
	return nil
}

// Subscription has the messages of a topic since [Client.Subscribe] returned.
type Subscription struct {
	client  *Client
	topic   string
	ctx     context.Context
	close   func()
	hasLoop atomic.Bool

	// Only the loop uses the fields below.
	responses resumedStream[pb.SubscribeResponse]
	// The rest of the last response.
	hasGap bool
	data   [][]byte
	// Whether the next response is the first of a new stream.
	isReopened bool
	// The token of the last response, which only a stopping node sends. The next node continues there without a gap.
	resumeToken *string
	// When the last confirmed stream broke off.
	interruptedAt time.Time
	// The error that has ended the subscription, or nil.
	end error
}

// Subscribe returns once a node has confirmed a subscription to a topic. From then on the subscription gets each message,
// or a gap after it, so load the topic's state only now. It outlasts any outage, and lasts until ctx ends or it is closed.
//
// The wait for the confirmation has the client's timeout, and fails like a read. A wrong topic fails as in
// [Client.Publish].
func (c *Client) Subscribe(ctx context.Context, topic string) (*Subscription, error) {
	if failure := c.failPureStep(); failure != nil {
		return nil, failure
	}
	if err := checkTopic(topic); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	ctx, stopWait := c.programWaits.bind(ctx)
	ctx, stop := untilStopped(ctx, c.closed)
	context.AfterFunc(ctx, func() { stop(); stopWait() }) // the program need not call Close after the end of its context
	s := &Subscription{client: c, topic: topic, ctx: ctx, close: func() { cancel(errSubscriptionClosed) }}
	s.responses = resumedStream[pb.SubscribeResponse]{
		client: c, what: "Subscribe", open: s.resume, onOutage: s.logOutage,
		isEstablished: true, hasResponded: true,
	}
	waiting, endWait := context.WithTimeout(ctx, c.timeout)
	defer endWait()
	p := policy{what: "Subscribe", firstAttemptTime: max(c.timeout/2, minAttemptTime)}
	confirmation, err := callEndpoints(waiting, c, p, s.awaitConfirmation)
	if failure, isOwn := err.(*Error); isOwn && failure.Code == ErrTimeout && !failure.isBlock {
		err = newError(ErrTimeout, failure, "Subscribe: not confirmed in time: %s", silentStreamFix)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	c.isTopicOutageLogged.Store(false)
	s.accept(confirmation)
	return s, nil
}

// awaitConfirmation makes one attempt to open the first stream. The stream outlasts the attempt.
func (s *Subscription) awaitConfirmation(attempt context.Context, e *endpoint) (*pb.SubscribeResponse, error) {
	ctx, cancel := context.WithCancel(s.ctx)
	detach := context.AfterFunc(attempt, cancel)
	stream := s.open(ctx, e)
	confirmation, err := stream.next()
	for err == errReopen && ctx.Err() == nil {
		stream.close()
		stream = s.open(ctx, e)
		confirmation, err = stream.next()
	}
	if !detach() || ctx.Err() != nil {
		<-attempt.Done() // it ends with s.ctx
		err = attempt.Err()
	}
	if err != nil {
		cancel()
		stream.close()
		return nil, err
	}
	s.responses.endpoint, s.responses.stream = e, stream
	return confirmation, nil
}

func (s *Subscription) open(ctx context.Context, e *endpoint) responseStream[pb.SubscribeResponse] {
	return e.subscribe(ctx, &pb.SubscribeRequest{Topic: s.topic, Heartbeats: true, Resumable: proto.Bool(true), ResumeToken: s.resumeToken})
}

func (s *Subscription) resume(ctx context.Context, e *endpoint) responseStream[pb.SubscribeResponse] {
	if !s.isReopened {
		s.isReopened, s.interruptedAt = true, time.Now()
	}
	return s.open(ctx, e)
}

// logOutage warns once for all subscriptions, after the client's timeout without a node. A refusal has its own warning.
func (s *Subscription) logOutage(failure *Error) {
	c, isRefusal := s.client, failure.Code == ErrOverloaded
	if s.isReopened && !isRefusal && time.Since(s.interruptedAt) >= c.timeout && !c.isTopicOutageLogged.Swap(true) {
		c.logger.Warn("subscriptions have no node, and miss messages: trying again", "error", failure)
	}
}

func (s *Subscription) accept(response *pb.SubscribeResponse) {
	if s.isReopened {
		s.client.isTopicOutageLogged.Store(false)
	}
	s.hasGap = response.Gap || (s.isReopened && !response.GetResumed())
	s.data, s.resumeToken, s.isReopened = response.Data, response.ResumeToken, false
}

// Messages yields the messages and gaps in order. The client keeps up to 4 MiB of messages that the loop has not taken,
// also before it begins. A slower loop gets a gap, and delays no other.
//
// The loop ends without an error after [Subscription.Close]. Otherwise an error is the last item, also after the end of
// the context. After a break, a later loop continues. A loop beside another fails with [ErrInvalidArgument].
func (s *Subscription) Messages() iter.Seq2[TopicMessage, error] {
	return func(yield func(TopicMessage, error) bool) {
		if s.hasLoop.Swap(true) {
			yield(TopicMessage{}, usageError("Messages: another loop reads this subscription: call Subscribe for each loop"))
			return
		}
		defer s.hasLoop.Store(false)
		for {
			message, err := s.next()
			if err == errSubscriptionClosed || !yield(message, err) || err != nil {
				return
			}
		}
	}
}

func (s *Subscription) next() (TopicMessage, error) {
	for s.end == nil {
		switch {
		case s.ctx.Err() != nil:
			s.finish(contextError(s.ctx, "Subscribe", nil))
		case s.hasGap:
			s.hasGap = false
			return TopicMessage{Gap: true}, nil
		case len(s.data) > 0:
			data := slices.Clip(s.data[0]) // an append must not write into shared memory
			s.data = s.data[1:]
			return TopicMessage{Data: data}, nil
		default:
			s.data = nil // frees the last response during the wait
			if response, err := s.responses.next(s.ctx); err != nil {
				s.finish(err)
			} else {
				s.accept(response)
			}
		}
	}
	return TopicMessage{}, s.end
}

func (s *Subscription) finish(reason error) {
	if s.end = reason; context.Cause(s.ctx) == errSubscriptionClosed {
		s.end = errSubscriptionClosed
	}
	s.close()
	s.responses.closeAttempt()
	s.data = nil
}

// Close ends the subscription and its loop. Any goroutine may call it, also twice. It always returns nil.
func (s *Subscription) Close() error {
	s.close()
	return nil
}

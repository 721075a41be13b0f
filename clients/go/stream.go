package hedgerow

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

// errReopen ends a stream without a failure: its consumer was slow, or its feed was refused. The next stream opens at once.
var errReopen = errors.New("the stream must be opened again")

// responseStream is one attempt of a watch or subscription: a request of its own, or an item of a feed. It ends with the
// context that opened it.
type responseStream[Response any] interface {
	// next waits for a response. Its error is an *Error or errReopen. Other streams may share the response.
	next() (*Response, error)
	// hadHeartbeat reports whether the node has sent a heartbeat that next has not returned.
	hadHeartbeat() bool
	// freshUntil returns the time at which the last response, with this Elapsed, is too old for a mirror.
	freshUntil(elapsed *durationpb.Duration) time.Time
	// avoidFeed keeps later watches out of the stream's feed, if it has one.
	avoidFeed()
	close()
}

// streamMethod is a method of the generated client with a stream of responses, such as api.WatchLog.
type streamMethod[Request, Response any] func(api, context.Context, Request) (*connect.ServerStreamForClient[Response], error)

func (e *endpoint) watchLog(ctx context.Context, request *pb.WatchLogRequest) responseStream[pb.WatchLogResponse] {
	if item := e.feeds.add(ctx, &pb.FeedItem{Request: &pb.FeedItem_Log{Log: request}}); item != nil {
		return itemStream[pb.WatchLogResponse]{item, (*pb.WatchFeedResponse).GetLog}
	}
	return openSingleStream(ctx, e, api.WatchLog, request)
}

func (e *endpoint) watchPrefix(ctx context.Context, request *pb.WatchPrefixRequest) responseStream[pb.WatchPrefixResponse] {
	if item := e.feeds.add(ctx, &pb.FeedItem{Request: &pb.FeedItem_Prefix{Prefix: request}}); item != nil {
		return itemStream[pb.WatchPrefixResponse]{item, (*pb.WatchFeedResponse).GetPrefix}
	}
	return openSingleStream(ctx, e, api.WatchPrefix, request)
}

func (e *endpoint) subscribe(ctx context.Context, request *pb.SubscribeRequest) responseStream[pb.SubscribeResponse] {
	if item := e.feeds.add(ctx, &pb.FeedItem{Request: &pb.FeedItem_Topic{Topic: request}}); item != nil {
		return itemStream[pb.SubscribeResponse]{item, (*pb.WatchFeedResponse).GetTopic}
	}
	return openSingleStream(ctx, e, api.Subscribe, request)
}

// singleStream is a stream with a request of its own.
type singleStream[Response any] struct {
	streamFreshness
	endpoint *endpoint
	ctx      context.Context
	cancel   context.CancelFunc
	// nil if the request has failed, with openError.
	responses *connect.ServerStreamForClient[Response]
	openError error
}

// openSingleStream sends the request. The first call of next returns its failure.
func openSingleStream[Request, Response any](
	ctx context.Context, e *endpoint, method streamMethod[Request, Response], request Request,
) *singleStream[Response] {
	s := &singleStream[Response]{endpoint: e}
	s.ctx, s.cancel = context.WithCancel(ctx)
	s.responses, s.openError = method(e.api, s.ctx, request)
	return s
}

func (s *singleStream[Response]) next() (*Response, error) {
	switch {
	case s.openError != nil:
		return nil, s.endpoint.failure(s.ctx, s.openError)
	case s.responses.Receive():
		return s.responses.Msg(), nil
	case s.responses.Err() != nil:
		return nil, s.endpoint.failure(s.ctx, s.responses.Err())
	}
	return nil, newError(ErrUnavailable, nil, "%s has ended the watch: see `hedgerow doctor`", s.endpoint.url)
}

func (s *singleStream[Response]) hadHeartbeat() bool { return false }

func (s *singleStream[Response]) avoidFeed() {}

func (s *singleStream[Response]) close() {
	s.cancel() // Close would read the rest of the stream
	if s.responses != nil {
		s.responses.Close()
	}
}

// itemStream is a stream that travels in a feed.
type itemStream[Response any] struct {
	*feedItem
	// Returns nil for an event of another kind.
	responseOf func(*pb.WatchFeedResponse) *Response
}

func (s itemStream[Response]) next() (*Response, error) {
	event, err := s.nextEvent()
	if err != nil {
		return nil, err
	}
	if response := s.responseOf(event); response != nil {
		return response, nil
	}
	return nil, s.feed.endpoint.connectionError(errors.New("a response is of another kind than its watch"))
}

package hedgerow_test

import (
	"context"
	"encoding/binary"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// feedNode is a scriptedNode with feeds. It opens each item, and confirms each subscription.
type feedNode struct {
	*scriptedNode

	mu    sync.Mutex
	feeds []*scriptedFeed
	// The token of each request, by method.
	tokens map[string][]string
}

type scriptedFeed struct {
	ctx    context.Context
	writer *io.PipeWriter
	// feedNode.mu guards it.
	items map[uint32]*pb.FeedItem
}

// simulateFeeds runs a test in simulated time, with a client that shares requests.
func simulateFeeds(t *testing.T, config hedgerow.Config, test func(*testing.T, *feedNode, *hedgerow.Client)) {
	t.Helper()
	simulate(t, func(t *testing.T, scripted *scriptedNode) {
		node := &feedNode{scriptedNode: scripted, tokens: map[string][]string{}}
		node.set("WatchFeed", node.watchFeed)
		node.set("ChangeFeed", node.changeFeed)
		config.Addresses, config.Logger = append([]string{scriptedURL}, config.Addresses...), node.config().Logger
		client := must(hedgerow.Connect(config))
		defer client.Close()
		client.ReplaceTransport(node)
		test(t, node, client)
	})
}

type tokenOfContext struct{}

// tokensByContext is the configuration of a client whose calls name their tokens with withTestToken.
var tokensByContext = hedgerow.Config{TokenFunc: func(ctx context.Context) (string, error) {
	return ctx.Value(tokenOfContext{}).(string), nil
}}

func withTestToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenOfContext{}, token)
}

func (n *feedNode) RoundTrip(request *http.Request) (*http.Response, error) {
	method, token := path.Base(request.URL.Path), strings.TrimPrefix(request.Header.Get("Authorization"), "Bearer ")
	n.mu.Lock()
	n.tokens[method] = append(n.tokens[method], token)
	n.mu.Unlock()
	return n.scriptedNode.RoundTrip(request)
}

func frame(message proto.Message) []byte {
	encoded := must(proto.Marshal(message))
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(encoded))), encoded...)
}

func (n *feedNode) watchFeed(ctx context.Context, body []byte) (*http.Response, error) {
	reader, writer := io.Pipe()
	context.AfterFunc(ctx, func() { writer.CloseWithError(context.Cause(ctx)) })
	feed := &scriptedFeed{ctx: ctx, writer: writer, items: map[uint32]*pb.FeedItem{}}
	n.mu.Lock()
	id := strconv.Itoa(len(n.feeds))
	n.feeds = append(n.feeds, feed)
	n.mu.Unlock()
	go func() {
		feed.send(&pb.WatchFeedResponse{Event: &pb.WatchFeedResponse_Feed{Feed: id}})
		n.change(feed, decode(body[envelopeBytes:], &pb.WatchFeedRequest{}).Add, nil)
		for time.Sleep(8 * time.Second); ctx.Err() == nil; time.Sleep(8 * time.Second) {
			feed.send(&pb.WatchFeedResponse{})
		}
	}()
	return responseOf(http.StatusOK, "application/connect+proto", reader), nil
}

func (n *feedNode) changeFeed(ctx context.Context, body []byte) (*http.Response, error) {
	request := decode(body, &pb.ChangeFeedRequest{})
	n.mu.Lock()
	feed := n.feeds[must(strconv.Atoi(request.Feed))]
	n.mu.Unlock()
	n.change(feed, request.Add, request.Remove)
	return reply(nil)(ctx, body)
}

func (n *feedNode) change(feed *scriptedFeed, add []*pb.FeedItem, remove []uint32) {
	var opened, confirmed []uint32
	n.mu.Lock()
	for _, id := range remove {
		delete(feed.items, id)
	}
	for _, item := range add {
		if feed.items[item.Id], opened = item, append(opened, item.Id); item.GetTopic() != nil {
			confirmed = append(confirmed, item.Id)
		}
	}
	n.mu.Unlock()
	feed.send(&pb.WatchFeedResponse{Ids: opened, Event: &pb.WatchFeedResponse_Opened{Opened: &pb.FeedItemsOpened{}}})
	feed.send(&pb.WatchFeedResponse{Ids: confirmed, Event: &pb.WatchFeedResponse_Topic{Topic: &pb.SubscribeResponse{}}})
}

// send fails only if the feed has ended, which the tests see by its context.
func (f *scriptedFeed) send(response *pb.WatchFeedResponse) { f.writer.Write(frame(response)) }

// open returns the number of items in each open feed, once the client is idle.
func (n *feedNode) open() (items []int) {
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, feed := range n.feeds {
		if feed.ctx.Err() == nil {
			items = append(items, len(feed.items))
		}
	}
	return items
}

func (n *feedNode) newest() *scriptedFeed {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.feeds[len(n.feeds)-1]
}

// deliver sends one response with these messages to all subscribers of a topic in the newest feed.
func (n *feedNode) deliver(topic string, messages ...string) {
	feed, delivery := n.newest(), &pb.SubscribeResponse{}
	for _, message := range messages {
		delivery.Data = append(delivery.Data, []byte(message))
	}
	response := &pb.WatchFeedResponse{Event: &pb.WatchFeedResponse_Topic{Topic: delivery}}
	n.mu.Lock()
	for id, item := range feed.items {
		if item.GetTopic().GetTopic() == topic {
			response.Ids = append(response.Ids, id)
		}
	}
	n.mu.Unlock()
	feed.send(response)
	synctest.Wait()
}

package hedgerow_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net/http"
	"path"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// scriptedNode is a transport that plays a node without a socket, so it also works in simulated time. By default it
// grants each lock, the leadership and its only shard, for scriptedLease.
type scriptedNode struct {
	log logRecorder

	mu       sync.Mutex
	scripts  map[string]script
	requests map[string][][]byte
}

// script returns the response to a request's body.
type script func(ctx context.Context, body []byte) (*http.Response, error)

const (
	scriptedURL   = "http://scripted.invalid"
	scriptedLease = 5 * time.Second
)

func newScriptedNode() *scriptedNode {
	lease := durationpb.New(scriptedLease)
	return &scriptedNode{requests: map[string][][]byte{}, scripts: map[string]script{
		"AcquireLock": reply(&pb.AcquireLockResponse{Token: "7", Lease: lease}),
		"Put":         reply(&pb.PutResponse{Timestamp: timestamppb.Now()}),
		"Attach": reply(&pb.AttachResponse{
			Attachment: "a", Lease: lease, Shards: 1, LeaderLock: "leader", ShardLockPrefix: "shard/", MaxMessageBytes: 1 << 20,
		}),
		"RenewAttachment": reply(&pb.RenewAttachmentResponse{
			Held:        &pb.Grants{LeaderToken: "8", ShardTokens: map[uint32]string{0: "9"}},
			LeaderLease: lease, ShardsLease: lease, RenewAfter: durationpb.New(scriptedLease / 8),
		}),
		"WatchAttachment": stream(&pb.WatchAttachmentResponse{}),
	}}
}

func (n *scriptedNode) config() hedgerow.Config {
	return hedgerow.Config{Transport: n, Logger: n.log.config().Logger}
}

func (n *scriptedNode) connect() *hedgerow.Client {
	config := n.config()
	config.Addresses = []string{scriptedURL}
	return must(hedgerow.Connect(config))
}

func (n *scriptedNode) attach(ctx context.Context) *hedgerow.AttachedNode {
	return must(hedgerow.Attach(ctx, scriptedURL, hedgerow.AttachConfig{Config: n.config()}))
}

// set gives a method a script, and returns the previous one. A method without a script has an empty response.
func (n *scriptedNode) set(method string, next script) (previous script) {
	n.mu.Lock()
	defer n.mu.Unlock()
	previous, n.scripts[method] = n.scripts[method], next
	return previous
}

func (n *scriptedNode) seen(method string) [][]byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.requests[method]
}

func (n *scriptedNode) RoundTrip(request *http.Request) (*http.Response, error) {
	defer request.Body.Close()
	method, body := path.Base(request.URL.Path), must(io.ReadAll(request.Body))
	n.mu.Lock()
	n.requests[method] = append(n.requests[method], body)
	respond := n.scripts[method]
	n.mu.Unlock()
	if respond == nil {
		respond = reply(nil)
	}
	return respond(request.Context(), body)
}

func responseOf(status int, contentType string, body io.Reader) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {contentType}}, Body: io.NopCloser(body), ContentLength: -1}
}

func reply(message proto.Message) script {
	encoded := must(proto.Marshal(message))
	return func(context.Context, []byte) (*http.Response, error) {
		return responseOf(http.StatusOK, "application/proto", bytes.NewReader(encoded)), nil
	}
}

func silence(ctx context.Context, _ []byte) (*http.Response, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// stream sends the message at once, and again each second.
func stream(message proto.Message) script {
	encoded := must(proto.Marshal(message))
	framed := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(encoded))), encoded...)
	return func(ctx context.Context, _ []byte) (*http.Response, error) {
		reader, writer := io.Pipe()
		context.AfterFunc(ctx, func() { writer.CloseWithError(context.Cause(ctx)) })
		go func() {
			for errOf(writer.Write(framed)) == nil {
				time.Sleep(time.Second)
			}
		}()
		return responseOf(http.StatusOK, "application/connect+proto", reader), nil
	}
}

package hedgerow

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// resultShortcut sends FinishDeliveries on the caller's goroutine, which saves the transport's switches between goroutines.
// It understands only success. Repeating a result has no effect, so after anything else the caller uses the transport,
// which reports the error.
type resultShortcut struct {
	node *node
	url  *url.URL
	idle chan *resultSocket
}

type resultSocket struct {
	net.Conn
	responses *bufio.Reader
	// Stops the closing at the end of the attachment.
	unfollow func() bool
}

// newResultShortcut returns nil unless the node's address is plain HTTP on loopback.
func newResultShortcut(node *node) *resultShortcut {
	target, err := url.Parse(node.url + pb.HedgerowServiceFinishDeliveriesProcedure)
	if err != nil || target.Scheme != "http" || (target.Hostname() != "localhost" && !net.ParseIP(target.Hostname()).IsLoopback()) {
		return nil
	}
	return &resultShortcut{node: node, url: target, idle: make(chan *resultSocket, maxResultRequests)}
}

// send reports whether the node has the results. ctx is the attachment's, and its end closes the sockets.
func (s *resultShortcut) send(ctx context.Context, timeout time.Duration, request *pb.FinishDeliveriesRequest) bool {
	deadline := time.Now().Add(timeout)
	encoded, err := s.encode(ctx, deadline, request)
	if err != nil {
		return false
	}
	socket, err := s.take(ctx, deadline)
	if err != nil {
		return false
	}
	response, err := socket.exchange(deadline, encoded)
	isSuccess := err == nil && response.StatusCode == http.StatusOK && response.Header.Get("Content-Type") == "application/proto"
	if isSuccess && response.ContentLength == 0 && !response.Close {
		s.idle <- socket // no more sockets than senders exist
	} else {
		socket.unfollow()
		socket.Close()
	}
	return isSuccess
}

func (s *resultShortcut) encode(ctx context.Context, deadline time.Time, request *pb.FinishDeliveriesRequest) ([]byte, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	token, err := s.node.tokenFor(ctx)
	if err != nil {
		return nil, err
	}
	head := fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/proto\r\nConnect-Protocol-Version: 1\r\n",
		s.url.EscapedPath(), s.url.Host)
	if token != "" {
		head = fmt.Appendf(head, "Authorization: Bearer %s\r\n", token)
	}
	head = fmt.Appendf(head, "Hedgerow-Attachment: %s\r\nContent-Length: %d\r\n\r\n", request.Attachment, proto.Size(request))
	return proto.MarshalOptions{}.MarshalAppend(head, request)
}

// take returns an idle socket, or a new one.
func (s *resultShortcut) take(ctx context.Context, deadline time.Time) (*resultSocket, error) {
	select {
	case socket := <-s.idle:
		return socket, nil
	default:
	}
	dialer := net.Dialer{Deadline: deadline}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(s.url.Hostname(), cmp.Or(s.url.Port(), "80")))
	if err != nil {
		return nil, err
	}
	return &resultSocket{conn, bufio.NewReader(conn), context.AfterFunc(ctx, func() { conn.Close() })}, nil
}

// exchange reads no body.
func (s *resultSocket) exchange(deadline time.Time, request []byte) (*http.Response, error) {
	if err := s.SetDeadline(deadline); err != nil {
		return nil, err
	}
	if _, err := s.Write(request); err != nil {
		return nil, err
	}
	return http.ReadResponse(s.responses, nil)
}

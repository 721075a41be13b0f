package hedgerow

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"connectrpc.com/connect"

	pb "hedgerow/hedgerowv1"
)

func TestCutStreamReadsAsBrokenConnection(t *testing.T) {
	const emptyMessage = "\x00\x00\x00\x00\x00"
	for _, sent := range []string{emptyMessage, emptyMessage + "\x00\x00\x00\x00\x09a"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/connect+proto")
			w.Header().Set("Content-Length", "100")
			w.Write([]byte(sent))
		}))
		defer server.Close()
		ctx := context.Background()
		client := connect.NewClient[pb.ErrorDetail, pb.ErrorDetail](server.Client(), server.URL+"/a/b")
		responses, err := client.CallServerStream(ctx, connect.NewRequest(&pb.ErrorDetail{}))
		if err != nil || !responses.Receive() || responses.Receive() {
			t.Fatalf("want exactly one message: %v", err)
		}
		failure := (&endpoint{url: server.URL}).failure(ctx, responses.Err())
		if failure.Code != ErrOutcomeUnknown || !strings.Contains(failure.Message, "broke during a response") {
			t.Errorf("after %q: %v", sent, failure)
		}
	}
}

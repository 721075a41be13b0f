// Streams in simulated time. Such a test also fails if a goroutine outlasts it.

package hedgerow_test

import (
	"context"
	"encoding/binary"
	"io"
	"net/http"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

func byteBatch(items ...string) *pb.ByteBatch {
	batch := &pb.ByteBatch{Offsets: make([]byte, 4)}
	for _, item := range items {
		batch.Values = append(batch.Values, item...)
		batch.Offsets = binary.LittleEndian.AppendUint32(batch.Offsets, uint32(len(batch.Values)))
	}
	return batch
}

// after responds like a node that holds each request for this time.
func after(delay time.Duration, respond script) script {
	return func(ctx context.Context, body []byte) (*http.Response, error) {
		select {
		case <-time.After(delay):
			return respond(ctx, body)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// simulateStream plays a node whose streams accept each message, and have no reply.
func simulateStream(t *testing.T, test func(t *testing.T, node *scriptedNode, client *hedgerow.Client)) {
	t.Helper()
	simulate(t, func(t *testing.T, node *scriptedNode) {
		node.set("OpenStream", reply(&pb.OpenStreamResponse{Stream: "s", MaxMessageBytes: 4 << 20}))
		node.set("WriteStream", reply(&pb.WriteStreamResponse{Accepted: true}))
		node.set("ReadStream", after(2*time.Second, reply(nil)))
		client := node.connect()
		defer client.Close()
		test(t, node, client)
	})
}

func TestIdleStreamCallsEachTwoSecondsUntilTheDeadlineOfItsContext(t *testing.T) {
	simulateStream(t, func(t *testing.T, node *scriptedNode, client *hedgerow.Client) {
		ctx, cancel := context.WithTimeout(t.Context(), 61*time.Second)
		defer cancel()
		stream, began := must(client.StreamToLeader(ctx)), time.Now()
		err := errOf(stream.Recv())
		expectError(t, err, hedgerow.ErrTimeout, "")
		expectError(t, err, context.DeadlineExceeded, "")
		expect(t, time.Since(began), 61*time.Second)
		pass(time.Second)
		expect(t, []int{len(node.seen("ReadStream")), len(node.seen("WriteStream")), len(node.seen("CloseStream"))}, "[31 0 1]")
	})
}

func TestStreamWhoseCallFailsHasAnUnknownOutcomeDespiteALateDeadline(t *testing.T) {
	for want, fault := range map[hedgerow.Code][]script{
		hedgerow.ErrOutcomeUnknown: {
			silence, refuse(hedgerow.ErrNotFound, "gone"), refuse(hedgerow.ErrUnavailable, "down"),
			reply(&pb.ReadStreamResponse{Parts: []*pb.StreamPart{{Messages: &pb.ByteBatch{Values: []byte("a")}}}, End: true}),
		},
		hedgerow.ErrForbidden: {refuse(hedgerow.ErrForbidden, "read-only")},
	} {
		for _, each := range fault {
			simulateStream(t, func(t *testing.T, node *scriptedNode, client *hedgerow.Client) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				node.set("ReadStream", each)
				began := time.Now()
				expectError(t, errOf(must(client.StreamToLeader(ctx)).Recv()), want, "")
				expect(t, time.Since(began) <= 12*time.Second, true)
			})
		}
	}
}

func TestCloseBeforeTheLastReplyIsNoNormalEnd(t *testing.T) {
	simulateStream(t, func(t *testing.T, node *scriptedNode, client *hedgerow.Client) {
		node.set("ReadStream", reply(&pb.ReadStreamResponse{Parts: []*pb.StreamPart{{Messages: byteBatch("a", "b")}}, End: true}))
		stream := must(client.StreamToLeader(t.Context()))
		expect(t, []any{string(must(stream.Recv())), stream.Close()}, "[a <nil>]")
		expectError(t, errOf(stream.Recv()), hedgerow.ErrCanceled, "the stream is closed")
	})
}

func TestSendAfterTheHandlerHasEndedReturnsItsFailure(t *testing.T) {
	simulateStream(t, func(t *testing.T, node *scriptedNode, client *hedgerow.Client) {
		failure := &pb.StreamFailure{Code: "handler_failed", Message: "no ink"}
		node.set("ReadStream", after(time.Second, reply(&pb.ReadStreamResponse{End: true, Failure: failure})))
		node.set("WriteStream", reply(&pb.WriteStreamResponse{Closed: true}))
		stream := must(client.StreamToLeader(t.Context()))
		expect(t, stream.Send(nil), nil)
		pass(0)
		expectError(t, stream.Send(nil), hedgerow.ErrHandlerFailed, "no ink")
		expect(t, len(node.seen("WriteStream")), 1)
	})
}

func TestStreamToNoMemberOrWithAForeignOptionMakesNoCall(t *testing.T) {
	simulateStream(t, func(t *testing.T, node *scriptedNode, client *hedgerow.Client) {
		stream := must(client.StreamBroadcast(t.Context(), hedgerow.OnlySendTo()))
		expect(t, []error{stream.Send(nil), stream.CloseSend(), errOf(stream.Recv())}, []error{io.EOF, nil, io.EOF})
		for reply, err := range client.BroadcastStream(t.Context(), nil, hedgerow.OnlySendTo()) {
			t.Fatal(reply, err)
		}
		expectError(t, errOf(client.StreamToLeader(t.Context(), hedgerow.SkipSelf())), hedgerow.ErrInvalidArgument, "StreamBroadcast")
		expect(t, len(node.seen("OpenStream"))+len(node.seen("Broadcast")), 0)
	})
}

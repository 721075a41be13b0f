// Spill stores in simulated time. Such a test also fails if a goroutine outlasts it.

package hedgerow_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// halfBatch is a record of which a batch holds two.
var halfBatch = make([]byte, 400_000)

// simulateSpill plays a node with a store that expires after 15 seconds, and accepts each record.
func simulateSpill(t *testing.T, test func(*testing.T, *scriptedNode, *hedgerow.Client, *hedgerow.SpillStore)) {
	t.Helper()
	simulate(t, func(t *testing.T, node *scriptedNode) {
		limits := &pb.SpillLimits{Expiry: durationpb.New(15 * time.Second)}
		status := &pb.SpillStatus{Name: "a", Handle: proto.String("hedgerow-spill:1"), MaxRecordBytes: proto.Uint32(1 << 20), Limits: limits}
		node.set("SpillOpen", reply(&pb.SpillOpenResponse{Store: status}))
		node.set("SpillAppend", reply(&pb.SpillAppendResponse{Writer: 7}))
		client := node.connect()
		defer client.Close()
		test(t, node, client, must(client.Spill(t.Context(), "a")))
	})
}

// appends describes each request as "writer:first+records".
func (n *scriptedNode) appends() (all []string) {
	for _, body := range n.seen("SpillAppend") {
		r := decode(body, &pb.SpillAppendRequest{})
		all = append(all, fmt.Sprintf("%d:%d+%d", r.Writer, r.First, max(len(r.Records.GetOffsets())/4-1, 0)))
	}
	return all
}

func TestCanceledCallHasOnePrefixAndOneCode(t *testing.T) {
	simulateSpill(t, func(t *testing.T, _ *scriptedNode, _ *hedgerow.Client, store *hedgerow.SpillStore) {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(&hedgerow.Error{Code: hedgerow.ErrCanceled, Message: "the sender no longer waits"})
		expect(t, store.Writer(ctx).Flush().Error(), "hedgerow: Writer: the sender no longer waits (canceled)")
	})
}

func TestDroppedWriterSendsItsRecordsAndLetsTheStoreExpire(t *testing.T) {
	simulateSpill(t, func(t *testing.T, node *scriptedNode, _ *hedgerow.Client, store *hedgerow.SpillStore) {
		expect(t, store.Writer(t.Context()).Append([]byte("a")), nil)
		runtime.GC()
		pass(time.Minute)
		expect(t, node.appends(), "[0:0+0 7:0+1]")
	})
}

func TestAppendWaitsOnlyBehindTwoFullBatchesAndForThirtySeconds(t *testing.T) {
	simulateSpill(t, func(t *testing.T, node *scriptedNode, _ *hedgerow.Client, store *hedgerow.SpillStore) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		node.set("SpillAppend", silence)
		writer, began := store.Writer(ctx), time.Now()
		for range 4 {
			expect(t, writer.Append(halfBatch), nil)
		}
		expect(t, time.Since(began), "0s")
		expectError(t, writer.Append(halfBatch), hedgerow.ErrTimeout, "")
		expect(t, time.Since(began), "30s")
		cancel()
		expectError(t, writer.Append(nil), hedgerow.ErrCanceled, "")
		expectError(t, writer.Close(), hedgerow.ErrCanceled, "4 records may be missing")
	})
}

func TestReadThatIsCutFailsAfterTheRecordsBeforeIt(t *testing.T) {
	detail := must(proto.Marshal(&pb.ErrorDetail{Code: "data_lost", Lost: &pb.LostRecords{From: 1, To: 2}}))
	refusal := fmt.Sprintf(`{"details":[{"type":"hedgerow.v1.ErrorDetail","value":%q}]}`, base64.RawStdEncoding.EncodeToString(detail))
	records := func(batch *pb.ByteBatch) script { return reply(&pb.SpillFetchResponse{Records: batch, To: 1}) }
	withOffsets := func(offsets string) script {
		return records(&pb.ByteBatch{Values: []byte("bc"), Offsets: []byte(offsets)})
	}
	for _, each := range []struct {
		second script
		want   string
	}{
		{func(context.Context, []byte) (*http.Response, error) {
			return responseOf(http.StatusInternalServerError, "application/json", strings.NewReader(refusal)), nil
		}, "data_lost {1 2}"},
		{records(nil), "internal {0 0}"},
		{records(byteBatch("b", "c", "d")), "internal {0 0}"},
		{withOffsets(""), "internal {0 0}"},
		{withOffsets("\x01\x00\x00\x00\x02\x00\x00\x00"), "internal {0 0}"},
		{withOffsets("\x00\x00\x00\x00\x02\x00\x00\x00\x00"), "internal {0 0}"},
		{withOffsets("\x00\x00\x00\x00\x03\x00\x00\x00\x02\x00\x00\x00"), "internal {0 0}"},
	} {
		simulateSpill(t, func(t *testing.T, node *scriptedNode, _ *hedgerow.Client, store *hedgerow.SpillStore) {
			node.set("SpillFetch", func(ctx context.Context, body []byte) (*http.Response, error) {
				node.set("SpillFetch", each.second)
				return reply(&pb.SpillFetchResponse{Records: byteBatch("a"), To: 3})(ctx, body)
			})
			all, err := allRecords(t.Context(), store)
			var failure *hedgerow.Error
			expect(t, []any{all, errors.As(err, &failure)}, "[[a] true]")
			expect(t, fmt.Sprint(failure.Code, " ", failure.Lost), each.want)
		})
	}
}

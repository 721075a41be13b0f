package hedgerow_test

import (
	"context"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// hookedHandler calls before ahead of each record.
type hookedHandler struct {
	slog.Handler
	before func()
}

func (h hookedHandler) Handle(ctx context.Context, record slog.Record) error {
	h.before()
	return h.Handler.Handle(ctx, record)
}

func attachWithHook(t *testing.T, node *scriptedNode, before func()) *hedgerow.AttachedNode {
	config := node.config()
	config.Logger = slog.New(hookedHandler{config.Logger.Handler(), before})
	process := must(hedgerow.Attach(t.Context(), scriptedURL, hedgerow.AttachConfig{Config: config, OnKey: echo}))
	process.UseDefaultRecordWait()
	return process
}

// reportUnserved makes the renewing goroutine log an error.
func reportUnserved(node *scriptedNode, text string) {
	lease := durationpb.New(scriptedLease)
	node.set("RenewAttachment", reply(&pb.RenewAttachmentResponse{
		Held: &pb.Grants{ShardTokens: map[uint32]string{0: "9"}}, ShardsLease: lease,
		RenewAfter: durationpb.New(scriptedLease / 8), Unserved: proto.String(text),
	}))
	pass(scriptedLease / 4)
}

func TestLogHandlerThatBlocksPanicsOrExitsDoesNotStopTheRenewals(t *testing.T) {
	for name, end := range map[string]func(){
		"blocks": func() { time.Sleep(2 * scriptedLease) },
		"panics": func() { panic("on purpose") },
		"exits":  runtime.Goexit,
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, node *scriptedNode) {
				var calls atomic.Int32
				process := attachWithHook(t, node, func() {
					if calls.Add(1) == 1 {
						end()
					}
				})
				defer process.Close()
				held, _ := process.Owned("a")
				reportUnserved(node, "first")
				reportUnserved(node, "second")
				pass(3 * scriptedLease)
				expect(t, []any{held.Err(), node.log.count("error=second")}, "[<nil> 1]")
			})
		})
	}
}

func TestCloseWaitsForTheWaitingRecords(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		closing := make(chan struct{})
		process := attachWithHook(t, node, func() { <-closing; time.Sleep(100 * time.Millisecond) })
		reportUnserved(node, "first")
		reportUnserved(node, "second")
		close(closing)
		process.Close()
		expect(t, node.log.count("not served"), 2)
	})
}

func TestRecordsAboveTheLimitAreDroppedAndCounted(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		released := make(chan struct{})
		process := attachWithHook(t, node, func() { <-released })
		for range 10_003 {
			process.Logger().Warn("a record")
		}
		close(released)
		process.Close()
		lines := strings.SplitN(node.log.text.String(), "\n", 3)
		expect(t, []any{node.log.count("a record"), strings.HasSuffix(lines[1], "count=3")}, "[10000 true]")
	})
}

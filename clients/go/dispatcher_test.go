package hedgerow

import (
	"context"
	"testing"
	"time"

	pb "hedgerow/hedgerowv1"
)

func TestQueuedCallThatWaitsForAnEarlierHandlerIsRefusedBeforeItsTimeout(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	isQueued := true
	delivery := &pb.Delivery{TimeoutMs: 1_000, Step: &pb.StepInput{IsQueued: &isQueued}}
	waiting := handling{delivery: delivery, turn: make(chan struct{})}
	if waiting.awaitStart(ctx) || ctx.Err() != nil {
		t.Fatal("the call has waited for its whole timeout")
	}
}

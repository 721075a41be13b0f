package hedgerow_test

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// errorRecorder has the codes that a mirror's OnError has got.
type errorRecorder struct {
	mu    sync.Mutex
	codes []hedgerow.Code
}

func (r *errorRecorder) add(err error) {
	var failure *hedgerow.Error
	errors.As(err, &failure)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.codes = append(r.codes, failure.Code)
}

// take returns the codes since its last call.
func (r *errorRecorder) take() (codes []hedgerow.Code) {
	r.mu.Lock()
	defer r.mu.Unlock()
	codes, r.codes = r.codes, nil
	return codes
}

func TestOnErrorGetsErrorsBeforeTheFirstCopyOnlyInTheBackground(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		client := node.connect()
		defer client.Close()
		node.set("WatchPrefix", refuse(hedgerow.ErrUnavailable, "starting"))
		var waiting, background errorRecorder
		expectError(t, errOf(client.Mirror(t.Context(), "a/", hedgerow.OnError(waiting.add))), hedgerow.ErrUnavailable, "starting")
		must(client.Mirror(t.Context(), "a/", hedgerow.InBackground(), hedgerow.OnError(background.add)))
		pass(time.Minute)
		expect(t, []any{waiting.take(), background.take()}, "[[] [unavailable]]")
	})
}

func TestPrefixWatchThatIsNotIteratedEndsItsStream(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		client := node.connect()
		defer client.Close()
		var opened, ended atomic.Int32
		respond := stream(&pb.WatchPrefixResponse{Synced: true, Cursor: "1"})
		node.set("WatchPrefix", func(ctx context.Context, body []byte) (*http.Response, error) {
			opened.Add(1)
			context.AfterFunc(ctx, func() { ended.Add(1) })
			return respond(ctx, body)
		})
		client.WatchPrefix(t.Context(), "a/", "")
		pass(time.Minute)
		expect(t, []int32{opened.Load(), ended.Load()}, "[1 1]")
	})
}

func TestOnErrorGetsALagAndDoesNotDelayTheMirror(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		client := node.connect()
		defer client.Close()
		node.set("WatchPrefix", stream(&pb.WatchPrefixResponse{Synced: true, Entries: []*pb.Entry{{Key: "a/1", Id: "1"}}}))
		var recorder errorRecorder
		endOnChange, endOnError := make(chan struct{}), make(chan struct{})
		defer close(endOnError)
		mirror := must(client.Mirror(t.Context(), "a/", hedgerow.InBackground(),
			hedgerow.OnChange(func([]hedgerow.Change) { <-endOnChange }),
			hedgerow.OnError(func(err error) { recorder.add(err); <-endOnError })))
		pass(time.Minute)
		expectError(t, mirror.Err(), hedgerow.ErrUnavailable, "old")
		expect(t, recorder.take(), "[unavailable]")
		close(endOnChange)
		pass(time.Minute)
		expect(t, mirror.Err(), nil)
	})
}

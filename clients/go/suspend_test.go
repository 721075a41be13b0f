package hedgerow

import (
	"context"
	"log/slog"
	"testing"
	"time"
)

func TestLeaseThatEndsDuringSuspendWakesBlockedWork(t *testing.T) {
	t.Parallel()
	client := &Client{logger: slog.New(slog.DiscardHandler), renewer: renewer{kinds: map[string]*claimKind{}}}
	held, err := client.confirm(t.Context(), "lock", grant{
		lease: time.Hour, sentAt: time.Now(), release: func(context.Context) error { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer held.release()
	done := held.context().Done()
	time.Sleep(100 * time.Millisecond) // the claim sets its timer
	client.renewer.mu.Lock()
	held.mu.Lock()
	held.deadline = time.Now() // as after a suspend: the deadline has passed, and no timer is due
	held.mu.Unlock()
	client.renewer.mu.Unlock()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("the context has not ended")
	}
}

package hedgerow

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestCallThatCannotBeRepeatedInTimeEndsAtOnceWithItsReason(t *testing.T) {
	t.Parallel()
	for name, delay := range map[string]time.Duration{
		"the next attempt would be just before the deadline": time.Hour - 500*time.Millisecond,
		"the rate limit has no end":                          never,
	} {
		t.Run(name, func(t *testing.T) {
			client, err := Connect(Config{Addresses: []string{"http://127.0.0.1:9090"}, Timeout: time.Hour})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(10*time.Second, cancel).Stop()
			refuse := func(api, context.Context, struct{}) (struct{}, error) {
				return struct{}{}, &Error{Code: ErrOverloaded, RetryDelay: delay}
			}
			_, err = call(ctx, client, policy{what: "get"}, refuse, struct{}{})
			if ctx.Err() != nil || !errors.Is(err, ErrOverloaded) {
				t.Fatalf("the call waited, or lost its reason: %v", err)
			}
		})
	}
}

func TestCallIsRepeatedAfterDelayOfMoreThanHalfItsTime(t *testing.T) {
	t.Parallel()
	client, err := Connect(Config{Addresses: []string{"http://127.0.0.1:9090"}, Timeout: 8 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	hasRefused := false
	refuseOnce := func(api, context.Context, struct{}) (struct{}, error) {
		if hasRefused {
			return struct{}{}, nil
		}
		hasRefused = true
		return struct{}{}, &Error{Code: ErrOverloaded, RetryDelay: 4 * time.Second}
	}
	if _, err = call(t.Context(), client, policy{what: "get"}, refuseOnce, struct{}{}); err != nil {
		t.Fatal(err)
	}
}

func TestTimeoutJustBeforeTheDeadlineLeavesTheClientAtTheNextNode(t *testing.T) {
	t.Parallel()
	addresses := []string{"http://127.0.0.1:9090", "http://127.0.0.1:9091"}
	client, err := Connect(Config{Addresses: addresses, Timeout: minAttemptTime + 40*time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	hang := func(_ api, ctx context.Context, _ struct{}) (struct{}, error) {
		<-ctx.Done()
		return struct{}{}, &Error{Code: ErrTimeout}
	}
	if _, err = call(t.Context(), client, policy{what: "get"}, hang, struct{}{}); !errors.Is(err, ErrTimeout) {
		t.Fatalf("the call did not time out: %v", err)
	}
	if current := client.current.Load(); current != client.nodes[1] {
		t.Fatalf("the next call goes to %s", current.url)
	}
}

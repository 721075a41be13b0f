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
			defer time.AfterFunc(time.Minute, cancel).Stop()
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

package hedgerow_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"hedgerow"
)

func TestLossOfLockDuringWriteOrMessageIsUnknownOutcome(t *testing.T) {
	ctx, reader := begin(t)
	const key = "interrupted"
	for _, act := range []func(context.Context, *hedgerow.Client) error{
		func(ctx context.Context, c *hedgerow.Client) error { return errOf(c.Put(ctx, key, "v")) },
		func(ctx context.Context, c *hedgerow.Client) error { return errOf(c.Send(ctx, nil)) },
	} {
		work, lose := context.WithCancelCause(ctx)
		client := connect(t, hedgerow.Config{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
			response, err := http.DefaultTransport.RoundTrip(r)
			if err != nil || strings.HasSuffix(r.URL.Path, "/Status") {
				return response, err
			}
			response.Body.Close()
			lose(&hedgerow.Error{Code: hedgerow.ErrClaimLost, Message: "the lock is lost"})
			return nil, context.Canceled
		})})
		err := act(work, client)
		expectError(t, err, hedgerow.ErrOutcomeUnknown, "the lock is lost")
		expect(t, []bool{errors.Is(err, hedgerow.ErrClaimLost), errors.Is(err, context.Canceled)}, "[false true]")
	}
	entry, _, err := reader.Get(ctx, key)
	expect(t, []any{entry.Value, err}, []any{"v", nil})
}

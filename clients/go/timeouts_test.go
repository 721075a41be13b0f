package hedgerow_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"hedgerow"
)

func TestCallWhoseDeadlinePassesInTheQueueIsOverloadedAndStillMatchesTheDeadline(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		client := must(hedgerow.Connect(hedgerow.Config{Addresses: []string{scriptedURL, "http://127.0.0.1:1"}}))
		defer client.Close()
		client.ReplaceTransport(node)
		client.TakeSlots(time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := errOf(client.Put(ctx, "a", "late"))
		for _, want := range []error{hedgerow.ErrOverloaded, hedgerow.ErrTimeout, context.DeadlineExceeded} {
			expectError(t, err, want, "not sent in time")
		}
		expect(t, len(node.seen("Put")), 0)
		expect(t, client.CurrentURL(), scriptedURL) // the node has not failed
	})
}

func TestTimeoutNamesABlockOnlyIfThatTookAThirdOfTheWait(t *testing.T) {
	for blocked, isCause := range map[time.Duration]bool{2900 * time.Millisecond: false, 3100 * time.Millisecond: true} {
		simulate(t, func(t *testing.T, node *scriptedNode) {
			client := node.connect()
			defer client.Close()
			node.set("Get", silence)
			ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second)
			defer cancel()
			time.AfterFunc(8900*time.Millisecond, func() { client.RecordBlock(blocked) })
			_, _, err := client.Get(ctx, "a")
			expect(t, []bool{errors.Is(err, hedgerow.ErrTimeout), strings.Contains(err.Error(), "blocked")}, []bool{true, isCause})
		})
	}
}

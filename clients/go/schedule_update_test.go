//go:build go1.25

package hedgerow_test

import (
	"context"
	"testing"
	"time"

	"hedgerow"
)

func TestScheduleOutlastsTheRefusalOfAnOlderNode(t *testing.T) {
	for _, form := range []string{"@every", "L, the last day of the month,"} {
		simulate(t, func(t *testing.T, node *scriptedNode) {
			node.set("AcquireRun", refuse(hedgerow.ErrInvalidArgument, "schedule: "+form+" is not supported: give"))
			client, ended := node.connect(), make(chan error, 1)
			defer client.Close()
			go func() {
				ended <- client.Schedule(t.Context(), "a", "@every 1s", func(context.Context, hedgerow.Run) error { return nil })
			}()
			pass(3500 * time.Millisecond)
			expect(t, len(ended), 0)
			expect(t, len(node.seen("AcquireRun")), 4)
			expect(t, node.log.count("need nodes of release 0.6.0"), 1)

			node.set("AcquireRun", refuse(hedgerow.ErrInvalidArgument, "is not a time zone"))
			expectError(t, <-ended, hedgerow.ErrInvalidArgument, "time zone")
		})
	}
}

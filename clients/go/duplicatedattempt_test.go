package hedgerow

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestDuplicateOfBlockedProcessWaitsForUnreadResponse(t *testing.T) {
	t.Parallel()
	for lateBy, isSent := range map[time.Duration]bool{10 * time.Millisecond: true, 2 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			ctx, respond := context.WithCancel(t.Context())
			defer time.AfterFunc(100*time.Millisecond, respond).Stop()
			if awaitDuplicate(ctx, time.Now().Add(-lateBy)) != isSent {
				t.Fatalf("a duplicate that is %v late: sent is not %v", lateBy, isSent)
			}
		})
	}
}

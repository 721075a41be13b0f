package hedgerow_test

import (
	"context"
	"testing"

	"hedgerow"
)

func TestReleaseAfterAFailedAcquireDoesNothing(t *testing.T) {
	cluster := connect(t, hedgerow.Config{})
	held, lockErr := cluster.Lock(context.Background(), "refused", hedgerow.Lease(0))
	permit, permitErr := cluster.Semaphore("refused", 0).Acquire(context.Background())
	if lockErr == nil || permitErr == nil {
		t.Fatal("want two errors, got", lockErr, permitErr)
	}
	held.Release()
	permit.Release()
}

// Tests that an export stops when it loses its lock. Run it with `go test`.
package export

import (
	"context"
	"errors"
	"iter"
	"testing"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

// The code under test.
func export(ctx context.Context, cluster *hedgerow.Client, rows iter.Seq[string]) error {
	return cluster.WithLock(ctx, "export", func(ctx context.Context, held hedgerow.Held) error {
		for row := range rows {
			if _, err := cluster.Put(ctx, "exported", row, hedgerow.Fence(held)); err != nil {
				return err
			}
		}
		return nil
	})
}

func TestExportStopsWithoutItsLock(t *testing.T) {
	node := hedgerowtest.Start(t)
	err := export(t.Context(), node.Client, func(yield func(string) bool) {
		if yield("first") {
			node.RevokeLock("export")
			yield("second")
		}
	})
	last, _, _ := node.Client.Get(t.Context(), "exported")
	if !errors.Is(err, hedgerow.ErrClaimLost) || last.Value != "first" {
		t.Fatalf("exported %q, with the error %v", last.Value, err)
	}
}

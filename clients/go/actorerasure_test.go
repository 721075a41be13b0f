package hedgerow_test

import (
	"context"
	"testing"

	"hedgerow"
)

func TestEraseActorForgetsOneActorWithItsIDs(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--shards", "7", "--lease", "60s", "--state-prefix=accounts/")
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	attach(t, urls[0], hedgerow.AttachConfig{Actors: hedgerow.Actors{BankAccountHandlers}})
	cluster := connect(t, hedgerow.Config{Addresses: urls})
	first, other := BankAccounts.At(cluster, "1"), BankAccounts.At(cluster, "10")
	must(Deposit.Call(ctx, first.WithID("a"), 5))
	must(Deposit.Call(ctx, first.WithID("b"), 5))
	must(Deposit.Call(ctx, other.WithID("b"), 7))

	expect(t, must(cluster.EraseActor(ctx, first.Key())), hedgerow.ErasedActor{HadState: true, IDs: 2})
	expect(t, must(cluster.EraseActor(ctx, first.Key())), hedgerow.ErasedActor{})
	retried := []int{must(Deposit.Call(ctx, first.WithID("b"), 5)), must(Deposit.Call(ctx, other.WithID("b"), 7))}
	expect(t, retried, "[5 7]")
	expectError(t, errOf(cluster.EraseActor(ctx, "plain")), hedgerow.ErrInvalidArgument, "state prefix")
}

package hedgerow_test

import (
	"context"
	"testing"
	"time"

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

	expect(t, must(cluster.EraseActor(ctx, first.Key())), hedgerow.ErasedActor{Found: true, HadState: true, IDs: 2})
	expect(t, must(cluster.EraseActor(ctx, first.Key())), hedgerow.ErasedActor{Found: true})
	expect(t, must(cluster.EraseActor(ctx, other.Key()+" ")), hedgerow.ErasedActor{})
	retried := []int{must(Deposit.Call(ctx, first.WithID("b"), 5)), must(Deposit.Call(ctx, other.WithID("b"), 7))}
	expect(t, retried, "[5 7]")
	expectError(t, errOf(cluster.EraseActor(ctx, "plain")), hedgerow.ErrInvalidArgument, "state prefix")
}

func TestAHandlerThatAwaitsItsOwnErasureGetsTheCauseAndTheFix(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--shards", "7", "--lease", "60s", "--state-prefix=timers/")
	failures := make(chan error, 1)
	handlers := timerHandlers
	handlers.OnAlarm = func(_ *timer, ctx context.Context, step *hedgerow.Step) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		failures <- errOf(step.Node.EraseActor(ctx, step.Key))
		return nil
	}
	attach(t, urls[0], hedgerow.AttachConfig{Actors: hedgerow.Actors{handlers}})
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	must(startTimer.Call(ctx, timers.At(connect(t, hedgerow.Config{Addresses: urls}), "1"), time.Now()))
	expectError(t, <-failures, hedgerow.ErrConflict, "another actor")
}

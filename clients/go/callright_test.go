package hedgerow_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"hedgerow"
)

func TestTokenWithOnlyTheRightToCallCallsActorsAndReadsNone(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	expect(t, os.WriteFile(tokens, []byte("rw "+token+"\nscope caller "+scopedToken+" call:accounts/*"), 0o600), nil)
	urls, _ := startAttachable(t, 1, "--shards", "7", "--lease", "60s", "--state-prefix=accounts/", "--client-token-file", tokens)
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	attach(t, urls[0], hedgerow.AttachConfig{Actors: hedgerow.Actors{BankAccountHandlers}})
	caller := connect(t, hedgerow.Config{Addresses: urls, Token: scopedToken})

	ann := BankAccounts.At(caller, "ann")
	once := ann.WithID("event")
	expect(t, []int{must(Deposit.Call(ctx, ann, 1)), must(Deposit.Call(ctx, once, 2)), must(Deposit.Call(ctx, once, 2))}, "[1 3 3]")
	_, err := ann.State(ctx)
	expectError(t, err, hedgerow.ErrForbidden, `may not read "accounts/ann"`)
	_, err = sell.Call(ctx, shows.At(caller, "1"), 1)
	expectError(t, err, hedgerow.ErrForbidden, `may not call "shows/1"`)
}

package main

import "context"

// signUp needs nodes with `--inbox subscriptions/=ROLE`.
func signUp(ctx context.Context, id, email string) error {
	call, err := Start.QueuedCall(Subscriptions, id)
	if err != nil {
		return err
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	inserted, err := tx.ExecContext(ctx, "INSERT INTO customers VALUES ($1, $2) ON CONFLICT DO NOTHING", id, email)
	if err != nil {
		return err
	}
	if count, err := inserted.RowsAffected(); err != nil || count == 0 {
		return err // a retried request must not queue a second call
	}
	if _, err := tx.ExecContext(ctx, "SELECT hedgerow.queue_subscriptions($1, $2)", call.Key, call.Message); err != nil {
		return err
	}
	return tx.Commit()
}

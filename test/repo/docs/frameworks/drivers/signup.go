// Runs one transaction for each of TRANSACTIONS through the driver in its argument. drivers.test.ts describes them.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
	_ "github.com/lib/pq"

	"hedgerow"
)

type subscription struct{}

var subscriptions = hedgerow.Actor[subscription]{Prefix: "subscriptions/"}

const note hedgerow.Action1[subscription, string] = "note"

func main() {
	var transactions []struct {
		Customer, Note string
		Commits        bool
	}
	check(json.Unmarshal([]byte(os.Getenv("TRANSACTIONS")), &transactions))
	run := withDatabaseSQL
	if os.Args[1] == "pgx" {
		run = withPgx
	}
	for _, each := range transactions {
		check(run(context.Background(), each.Customer, must(note.QueuedCall(subscriptions, "ann", each.Note)), each.Commits))
	}
}

func withPgx(ctx context.Context, customer string, call hedgerow.QueuedCall, commits bool) error {
	tx := must(must(pgx.Connect(ctx, os.Getenv("DATABASE_URL"))).Begin(ctx))
	must(tx.Exec(ctx, "INSERT INTO customers VALUES ($1)", customer))
	must(tx.Exec(ctx, "SELECT hedgerow.queue_subscriptions($1, $2)", call.Key, call.Message))
	if commits {
		return tx.Commit(ctx)
	}
	return tx.Rollback(ctx)
}

func withDatabaseSQL(ctx context.Context, customer string, call hedgerow.QueuedCall, commits bool) error {
	tx := must(must(sql.Open("postgres", os.Getenv("DATABASE_URL"))).BeginTx(ctx, nil))
	must(tx.ExecContext(ctx, "INSERT INTO customers VALUES ($1)", customer))
	must(tx.ExecContext(ctx, "SELECT hedgerow.queue_subscriptions($1, $2)", call.Key, call.Message))
	if commits {
		return tx.Commit()
	}
	return tx.Rollback()
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Serves the actor of subscription.py. Needs `hedgerow dev`, and the two variables of backend.py.
package main

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	_ "github.com/lib/pq"

	"hedgerow"
)

// The revision keeps a late write of a former owner from replacing a newer row.
const saveRowSQL = `
	INSERT INTO subscriptions VALUES ($1, $2, $3)
	ON CONFLICT (key) DO UPDATE SET status = excluded.status, revision = excluded.revision
	WHERE subscriptions.revision < excluded.revision`

var db *sql.DB

// Tests replace these two.
var (
	chargeCard = postCharge
	execSQL    = func(ctx context.Context, query string, args ...any) error {
		_, err := db.ExecContext(ctx, query, args...)
		return err
	}
)

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	var err error
	if db, err = sql.Open("postgres", os.Getenv("DATABASE_URL")); err != nil {
		log.Fatal(err)
	}
	server := cmp.Or(os.Getenv("HEDGEROW_SERVER"), "http://127.0.0.1:9090")
	node, err := hedgerow.Attach(ctx, server, hedgerow.AttachConfig{
		Config: hedgerow.Config{Token: os.Getenv("HEDGEROW_TOKEN")},
		Actors: hedgerow.Actors{Handlers},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	<-ctx.Done()
}

// postCharge charges one month. It returns false if the card is declined, and an error if the outcome is unknown.
func postCharge(ctx context.Context, idempotencyKey string) (isPaid bool, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("CHARGES_URL"), nil)
	if err != nil {
		return false, err
	}
	request.Header.Set("Idempotency-Key", idempotencyKey)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	isPaid = response.StatusCode/100 == 2
	if !isPaid && response.StatusCode != http.StatusPaymentRequired {
		return false, fmt.Errorf("the charge failed with %s", response.Status)
	}
	return isPaid, nil
}

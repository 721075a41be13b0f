// Signs customers up, and runs their subscriptions. Needs the setup of docs/guide/billing.md.
package main

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	_ "github.com/lib/pq"

	"hedgerow"
)

const saveInvoiceSQL = "INSERT INTO invoices VALUES ($1, $2, $3) ON CONFLICT DO NOTHING"

// The revision keeps a late write of an earlier attempt from replacing a newer row.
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
	http.HandleFunc("POST /customers", createCustomer)
	go func() { log.Fatal(http.ListenAndServe(":"+cmp.Or(os.Getenv("PORT"), "3000"), nil)) }()
	<-ctx.Done()
}

func createCustomer(w http.ResponseWriter, request *http.Request) {
	var customer struct{ ID, Email string }
	if err := json.NewDecoder(request.Body).Decode(&customer); err != nil || customer.ID == "" || customer.Email == "" {
		http.Error(w, "give an id and an email", http.StatusUnprocessableEntity)
	} else if err := signUp(request.Context(), customer.ID, customer.Email); err != nil {
		log.Print(err)
		http.Error(w, "the sign-up failed", http.StatusInternalServerError)
	}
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

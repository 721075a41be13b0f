// Tests a year of billing without a node, a payment service or a database. Run it with `go test`.
package main

import (
	"context"
	"errors"
	"testing"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

func TestTwelveRenewalsWithOneDeclinedCard(t *testing.T) {
	var keys []string
	chargeCard = func(_ context.Context, key string) (bool, error) {
		keys = append(keys, key)
		return len(keys) < 3 || key != keys[2], nil // declines the third charge, and replays that for its key
	}
	statements := map[string]int{}
	execSQL = func(_ context.Context, query string, _ ...any) error {
		statements[query]++
		return nil
	}
	call, err := Start.QueuedCall(Subscriptions, "ann")
	if err != nil {
		t.Fatal(err)
	}
	subscription := hedgerowtest.NewOfflineActor(t, Handlers, hedgerowtest.Key(call.Key))
	err = subscription.RunQueuedCall(t.Context(), call)
	for range 365 {
		subscription.PassTime(day)
		if failure := subscription.RunActivities(t.Context()); !errors.Is(failure, hedgerow.ErrRejected) {
			err = errors.Join(err, failure)
		}
	}
	if s, _ := subscription.State(t.Context()); err != nil || s.Status != "active" || s.PaidMonths != 12 || s.Declines != 1 {
		t.Fatalf("after a year: %+v, %v", s, err)
	}
	if invoices := statements[saveInvoiceSQL]; invoices != 12 {
		t.Fatalf("after a year: %d invoices", invoices)
	}
}

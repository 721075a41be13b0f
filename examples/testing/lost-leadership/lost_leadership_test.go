// Tests the loss of the leadership, and a scheduled job. Run it with `go test`.
package service

import (
	"context"
	"testing"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

func TestServiceLeadsAgainAfterALoss(t *testing.T) {
	node := hedgerowtest.Start(t)
	service, err := hedgerow.Attach(t.Context(), node.Address, hedgerow.AttachConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer service.Close()
	terms := make(chan hedgerow.Held, 10)
	go service.WhileLeader(t.Context(), func(_ context.Context, term hedgerow.Held) error {
		terms <- term
		return nil
	})
	first := <-terms
	node.RevokeLeadership()
	if first.Err() == nil || (<-terms).Token == first.Token {
		t.Fatal("the first term goes on")
	}
}

func TestReportSucceeds(t *testing.T) {
	node := hedgerowtest.Start(t)
	go node.Client.Schedule(t.Context(), "report", "30 2 * * *", func(context.Context, hedgerow.Run) error { return nil })
	if run := node.RunSchedule("report"); run.Outcome != hedgerow.OutcomeOK {
		t.Fatal(run.Outcome, run.Error)
	}
}

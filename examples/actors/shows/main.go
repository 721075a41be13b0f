// Version 2 of an actor: its field `revenue` is now `takings`, and `sell` has a new parameter. Needs `hedgerow dev`.
package main

import (
	"context"
	"log"
	"os/signal"
	"syscall"

	"hedgerow"
)

type Show struct {
	Takings int `json:"takings"`
}

const Sell hedgerow.Method2[Show, int, *int, int] = "sell" // takes the cents, and the seats or nil

func migrate(show map[string]any, storedVersion int) (map[string]any, error) {
	// A state may be older than the field.
	if revenue, found := show["revenue"]; storedVersion < 2 && found {
		show["takings"] = revenue
		delete(show, "revenue")
	}
	return show, nil
}

func (s *Show) sell(_ context.Context, _ *hedgerow.Step, cents int, seats *int) (int, error) {
	if seats != nil {
		cents *= *seats
	}
	s.Takings += cents
	return s.Takings, nil
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	shows := hedgerow.ActorHandlers[Show]{
		Actor:   hedgerow.Actor[Show]{Prefix: "shows/", Version: 2, Migrate: migrate},
		Methods: hedgerow.Methods[Show]{Sell.Handle((*Show).sell)},
	}
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{Actors: hedgerow.Actors{shows}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	<-ctx.Done()
}

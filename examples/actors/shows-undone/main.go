// The way back from the program shows: the code of version 1, as version 3. Needs `hedgerow dev`.
package main

import (
	"context"
	"log"
	"os/signal"
	"syscall"

	"hedgerow"
)

type Show struct {
	Revenue int `json:"revenue"`
}

const Sell hedgerow.Method1[Show, int, int] = "sell" // takes the cents

func undo(show map[string]any, storedVersion int) (map[string]any, error) {
	if takings, found := show["takings"]; storedVersion == 2 && found {
		show["revenue"] = takings
		delete(show, "takings")
	}
	return show, nil
}

func (s *Show) sell(_ context.Context, _ *hedgerow.Step, cents int) (int, error) {
	s.Revenue += cents
	return s.Revenue, nil
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	shows := hedgerow.ActorHandlers[Show]{
		Actor:   hedgerow.Actor[Show]{Prefix: "shows/", Version: 3, Migrate: undo},
		Methods: hedgerow.Methods[Show]{Sell.Handle((*Show).sell)},
	}
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{Actors: hedgerow.Actors{shows}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	<-ctx.Done()
}

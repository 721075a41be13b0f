// Version 2 of the shop, which migration.test.ts describes.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"hedgerow"
)

type Shop struct {
	Takings int `json:"takings"`
	Serial  int `json:"serial"`
	Audits  int `json:"audits"`
}

const Sell hedgerow.Method2[Shop, int, int, int] = "sell"

func migrate(shop map[string]any, _ int) (map[string]any, error) {
	shop["takings"] = shop["revenue"]
	delete(shop, "revenue")
	return shop, nil
}

func (s *Shop) sell(_ context.Context, _ *hedgerow.Step, serial, amount int) (int, error) {
	if serial > s.Serial {
		s.Serial, s.Takings = serial, s.Takings+amount
	}
	return s.Takings, nil
}

func (s *Shop) audit(_ context.Context, step *hedgerow.Step) error {
	s.Audits++
	step.SetAlarm(2 * time.Second)
	return nil
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	shops := hedgerow.ActorHandlers[Shop]{
		Actor:   hedgerow.Actor[Shop]{Prefix: "shops/", Version: 2, Migrate: migrate},
		Methods: hedgerow.Methods[Shop]{Sell.Handle((*Shop).sell)},
		OnAlarm: (*Shop).audit,
	}
	node, err := hedgerow.Attach(ctx, os.Args[1], hedgerow.AttachConfig{Actors: hedgerow.Actors{shops}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	fmt.Println("attached")
	<-ctx.Done()
}

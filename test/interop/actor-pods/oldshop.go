// Version 1 of the shop, for the last release's client. migration.test.ts describes the shop.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"hedgerow"
)

type Shop struct {
	Revenue int `json:"revenue"`
	Serial  int `json:"serial"`
	Audits  int `json:"audits"`
}

func sell(_ context.Context, shop *Shop, data []byte, step *hedgerow.Step) ([]byte, error) {
	var call struct{ Args [2]int }
	if err := json.Unmarshal(data, &call); err != nil {
		return nil, err
	}
	if shop.Serial == 0 {
		step.SetAlarm(2 * time.Second)
	}
	if serial, amount := call.Args[0], call.Args[1]; serial > shop.Serial {
		shop.Serial, shop.Revenue = serial, shop.Revenue+amount
	}
	return json.Marshal(shop.Revenue)
}

func audit(_ context.Context, shop *Shop, step *hedgerow.Step) error {
	shop.Audits++
	step.SetAlarm(2 * time.Second)
	return nil
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	shops := hedgerow.KeyState[Shop]{OnMessage: sell, OnAlarm: audit}
	node, err := hedgerow.Attach(ctx, os.Args[1], hedgerow.AttachConfig{KeyStates: hedgerow.KeyStates{"shops/": shops}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	fmt.Println("attached")
	<-ctx.Done()
}

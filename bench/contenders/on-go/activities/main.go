// The worker of `bench activities` in Go. Its argument is a node's URL. bench/cases/activities/activity-bed.ts has its output.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"hedgerow"
)

type order struct {
	Ended int `json:"ended"`
}

const (
	ping  hedgerow.Action0[order]                    = "ping"
	begin hedgerow.Action1[order, string]            = "begin"
	work  hedgerow.Activity[order, string, struct{}] = "work"
)

func (o *order) ping(context.Context, *hedgerow.Step) error {
	return nil
}

func (o *order) begin(_ context.Context, step *hedgerow.Step, text string) error {
	work.Start(step, text)
	return nil
}

func printRun(_ context.Context, _ hedgerow.ActivityAttempt, text string) (struct{}, error) {
	number, _, _ := strings.Cut(text, " ")
	_, err := fmt.Printf("%s %.3f\n", number, float64(time.Now().UnixMicro())/1e3)
	return struct{}{}, err
}

func (o *order) worked(context.Context, *hedgerow.Step, struct{}, hedgerow.EndedActivity[string]) error {
	o.Ended++
	return nil
}

func main() {
	orders := hedgerow.ActorHandlers[order]{
		Actor:   hedgerow.Actor[order]{Prefix: "orders/"},
		Methods: hedgerow.Methods[order]{ping.Handle((*order).ping), begin.Handle((*order).begin)},
		Activities: hedgerow.Activities[order]{
			work.Handle(printRun, hedgerow.ActivityPolicy{MaxConcurrent: 500}).OnDone((*order).worked),
		},
	}
	config := hedgerow.AttachConfig{Actors: hedgerow.Actors{orders}}
	if _, err := hedgerow.Attach(context.Background(), os.Args[1], config); err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready")
	select {}
}

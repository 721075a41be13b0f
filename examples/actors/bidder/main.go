// Opens an auction, bids, and watches it close: `go run ./actors/bidder ID`. Needs `hedgerow dev` and an auctioneer.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"examples/actors/auction"
	"hedgerow"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: bidder ID")
	}
	if err := run(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, id string) error {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		return err
	}
	defer cluster.Close()

	lot := auction.Actor.At(cluster, id)
	if err := auction.Open.Call(ctx, lot, 10); err != nil {
		return err
	}
	price, err := auction.Bid.Call(ctx, lot, "ann", 10)
	if err != nil {
		return err
	}
	fmt.Println("price", price)

	var failure *hedgerow.Error
	if _, err := auction.Bid.Call(ctx, lot, "bob", 5); errors.As(err, &failure) && failure.Code == hedgerow.ErrRejected {
		fmt.Println("refused:", failure.Rejection.Code)
	} else if err != nil {
		return err
	}

	for state, err := range lot.Watch(ctx) {
		if err != nil {
			return err
		}
		fmt.Println(state.Status, state.Price, state.Bidder)
		if state.Status == "closed" {
			break
		}
	}
	return nil
}

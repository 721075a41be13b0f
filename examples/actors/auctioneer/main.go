// Serves the auctions. Needs `hedgerow dev`.
package main

import (
	"context"
	"log"
	"os/signal"
	"syscall"

	"examples/actors/auction"
	"hedgerow"
)

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{Actors: hedgerow.Actors{auction.Handlers}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	<-ctx.Done()
}

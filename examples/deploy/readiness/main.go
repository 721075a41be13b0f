// A service that listens at once, and is ready when all its actors are served. Needs `hedgerow dev`.
package main

import (
	"context"
	"log"
	"net/http"
	"os/signal"
	"syscall"

	"hedgerow"
)

type Counter struct {
	Count int `json:"count"`
}

const Add hedgerow.Method0[Counter, int] = "add"

func (c *Counter) add(context.Context, *hedgerow.Step) (int, error) {
	c.Count++
	return c.Count, nil
}

func counters(prefix string) hedgerow.ActorHandlers[Counter] {
	return hedgerow.ActorHandlers[Counter]{
		Actor:   hedgerow.Actor[Counter]{Prefix: prefix},
		Methods: hedgerow.Methods[Counter]{Add.Handle((*Counter).add)},
	}
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	actors := hedgerow.Actors{counters("visits/"), counters("likes/")}
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{Actors: actors, Background: true})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ready" && !node.IsReady() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	go func() { log.Fatal(http.ListenAndServe(":3000", nil)) }()
	<-ctx.Done()
}

// Relays a topic to browsers as server-sent events. Try `curl -N 127.0.0.1:3000/rooms/7`.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"time"

	"hedgerow"
)

const reload = "event: reload\ndata:\n\n"

func main() {
	heartbeat := flag.Duration("heartbeat", 15*time.Second, "idle time before a heartbeat")
	flag.Parse()
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("GET /rooms/{id}", func(w http.ResponseWriter, r *http.Request) {
		topic := "rooms/" + r.PathValue("id") // check here that the user may read it
		w.Header().Set("Content-Type", "text/event-stream")
		w.Header().Set("X-Accel-Buffering", "no")
		room, err := cluster.Subscribe(r.Context(), topic) // the context ends when the browser leaves
		if err != nil {
			log.Print(err)
			return
		}
		defer room.Close()
		events := make(chan string)
		go sendEvents(room, events)
		for event, isOpen := reload, true; isOpen; {
			fmt.Fprint(w, event) // a failed write ends the context too
			http.NewResponseController(w).Flush()
			select {
			case event, isOpen = <-events:
			case <-time.After(*heartbeat):
				event = ":\n\n"
			}
		}
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:3000", nil))
}

func sendEvents(room *hedgerow.Subscription, events chan<- string) {
	defer close(events)
	for message, err := range room.Messages() {
		switch {
		case errors.Is(err, hedgerow.ErrCanceled): // the browser has left
		case err != nil:
			log.Print(err)
		case message.Gap:
			events <- reload
		default:
			text, _ := json.Marshal(string(message.Data)) // a string cannot fail
			events <- fmt.Sprintf("data: %s\n\n", text)
		}
	}
}

// The driver of DRIVER.md for the Go client.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"hedgerow"
)

var (
	ctx   = context.Background()
	woken = make(chan struct{})
)

func main() {
	onLost := func(context.Context) error {
		reportLoss()
		return nil
	}
	cluster := must(hedgerow.Connect(hedgerow.Config{Addresses: os.Args[1:], OnEphemeralLost: onLost}))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("done") {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "watch", "sleep":
			event := map[string]string{"watch": "awake", "sleep": "sleeper"}[words[0]]
			for i := must(strconv.Atoi(words[2])); i < must(strconv.Atoi(words[3])); i++ {
				go consume(cluster, event, words[1]+strconv.Itoa(i))
			}
		case "wake":
			close(woken)
		case "hold":
			context.AfterFunc(must(cluster.Lock(ctx, "held")).Context(), reportLoss)
			must(cluster.Put(ctx, "ephemeral", "", hedgerow.Ephemeral()))
		case "mirror":
			go reportMirror(must(cluster.Mirror(ctx, "mirrored/")))
		case "collect":
			debug.FreeOSMemory()
		default:
			log.Fatalf("unknown command %v: see DRIVER.md", words)
		}
	}
}

func consume(cluster *hedgerow.Client, event, key string) {
	versions := cluster.Watch(ctx, key)
	if event == "sleeper" {
		versions = cluster.WatchFrom(ctx, key, "")
	}
	for entry, err := range versions {
		report(event, must(entry, err))
		if event == "sleeper" {
			<-woken
		}
	}
}

func reportMirror(mirror *hedgerow.Mirror) {
	for ; ; time.Sleep(100 * time.Millisecond) {
		entry, _ := mirror.Get("mirrored/key")
		report(map[bool]string{true: "synced", false: "unsynced"}[mirror.Err() == nil], entry)
	}
}

func report(event string, entry hedgerow.Entry) { fmt.Println(event, entry.Key, entry.Value[:8]) }

func reportLoss() { fmt.Println("lost") }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

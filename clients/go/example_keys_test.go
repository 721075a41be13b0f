package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"
	"time"

	"hedgerow"
)

// With the empty version, a put succeeds only if the key is absent.
func ExampleClient_Put() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	for _, user := range []string{"Ada", "Grace"} {
		_, err := cluster.Put(ctx, "seats/A4", user, hedgerow.IfVersion(""), hedgerow.TTL(15*time.Minute))
		switch {
		case errors.Is(err, hedgerow.ErrConflict):
			fmt.Println(user, "is too late")
		case err != nil:
			log.Panic(err)
		default:
			fmt.Println(user, "has the seat")
		}
	}
	// Output:
	// Ada has the seat
	// Grace is too late
}

func ExampleClient_Get() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	if _, err := cluster.Put(ctx, "theme", "dark"); err != nil {
		log.Panic(err)
	}
	entry, found, err := cluster.Get(ctx, "theme")
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(entry.Value, found)
	// Output:
	// dark true
}

func ExampleClient_Delete() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	if _, err := cluster.Put(ctx, "draft", "text"); err != nil {
		log.Panic(err)
	}
	if _, err := cluster.Delete(ctx, "draft"); err != nil {
		log.Panic(err)
	}
	_, found, err := cluster.Get(ctx, "draft")
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(found)
	// Output:
	// false
}

func ExampleClient_Update() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	updated, err := cluster.Update(ctx, "visits", func(_ context.Context, value string, found bool) (string, error) {
		if !found {
			return "1", nil
		}
		visits, err := strconv.Atoi(value)
		return strconv.Itoa(visits + 1), err
	})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(updated.Value)
	// Output:
	// 1
}

func ExampleClient_Transact() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	open, err := cluster.Put(ctx, "open/7", "tea")
	if err != nil {
		log.Panic(err)
	}
	_, err = cluster.Transact(ctx, hedgerow.Txn{
		If:     map[string]string{"open/7": open.Version},
		Put:    []hedgerow.KeyValue{{Key: "paid/7", Value: "tea"}},
		Delete: []string{"open/7"},
	})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println("moved")
	// Output:
	// moved
}

func ExampleClient_List() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	if _, err := cluster.Put(ctx, "plans/free", "0"); err != nil {
		log.Panic(err)
	}
	for entry, err := range cluster.List(ctx, "plans/") {
		if err != nil {
			log.Panic(err)
		}
		fmt.Println(entry.Key, entry.Value)
	}
	// Output:
	// plans/free 0
}

func ExampleClient_Mirror() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	if _, err := cluster.Put(ctx, "features/dark", "on"); err != nil {
		log.Panic(err)
	}
	features, err := cluster.Mirror(ctx, "features/")
	if err != nil {
		log.Panic(err)
	}
	defer features.Close()
	dark, _ := features.Get("features/dark") // reads this process's memory
	fmt.Println(dark.Value)
	// Output:
	// on
}

func ExampleClient_WatchInitial() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	if _, err := cluster.Put(ctx, "uploads/7", "done"); err != nil {
		log.Panic(err)
	}
	for entry, err := range cluster.WatchInitial(ctx, "uploads/7") {
		if err != nil {
			log.Panic(err)
		}
		fmt.Println(entry.Value) // the current value, and then each change
		if entry.Value == "done" {
			break
		}
	}
	// Output:
	// done
}

func ExampleClient_Watch() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	for entry, err := range cluster.Watch(context.Background(), "theme") {
		if err != nil {
			log.Panic(err)
		}
		fmt.Println("changed to", entry.Value)
	}
}

func ExampleClient_WatchPrefix() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	for batch, err := range cluster.WatchPrefix(context.Background(), "orders/", "") {
		if err != nil {
			log.Panic(err)
		}
		fmt.Println(len(batch.Entries), "entries; resume at", batch.Cursor)
	}
}

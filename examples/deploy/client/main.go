// Writes a key to a deployed cluster. Needs HEDGEROW_SERVER and HEDGEROW_TOKEN.
package main

import (
	"context"
	"log"
	"os"

	"hedgerow"
)

func main() {
	cluster, err := hedgerow.Connect(hedgerow.Config{
		Addresses: []string{os.Getenv("HEDGEROW_SERVER")},
		Token:     os.Getenv("HEDGEROW_TOKEN"),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	if _, err := cluster.Put(context.Background(), "greeting", "hello from Go"); err != nil {
		log.Fatal(err)
	}
}

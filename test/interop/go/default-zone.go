// Declares the schedule $NAME without a zone, for ../default-zone.test.ts.
package main

import (
	"context"
	"os"

	"hedgerow"
)

func main() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{os.Getenv("URL")}})
	if err != nil {
		panic(err)
	}
	job := func(context.Context, hedgerow.Run) error { return nil }
	panic(cluster.Schedule(context.Background(), os.Getenv("NAME"), os.Getenv("CRON"), job))
}

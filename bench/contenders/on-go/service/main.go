// The service of `bench attach` in Go. bench/cases/attach/services.ts has its arguments.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"sync"

	"hedgerow"
)

func serveHTTP(port string) error {
	return http.ListenAndServe("127.0.0.1:"+port, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data, err := io.ReadAll(r.Body)
		if err == nil {
			_, err = w.Write(data)
		}
		if err != nil {
			log.Print(err)
		}
	}))
}

func serveAttached(url string, tasks int) error {
	ctx := context.Background()
	echo := func(_ context.Context, message hedgerow.Message) ([]byte, error) { return message.Data, nil }
	node, err := hedgerow.Attach(ctx, url, hedgerow.AttachConfig{OnKey: echo})
	if err != nil {
		return err
	}
	var starting sync.WaitGroup
	starting.Add(tasks)
	for i := range tasks {
		started := sync.OnceFunc(starting.Done)
		go func() {
			log.Fatal(node.WhileOwner(ctx, fmt.Sprint("tenant-", i), func(ctx context.Context, _ hedgerow.Held) error {
				started()
				<-ctx.Done()
				return nil
			}))
		}()
	}
	starting.Wait()
	fmt.Println("ready")
	select {}
}

func main() {
	if os.Args[1] == "http" {
		log.Fatal(serveHTTP(os.Args[2]))
	}
	tasks, err := strconv.Atoi(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(serveAttached(os.Args[2], tasks))
}

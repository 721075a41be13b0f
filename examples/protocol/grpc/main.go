// Writes a key over gRPC. Needs `hedgerow dev --grpc-port 8181`, and code generated as in docs/reference/protocol.md.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	hedgerow "example.com/app/hedgerowv1"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	conn, err := grpc.NewClient("127.0.0.1:8181", grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	client := hedgerow.NewHedgerowServiceClient(conn)

	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_, err = client.Put(ctx, &hedgerow.PutRequest{Key: "greeting", Value: "hello from Go", Id: "go-1"})
	for _, detail := range status.Convert(err).Details() {
		if d, ok := detail.(*hedgerow.ErrorDetail); ok {
			return fmt.Errorf("%s, try again in %d ms", d.Code, d.RetryDelayMs)
		}
	}
	return err
}

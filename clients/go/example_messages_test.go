package hedgerow_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"hedgerow"
)

func ExampleAttach() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{
		OnSend: func(_ context.Context, message hedgerow.Message) ([]byte, error) { // on the leader
			return fmt.Appendf(nil, "hello %s", message.Data), nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	<-ctx.Done()
}

func ExampleAttachedNode_WhileLeader() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	err = node.WhileLeader(ctx, func(ctx context.Context, term hedgerow.Held) error {
		_, err := node.Put(ctx, "leader", node.Name(), hedgerow.Fence(term))
		return err
	})
	if err != nil {
		log.Print(err)
	}
}

func ExampleClient_Send() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	reply, err := cluster.Send(context.Background(), []byte("Ada"))
	if err != nil {
		log.Panic(err)
	}
	fmt.Printf("the leader replies %s\n", reply)
}

func ExampleClient_SendToOwner() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	reply, err := cluster.SendToOwner(context.Background(), "games/7", []byte("x"))
	if err != nil {
		log.Panic(err)
	}
	fmt.Printf("the owner replies %s\n", reply)
}

func ExampleClient_Broadcast() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	replies, err := cluster.Broadcast(context.Background(), []byte("drop user-1"))
	if err != nil {
		log.Panic(err)
	}
	for _, reply := range replies {
		if reply.Err != nil {
			log.Printf("%s may have missed it: %v", reply.Node, reply.Err)
		}
	}
}

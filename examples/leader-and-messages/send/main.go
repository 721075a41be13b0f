// Sends to the leader, and broadcasts to all nodes. Needs the service of this folder.
package main

import (
	"context"
	"fmt"

	"hedgerow"
)

func main() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		panic(err)
	}
	defer cluster.Close()
	data, err := cluster.Send(context.Background(), []byte("Ada"))
	if err != nil {
		panic(err)
	}
	fmt.Println(string(data)) // the leader's reply
	replies, err := cluster.Broadcast(context.Background(), []byte("user-1"))
	if err != nil {
		panic(err)
	}
	for _, reply := range replies { // one reply from each node
		if reply.Err != nil {
			fmt.Println(reply.Node, reply.Err)
		} else {
			fmt.Println(reply.Node, string(reply.Data))
		}
	}
}

package main

import (
	"context"

	"github.com/nats-io/nats.go"
	"github.com/redis/go-redis/v9"

	"hedgerow"
)

const topic = "room"

var ctx = context.Background()

// client is the TopicClient of ../topic-work.ts. An error ends the program.
type client interface {
	publish(data []byte)
	subscribe(onData func([]byte), onGap func())
}

var clients = map[string]func(url string) client{
	"hedgerow": func(url string) client {
		return hedgerowClient{must(hedgerow.Connect(hedgerow.Config{Addresses: []string{url}}))}
	},
	"nats":               func(url string) client { return flushingClient{natsClient{must(nats.Connect(url))}} },
	"nats without flush": func(url string) client { return natsClient{must(nats.Connect(url))} },
	"redis":              func(url string) client { return redisClient{redis.NewClient(must(redis.ParseURL(url)))} },
}

type hedgerowClient struct{ *hedgerow.Client }

func (c hedgerowClient) publish(data []byte) { exitOn(c.Publish(ctx, topic, data)) }

func (c hedgerowClient) subscribe(onData func([]byte), onGap func()) {
	subscription := must(c.Subscribe(ctx, topic))
	go func() {
		for message, err := range subscription.Messages() {
			if must(message, err).Gap {
				onGap()
			} else {
				onData(message.Data)
			}
		}
	}()
}

type natsClient struct{ *nats.Conn }

func (c natsClient) publish(data []byte) { exitOn(c.Publish(topic, data)) }

func (c natsClient) subscribe(onData func([]byte), _ func()) {
	must(c.Subscribe(topic, func(message *nats.Msg) { onData(message.Data) }))
	exitOn(c.Flush())
}

// flushingClient waits until its server has each message, as the clients of Hedgerow and Redis do.
type flushingClient struct{ natsClient }

func (c flushingClient) publish(data []byte) {
	c.natsClient.publish(data)
	exitOn(c.Flush())
}

// redisClient has a connection for each subscription, since a connection can subscribe to a channel only once.
type redisClient struct{ *redis.Client }

func (c redisClient) publish(data []byte) { exitOn(c.Publish(ctx, topic, data).Err()) }

func (c redisClient) subscribe(onData func([]byte), _ func()) {
	subscription := c.Subscribe(ctx, topic)
	must(subscription.Receive(ctx)) // the confirmation
	go func() {
		for {
			onData([]byte(must(subscription.ReceiveMessage(ctx)).Payload))
		}
	}()
}

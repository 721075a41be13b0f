package main

import (
	"context"

	"hedgerow"
)

func attachHandlers(j job) {
	must(hedgerow.Attach(ctx, j.URL, hedgerow.AttachConfig{
		OnSend: func(_ context.Context, message hedgerow.Message) ([]byte, error) {
			var t tally
			t.add(len(message.Data), message.Data[0])
			return []byte(t.String()), nil
		},
		OnStream: func(_ context.Context, stream *hedgerow.IncomingStream) error {
			var t tally
			for message, err := range stream.Messages() {
				exitOn(err)
				t.add(len(message), message[0])
			}
			return stream.Send([]byte(t.String()))
		},
	}))
}

func streamWork(j job) work {
	client, message := connectHedgerow(j.URL), j.item()
	return work{pass: func() {
		stream := must(client.StreamToLeader(ctx))
		for range j.Count {
			exitOn(stream.Send(message))
		}
		exitOn(stream.CloseSend())
		var replies []byte
		for reply, err := range stream.Replies() {
			replies = append(replies, must(reply, err)...)
		}
		verify(string(replies), j.tallyOf(j.Count).String())
	}}
}

func sendWork(j job) work {
	client, message, expected := connectHedgerow(j.URL), j.item(), j.tallyOf(1).String()
	return work{pass: func() {
		for range j.Count {
			verify(string(must(client.Send(ctx, message))), expected)
		}
	}}
}

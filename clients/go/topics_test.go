package hedgerow_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"hedgerow"
)

// take returns the next messages, with "gap" for a gap.
func take(subscription *hedgerow.Subscription, count int) (texts []string) {
	for message, err := range subscription.Messages() {
		text := string(must(message, err).Data)
		if message.Gap {
			text = "gap"
		}
		if texts = append(texts, text); len(texts) == count {
			break
		}
	}
	return texts
}

func TestConcurrentPublishersKeepTheirOrderInAFeedAndInASingleStream(t *testing.T) {
	const publishers, messages = 16, 20
	ctx, _ := begin(t)
	// A node of its own has no other member, whose stall would cause a gap.
	urls, _ := startAttachable(t, 1)
	client := connect(t, hedgerow.Config{Addresses: urls})
	reader := connect(t, hedgerow.Config{Addresses: urls, Token: readOnlyToken, DisableSharedRequests: true})
	subscriptions := []*hedgerow.Subscription{must(client.Subscribe(ctx, "ordered")), must(reader.Subscribe(ctx, "ordered"))}
	expectError(t, reader.Publish(ctx, "ordered", nil), hedgerow.ErrForbidden, "write access")
	var running sync.WaitGroup
	for publisher := range publishers {
		running.Add(1)
		go func() {
			defer running.Done()
			for number := range messages {
				if err := client.Publish(ctx, "ordered", fmt.Append(nil, publisher, number)); err != nil {
					t.Error(err)
				}
			}
		}()
	}
	running.Wait()
	for _, subscription := range subscriptions {
		counts := map[string]int{}
		for _, text := range take(subscription, publishers*messages) {
			publisher, number, _ := strings.Cut(text, " ")
			expect(t, number, counts[publisher])
			counts[publisher]++
		}
	}
}

func TestLargestMessageArrivesAndALargerOneIsRefused(t *testing.T) {
	ctx, client := begin(t)
	topic, data := strings.Repeat("t", 1024), make([]byte, 256<<10)
	subscription := must(client.Subscribe(ctx, topic))
	expectError(t, client.Publish(ctx, topic, append(data, 0)), hedgerow.ErrTooLarge, "data is")
	expectError(t, client.Publish(ctx, topic+"t", nil), hedgerow.ErrTooLarge, "topic is")
	expectError(t, client.Publish(ctx, "\xff", nil), hedgerow.ErrInvalidArgument, "UTF-8")
	expectError(t, errOf(client.Subscribe(ctx, "")), hedgerow.ErrInvalidArgument, "empty")
	expect(t, client.Publish(ctx, topic, data), nil)
	for message, err := range subscription.Messages() {
		if !must(message, err).Gap {
			expect(t, len(message.Data), len(data))
			break
		}
	}
}

// Tests of topics in simulated time, beyond the table in test/client-rules: loops, contexts, tokens and shared bytes.

package hedgerow_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// published returns the number and the messages of each request.
func (n *feedNode) published() (requests []string) {
	for _, body := range n.seen("Publish") {
		request := decode(body, &pb.PublishRequest{})
		text := fmt.Sprint(request.Sequence, ":")
		for _, message := range request.Messages {
			text += string(message.Data)
		}
		requests = append(requests, text)
	}
	return requests
}

// slowly delays a script by a second. It fails the test if the client aborts the request.
func slowly(t *testing.T, respond script) script {
	return func(ctx context.Context, body []byte) (*http.Response, error) {
		if time.Sleep(time.Second); ctx.Err() != nil {
			t.Error("the request was aborted")
		}
		return respond(ctx, body)
	}
}

func TestLaterLoopContinuesAfterABreakAndASecondLoopFails(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		subscription := must(client.Subscribe(t.Context(), "topic"))
		node.deliver("topic", "a", "b", "c")
		expect(t, take(subscription, 1), "[a]")
		for range subscription.Messages() {
			expectError(t, firstError(subscription.Messages()), hedgerow.ErrInvalidArgument, "another loop")
			break
		}
		expect(t, take(subscription, 1), "[c]")
	})
}

func TestLoopEndsWithoutAnErrorOnlyAfterTheCloseOfItsSubscription(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		loop := func(ctx context.Context) (*hedgerow.Subscription, <-chan error) {
			subscription := must(client.Subscribe(ctx, "topic"))
			return subscription, inBackground(func() error { return firstError(subscription.Messages()) })
		}
		ctx, cancel := context.WithCancel(t.Context())
		limited, release := context.WithTimeout(t.Context(), time.Minute)
		defer release()
		subscription, closed := loop(t.Context())
		_, canceled := loop(ctx)
		_, timedOut := loop(limited)
		_, stopped := loop(t.Context())
		pass(time.Minute - time.Second)
		expect(t, node.open(), "[4]")
		subscription.Close()
		expect(t, <-closed, nil)
		cancel()
		expectError(t, <-canceled, context.Canceled, "Subscribe")
		expectError(t, <-timedOut, context.DeadlineExceeded, "Subscribe")
		client.Close()
		expectError(t, <-stopped, hedgerow.ErrStopped, "closed")
		expectError(t, errOf(client.Subscribe(t.Context(), "topic")), hedgerow.ErrStopped, "closed")
		expectError(t, client.Publish(t.Context(), "topic", nil), hedgerow.ErrStopped, "closed")
	})
}

func TestWaitForAConfirmationHasTheClientsTimeoutUnderALaterDeadline(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		node.set("WatchFeed", silence)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		expectError(t, errOf(client.Subscribe(ctx, "topic")), hedgerow.ErrTimeout, "not confirmed in time")
		expect(t, time.Since(began), "10s")
	})
}

func TestAppendToAMessageChangesNoOtherSubscribersMessage(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		subscriptions := []*hedgerow.Subscription{must(client.Subscribe(t.Context(), "topic")), must(client.Subscribe(t.Context(), "topic"))}
		node.deliver("topic", "a")
		var lines [][]byte
		for i, subscription := range subscriptions {
			for message := range subscription.Messages() {
				lines = append(lines, fmt.Append(message.Data, i))
				break
			}
		}
		expect(t, fmt.Sprintf("%s", lines), "[a0 a1]")
	})
}

func TestOnlyPublishesWithTheSameTokenShareARequest(t *testing.T) {
	simulateFeeds(t, tokensByContext, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		node.set("Publish", slowly(t, reply(nil)))
		for _, token := range []string{"a", "a", "a", "b", "a"} {
			go client.Publish(withTestToken(t.Context(), token), "topic", []byte(token))
			pass(0)
		}
		pass(time.Minute)
		expect(t, []any{node.published(), node.tokens["Publish"]}, "[[1:a 2:aa 3:b 4:a] [a a b a]]")
	})
}

func TestCanceledPublishLeavesItsRequestInFlightAndOutOfTheNextAttempt(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		node.set("Publish", slowly(t, refuse(hedgerow.ErrUnavailable, "stopping")))
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		expectError(t, client.Publish(ctx, "topic", []byte("a")), context.Canceled, "Publish")
		node.set("Publish", reply(nil))
		expect(t, client.Publish(t.Context(), "topic", []byte("b")), nil)
		expect(t, node.published(), "[1:a 1:b]")
	})
}

func TestPublishWithALateDeadlineBlocksTheNextOnlyForTheClientsTimeout(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		node.set("Publish", silence)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		first := inBackground(func() error { return client.Publish(ctx, "topic", []byte("a")) })
		pass(time.Second)
		node.set("Publish", reply(nil))
		expect(t, client.Publish(t.Context(), "topic", []byte("b")), nil)
		expectError(t, <-first, hedgerow.ErrTimeout, "did not respond")
		expect(t, node.published(), "[1:a 2:b]")
	})
}

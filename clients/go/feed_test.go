// Tests of feeds in simulated time, beyond the table in test/client-rules: tokens, contexts, memory and thousands of items.

package hedgerow_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

func drain[T any](items func(func(T, error) bool)) {
	for range items {
	}
}

func TestEachTokenHasItsOwnFeedAndChangesIt(t *testing.T) {
	simulateFeeds(t, tokensByContext, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		for _, token := range []string{"a", "b", "b", "a", "a"} {
			must(client.Subscribe(withTestToken(t.Context(), token), "topic"))
		}
		expect(t, node.open(), "[3 2]")
		expect(t, node.tokens, "map[ChangeFeed:[b a a] WatchFeed:[a b]]")
	})
}

func TestEndOfAContextRemovesItsItemAlsoWithoutALoop(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		ctx, cancel := context.WithCancel(t.Context())
		must(client.Subscribe(ctx, "first"))
		second := must(client.Subscribe(t.Context(), "second"))
		node.deliver("first", "unread")
		expect(t, client.UnreadBytes() > 0, true)
		cancel()
		expect(t, []any{node.open(), client.UnreadBytes()}, "[[1] 0]")
		second.Close()
		expect(t, node.open(), "[]")
	})
}

func TestWatchThatNoRequestCanCarryFailsNoOtherItem(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		node.set("WatchPrefix", refuse(hedgerow.ErrTooLarge, "shorten it"))
		must(client.Subscribe(t.Context(), "topic"))
		expectError(t, firstError(client.WatchPrefix(t.Context(), "\xff", "")), hedgerow.ErrInvalidArgument, "UTF-8")
		expectError(t, firstError(client.WatchPrefix(t.Context(), strings.Repeat("x", 300_000), "")), hedgerow.ErrTooLarge, "shorten")
		expect(t, []any{node.open(), len(node.seen("WatchFeed")), len(node.seen("ChangeFeed"))}, "[[1] 1 0]")
	})
}

// absentKeys is the response to a request of BatchReads whose keys do not exist.
func absentKeys(body []byte) *http.Response {
	var response pb.BatchReadsResponse
	for index := range decode(body[envelopeBytes:], &pb.BatchReadsRequest{}).Calls {
		response.Results = append(response.Results, &pb.BatchedResult{Index: uint32(index), Outcome: &pb.BatchedResult_Response{}})
	}
	return responseOf(http.StatusOK, "application/connect+proto", bytes.NewReader(frame(&response)))
}

func TestThousandsOfWatchesShareTheirReadsAfterTwoSlowReads(t *testing.T) {
	const watches, slowWatches, maxRequests = 2000, 2, 100
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		setReadTime := func(readTime time.Duration) {
			node.set("Get", func(ctx context.Context, body []byte) (*http.Response, error) {
				time.Sleep(readTime)
				return reply(nil)(ctx, body)
			})
			node.set("BatchReads", func(_ context.Context, body []byte) (*http.Response, error) {
				time.Sleep(readTime)
				return absentKeys(body), nil
			})
		}
		setReadTime(time.Second)
		for i := range watches {
			if i == slowWatches {
				pass(900 * time.Millisecond)
				setReadTime(5 * time.Millisecond)
			}
			go drain(client.Watch(t.Context(), fmt.Sprint(i)))
			pass(0) // each read arrives alone
		}
		pass(time.Minute)
		expect(t, node.open(), []int{watches})
		if requests := len(node.seen("Get")) + len(node.seen("BatchReads")); requests > maxRequests {
			t.Errorf("the reads took %d requests, want at most %d", requests, maxRequests)
		}
	})
}

func TestThousandsOfWatchesStartWithTwoReadsInFlightAndDelayNoGet(t *testing.T) {
	const watches, readTime = 1500, 900 * time.Millisecond // together longer than the timeout
	simulateFeeds(t, hedgerow.Config{Timeout: 3 * time.Second}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		var inFlight atomic.Int32
		read := func() {
			if count := inFlight.Add(1); count > 2 {
				t.Errorf("%d reads are in flight", count)
			}
			time.Sleep(readTime)
			inFlight.Add(-1)
		}
		node.set("Get", func(ctx context.Context, body []byte) (*http.Response, error) {
			if decode(body, &pb.GetRequest{}).Key != "other" {
				read()
			}
			return reply(nil)(ctx, body)
		})
		node.set("BatchReads", func(_ context.Context, body []byte) (*http.Response, error) {
			read()
			return absentKeys(body), nil
		})
		for i := range watches {
			go drain(client.Watch(t.Context(), fmt.Sprint(i)))
		}
		pass(readTime / 2)
		began := time.Now()
		expect(t, []any{has(t.Context(), client, "other"), time.Since(began)}, "[false 0s]")
		pass(time.Minute)
		expect(t, node.open(), []int{watches})
	})
}

func TestWatchesThatWaitForTheirReadFailWithTheCauseOfTheOutage(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{DisableSharedRequests: true}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		node.set("Get", func(ctx context.Context, body []byte) (*http.Response, error) {
			time.Sleep(9980 * time.Millisecond)
			return refuse(hedgerow.ErrUnavailable, "the database is down")(ctx, body)
		})
		var named atomic.Int32
		for i := range 500 {
			go func() {
				if strings.Contains(firstError(client.Watch(t.Context(), fmt.Sprint(i))).Error(), "the database is down") {
					named.Add(1)
				}
			}()
		}
		pass(11 * time.Second)
		expect(t, named.Load(), 500)
	})
}

func TestReadsOfWatchesThatNoBatchCarriesTravelTwoAtATime(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		node.set("BatchReads", refuse(hedgerow.ErrNotSupported, "no batches"))
		node.set("Get", slowly(t, reply(&pb.GetResponse{Entries: []*pb.Entry{{Id: "-"}}})))
		for i := range 6 {
			go drain(client.Watch(t.Context(), fmt.Sprint(i)))
		}
		pass(2500 * time.Millisecond)
		expect(t, len(node.seen("Get")), 6)
		pass(time.Minute)
		expect(t, []any{len(node.seen("Get")), node.open()}, "[12 [6]]")
	})
}

func TestThousandsOfItemsDialADeadAddressRarelyAndResumeInRequestsThatFit(t *testing.T) {
	const watches, longPrefixes = 1500, 100
	simulateFeeds(t, hedgerow.Config{Timeout: time.Minute}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		for i := range watches {
			prefix := fmt.Sprint(i)
			if i < longPrefixes {
				prefix += strings.Repeat("x", 4000)
			}
			go drain(client.WatchPrefix(t.Context(), prefix, ""))
		}
		expect(t, node.open(), []int{watches})
		node.set("WatchFeed", refuse(hedgerow.ErrUnavailable, "restarting"))
		node.newest().writer.CloseWithError(io.ErrUnexpectedEOF)
		pass(300 * time.Millisecond)
		if feeds := len(node.seen("WatchFeed")); feeds > 1+300/50 {
			t.Fatalf("%d feeds in 300 ms", feeds)
		}
		node.set("WatchFeed", node.watchFeed)
		pass(2 * time.Second)
		expect(t, []any{node.open(), node.log.count("level=")}, []any{[]int{watches}, 1})
		for _, body := range node.seen("ChangeFeed") {
			if adds := len(decode(body, &pb.ChangeFeedRequest{}).Add); adds > 1000 || len(body) > 256<<10 {
				t.Fatalf("a change has %d items and %d bytes", adds, len(body))
			}
		}
	})
}

func TestLateConsumerOfABrokenFeedDoesNotMoveTheAddressAgain(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{Addresses: []string{refusingURL}}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		late := must(client.Subscribe(t.Context(), "topic"))
		node.newest().writer.CloseWithError(io.ErrUnexpectedEOF)
		pass(time.Second)
		expect(t, client.CurrentURL(), refusingURL)
		node.set("Send", refuse(hedgerow.ErrOutcomeUnknown, "moves the address back"))
		client.Send(t.Context(), nil)
		expect(t, []any{take(late, 1), client.CurrentURL()}, []any{"[gap]", scriptedURL})
	})
}

func TestSmallResponsesOfManySleepersCountWithTheirPlacesInTheQueues(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		var sleepers []*hedgerow.Subscription
		for range 100 {
			sleepers = append(sleepers, must(client.Subscribe(t.Context(), "topic")))
		}
		node.deliver("topic", strings.Repeat("x", 10_000))
		if bytes := client.UnreadBytes(); bytes < 10_000+100*8 || bytes > 20_000 {
			t.Fatalf("the response counts %d bytes", bytes)
		}
		for i, sleeper := range sleepers {
			if i%2 == 0 {
				take(sleeper, 1)
			} else {
				sleeper.Close()
			}
		}
		expect(t, []any{node.open(), client.UnreadBytes()}, "[[50] 0]")
	})
}

func TestAboveTheClientsLimitTheOldestUnreadResponsesGo(t *testing.T) {
	simulateFeeds(t, hedgerow.Config{}, func(t *testing.T, node *feedNode, client *hedgerow.Client) {
		var sleepers []*hedgerow.Subscription
		for i := range 11 {
			sleepers = append(sleepers, must(client.Subscribe(t.Context(), fmt.Sprint(i))))
		}
		node.deliver("3", "taken")
		for i := range 11 {
			if i == 10 {
				expect(t, take(sleepers[3], 1), "[taken]") // its oldest response is no longer the client's
			}
			node.deliver(fmt.Sprint((i+5)%11), "small", strings.Repeat("x", 9<<18))
		}
		expect(t, []any{node.open(), client.UnreadBytes() <= 24<<20}, "[[10] true]")
		expect(t, [][]string{take(sleepers[3], 1), take(sleepers[5], 1), take(sleepers[6], 1)}, "[[small] [gap] [small]]")
	})
}

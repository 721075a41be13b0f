package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// Bytes before each message of a stream.
const envelopeBytes = 5

func TestSleepingConsumerLeavesTheFeedDelaysNoOtherAndGetsEveryVersion(t *testing.T) {
	ctx, writer := begin(t)
	proxy := newNodeProxy(t, addresses[0])
	client := connect(t, hedgerow.Config{Addresses: []string{proxy.URL}})
	mirror := must(client.Mirror(ctx, "asleep"))
	next, stop := iter.Pull2(client.WatchFrom(ctx, "asleep", ""))
	defer stop()
	value := func(number int) string { return fmt.Sprint(number, strings.Repeat("x", 300_000)) }
	expectNext := func(number int) {
		entry, err, _ := next()
		expect(t, must(entry, err).Value == value(number), true)
	}
	must(writer.Put(ctx, "asleep", value(0)))
	expectNext(0)
	for number := 1; number < 8; number++ {
		must(writer.Put(ctx, "asleep", value(number)))
	}
	until(t, "the mirror has the last version", func() bool { entry, _ := mirror.Get("asleep"); return entry.Value == value(7) })
	until(t, "an item is removed, or the feed was replaced", func() bool {
		for _, request := range proxy.seen("ChangeFeed") {
			if len(decode(request.body, &pb.ChangeFeedRequest{}).Remove) > 0 {
				return true
			}
		}
		return len(proxy.seen("WatchFeed")) > 1
	})
	for number := 1; number < 8; number++ {
		expectNext(number)
	}
	expect(t, len(proxy.seen("WatchLog"))+len(proxy.seen("WatchPrefix")), 0)
}

func TestWatchesStartInBatchesThatTheNodeServes(t *testing.T) {
	const watches = 20
	ctx, writer := begin(t)
	proxy := newNodeProxy(t, addresses[0])
	client := connect(t, hedgerow.Config{Addresses: []string{proxy.URL}})
	must(writer.Put(ctx, "start/0", "v"))
	must(writer.Delete(ctx, "start/1"))
	must(writer.Put(ctx, "start/2", "v", hedgerow.NoAppend()))
	client.TakeSlots(time.Hour)
	for i := range watches {
		go firstError(client.Watch(ctx, fmt.Sprint("start/", i)))
	}
	until(t, "all reads are queued", func() bool { return client.QueuedCalls() == watches })
	client.TakeSlots(0)
	until(t, "all watches have started", func() bool {
		added := 0
		for _, request := range proxy.seen("WatchFeed") {
			added += len(decode(request.body[envelopeBytes:], &pb.WatchFeedRequest{}).Add)
		}
		for _, request := range proxy.seen("ChangeFeed") {
			added += len(decode(request.body, &pb.ChangeFeedRequest{}).Add)
		}
		return added >= watches
	})
	// Only the key with a version from NoAppend needs a second read.
	expect(t, []int{len(proxy.seen("BatchReads")), len(proxy.seen("Get"))}, "[1 1]")
}

func TestNoGoroutineOrConnectionOfAFeedOrPublisherOutlivesClose(t *testing.T) {
	ctx, _ := begin(t)
	var connections atomic.Int32
	proxy := httptest.NewUnstartedServer(forwardTo(addresses[0]))
	proxy.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		connections.Add(map[http.ConnState]int32{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	proxy.Start()
	t.Cleanup(proxy.Close)
	client := connect(t, hedgerow.Config{Addresses: []string{proxy.URL}})
	// Each goroutine inherits the labels of the one that starts it.
	pprof.Do(ctx, pprof.Labels("test", t.Name()), func(ctx context.Context) {
		must(client.Mirror(ctx, "outlives/"))
		must(client.Subscribe(ctx, "outlives"))
		expect(t, client.Publish(ctx, "outlives", nil), nil)
	})
	hasGoroutines := func() bool {
		var profile strings.Builder
		expect(t, pprof.Lookup("goroutine").WriteTo(&profile, 1), nil)
		return strings.Contains(profile.String(), `"test":"`+t.Name()+`"`)
	}
	expect(t, []bool{hasGoroutines(), connections.Load() > 0}, "[true true]")
	client.Close()
	until(t, "all have ended", func() bool { return !hasGoroutines() && connections.Load() == 0 })
}

func TestWatchThatIsIteratedAfterItsClientsWritesYieldsEachOfThem(t *testing.T) {
	ctx, client := begin(t)
	const key = "late/k"
	must(client.Put(ctx, key, "0"))
	plain, initial, batches := client.Watch(ctx, key), client.WatchInitial(ctx, key), client.WatchPrefix(ctx, "late/", "")
	for _, value := range []string{"1", "2", "end"} {
		must(client.Put(ctx, key, value))
	}
	entries := func(yield func(hedgerow.Entry, error) bool) {
		for batch, err := range batches {
			for _, entry := range must(batch, err).Entries {
				if !yield(entry, nil) {
					return
				}
			}
		}
	}
	valuesOf := func(versions iter.Seq2[hedgerow.Entry, error]) (values []string) {
		for entry, err := range versions {
			if must(entry, err).Value == "end" {
				break
			}
			values = append(values, entry.Value)
		}
		return values
	}
	expect(t, valuesOf(entries), "[0 1 2]")
	expect(t, valuesOf(initial), "[0 1 2]")
	expect(t, valuesOf(plain), "[1 2]")
}

func TestFailedChangesOfAMirrorComeAgainWithTheNewerOnes(t *testing.T) {
	ctx, client := begin(t)
	var failures atomic.Int32
	handled := make(chan []string, 1)
	valueOf := func(entry *hedgerow.Entry) string {
		if entry == nil {
			return "none"
		}
		return entry.Value
	}
	onChange := func(changes []hedgerow.Change) error {
		if changes[len(changes)-1].Key != "again/new" {
			return errors.New("no cache")
		}
		var lines []string
		for _, change := range changes {
			lines = append(lines, fmt.Sprintf("%s:%s>%s", change.Key, valueOf(change.Previous), valueOf(change.Entry)))
		}
		handled <- lines
		return nil
	}
	onError := func(err error) {
		if errors.Is(err, hedgerow.ErrHandlerFailed) {
			failures.Add(1)
		}
	}
	must(client.Put(ctx, "again/a", "0"))
	mirror := must(client.Mirror(ctx, "again/", hedgerow.TryOnChange(onChange), hedgerow.OnError(onError)))
	defer mirror.Close()
	must(client.Put(ctx, "again/brief", "1"))
	until(t, "the change comes again", func() bool { return failures.Load() >= 2 })
	must(client.Put(ctx, "again/a", "1"))
	must(client.Put(ctx, "again/a", "2"))
	must(client.Delete(ctx, "again/brief"))
	must(client.Put(ctx, "again/new", "2"))
	expect(t, <-handled, "[again/a:0>2 again/brief:1>none again/new:none>2]")
}

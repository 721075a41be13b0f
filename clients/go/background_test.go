package hedgerow_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"

	"hedgerow"
)

func TestMirrorInBackgroundStartsInAnOutageAndCatchesUpAfterARefusal(t *testing.T) {
	ctx, other := begin(t)
	must(other.Put(ctx, "background/a", "1"))
	proxy := newNodeProxy(t, addresses[0])
	proxy.set("WatchFeed", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		<-r.Context().Done()
		w.WriteHeader(http.StatusServiceUnavailable) // an empty 200 would count as a proxy's page
	})
	var log logRecorder
	client := must(hedgerow.Connect(hedgerow.Config{Addresses: []string{proxy.URL}, Token: token, Logger: log.config().Logger}))
	defer client.Close()
	expectError(t, errOf(client.Mirror(ctx, "\xff", hedgerow.InBackground())), hedgerow.ErrInvalidArgument, "UTF-8")

	changes := make(chan []hedgerow.Change, 1)
	mirror := must(client.Mirror(ctx, "background/", hedgerow.InBackground(), hedgerow.OnChange(func(all []hedgerow.Change) { changes <- all })))
	expectError(t, mirror.Err(), hedgerow.ErrUnavailable, "")
	expect(t, len(mirror.Entries()), 0)

	until(t, "the feed is requested", func() bool { return len(proxy.seen("WatchFeed")) > 0 })
	proxy.set("WatchFeed", respondWith(http.StatusServiceUnavailable))
	proxy.cut("WatchFeed")
	until(t, "the outage is logged", func() bool { return log.count("out of date") > 0 })
	proxy.set("WatchPrefix", respondWith(http.StatusForbidden))
	proxy.set("WatchFeed", respondWith(http.StatusForbidden))
	refusals := func() int { return log.count("(forbidden)") - log.count("cannot share a feed") }
	until(t, "the refusal is logged", func() bool { return refusals() > 0 })
	expectError(t, mirror.Err(), hedgerow.ErrForbidden, "403")

	proxy.set("WatchFeed", nil)
	proxy.set("WatchPrefix", nil)
	first := receive(t, changes)
	expect(t, []any{len(first), first[0].Key, first[0].Entry.Value, refusals()}, "[1 background/a 1 1]")
	until(t, "the mirror is synced", func() bool { return mirror.Err() == nil })
	client.Close()
	expectError(t, errOf(client.Mirror(ctx, "background/", hedgerow.InBackground())), hedgerow.ErrStopped, "closed")
}

func TestProcessInBackgroundTakesUpItsWorkAfterAnOutageAndARefusal(t *testing.T) {
	ctx, proxy := beginAttached(t)
	proxy.set("Attach", respondWith(http.StatusServiceUnavailable))
	var log logRecorder
	events := make(chan string, 100)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{
		Config: log.config(), Background: true, OnGap: func(context.Context, *hedgerow.AttachedNode) { events <- "gap" },
	})
	task := func(event string) func(context.Context, hedgerow.Held) error {
		return func(context.Context, hedgerow.Held) error { events <- event; return nil }
	}
	go node.WhileLeader(ctx, task("leads"))
	go node.WhileOwner(ctx, "a", task("owns"))
	expect(t, node.ObserveOwned(ctx, func(hedgerow.OwnedChange) { events <- "gains" }), nil)
	expect(t, node.Observe(ctx, func([]*hedgerow.MemberStatus) { events <- "members" }), nil)

	until(t, "the outage is logged", func() bool { return log.count("does not respond") > 0 })
	proxy.set("Attach", respondWith(http.StatusForbidden))
	until(t, "the refusal is logged", func() bool { return log.count("(forbidden)") > 0 })
	_, isOwned := node.Owned("a")
	expect(t, []any{node.IsLeader(), isOwned, node.Leader() + node.Name() + node.Address(), len(events)}, "[false false  0]")
	expect(t, len(must(node.Members(ctx))), 0)

	proxy.set("Attach", nil)
	for seen := map[string]bool{}; len(seen) < 5; {
		seen[receive(t, events)] = true
	}
	expect(t, node.Address() != "", true)
}

func TestProcessInBackgroundLogsWorkThatItsNodeCannotGive(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--store", "none", "--tls", "none")
	var log logRecorder
	node := attach(t, urls[0], hedgerow.AttachConfig{Config: log.config(), Background: true, OnKey: echo})
	leading := inBackground(func() error {
		return node.WhileLeader(t.Context(), func(context.Context, hedgerow.Held) error { return nil })
	})
	until(t, "both are logged", func() bool { return log.count("with --store") > 0 && log.count("with --shards") > 0 })
	node.Close()
	expect(t, receive(t, leading), nil)
}

func TestScheduleThatBeginsInAnOutageIsDeclaredAfterIt(t *testing.T) {
	ctx, other := begin(t)
	proxy := newNodeProxy(t, addresses[0])
	proxy.set("AcquireRun", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.Header().Set("Retry-After", "60") // ends the call at once
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	client, ran := connect(t, hedgerow.Config{Addresses: []string{proxy.URL}}), make(chan bool, 100)
	go client.Schedule(ctx, "late-start", "30 2 29 2 *", func(context.Context, hedgerow.Run) error { ran <- true; return nil })
	until(t, "a call has failed", func() bool { return len(proxy.seen("AcquireRun")) > 1 })
	proxy.set("AcquireRun", nil)
	until(t, "the run begins", func() bool { return errOf(other.RunSchedule(ctx, "late-start")) == nil })
	receive(t, ran)
}

func TestSecondDeclarationOfAScheduleIsRefusedUnlessTheFirstHasEnded(t *testing.T) {
	ctx, _ := begin(t)
	var log logRecorder
	client := must(hedgerow.Connect(hedgerow.Config{Addresses: addresses, Token: token, Logger: log.config().Logger}))
	defer client.Close()
	job := func(context.Context, hedgerow.Run) error { return nil }
	declare := func(ctx context.Context, cron string) {
		go client.Schedule(ctx, "declared-again", cron, job)
		until(t, "the schedule is declared", func() bool {
			return slices.ContainsFunc(must(client.Schedules(ctx)), func(each *hedgerow.ScheduleStatus) bool {
				return each.Name == "declared-again" && each.Cron == cron
			})
		})
	}
	first, end := context.WithCancel(ctx)
	declare(first, "1 2 29 2 *")
	end()
	declare(ctx, "2 2 29 2 *")
	expect(t, client.Schedule(first, "declared-again", "1 2 29 2 *", job), nil) // its goroutine may start after its end
	expect(t, log.count("declared twice"), 0)
	for range 2 {
		expect(t, errors.Is(client.Schedule(ctx, "declared-again", "3 2 29 2 *", job), hedgerow.ErrInvalidArgument), true)
	}
}

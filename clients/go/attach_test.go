package hedgerow_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

func TestAttachNamesTheFixOfEachMisuse(t *testing.T) {
	ctx, _ := begin(t)
	refusal := func(address string, config hedgerow.AttachConfig) error {
		return errOf(tryAttach(ctx, address, config))
	}
	none := hedgerow.AttachConfig{}
	expectError(t, refusal(addresses[0], none), hedgerow.ErrNotSupported, "--attach")
	expectError(t, refusal("127.0.0.1:9090", none), hedgerow.ErrInvalidArgument, "is not the URL of one node")
	expectError(t, refusal(addresses[0], hedgerow.AttachConfig{Config: hedgerow.Config{Addresses: addresses}}), hedgerow.ErrInvalidArgument, "leave the other empty")
	twice := hedgerow.Config{Addresses: []string{addresses[0], addresses[0]}}
	expectError(t, refusal("", hedgerow.AttachConfig{Config: twice}), hedgerow.ErrInvalidArgument, "only the URL of the node beside")

	urls, _ := startAttachable(t, 1, "--store", "none", "--tls", "none")
	expectError(t, refusal(urls[0], hedgerow.AttachConfig{Config: hedgerow.Config{Token: readOnlyToken}}), hedgerow.ErrForbidden, "")
	expectError(t, refusal(urls[0], hedgerow.AttachConfig{OnSend: echo}), hedgerow.ErrNotSupported, "--store")
	expectError(t, refusal(urls[0], hedgerow.AttachConfig{OnKey: echo}), hedgerow.ErrNotSupported, "--shards")
	var log logRecorder
	node := attach(t, urls[0], hedgerow.AttachConfig{Config: log.config()})
	task := func(context.Context, hedgerow.Held) error { return nil }
	expectError(t, node.WhileLeader(ctx, task), hedgerow.ErrNotSupported, "--store")
	expectError(t, node.WhileOwner(ctx, "a", task), hedgerow.ErrNotSupported, "--shards")
	expectError(t, node.ObserveOwned(ctx, func(hedgerow.OwnedChange) {}), hedgerow.ErrNotSupported, "--shards")
	expectError(t, node.WhileLeader(ctx, nil), hedgerow.ErrInvalidArgument, "task is nil")
	expectError(t, node.WhileOwner(ctx, "", task), hedgerow.ErrInvalidArgument, "key is empty")
	expectError(t, node.Observe(ctx, nil), hedgerow.ErrInvalidArgument, "observer is nil")
	for range 2 {
		held, isOwned := node.Owned("a")
		expect(t, []bool{node.IsLeader(), isOwned}, "[false false]")
		expectError(t, held.Err(), hedgerow.ErrClaimLost, "does not own")
	}
	expect(t, []int{log.count("IsLeader stays false"), log.count("Owned stays false")}, "[1 1]")
}

func TestAttachWaitsForItsNodeUntilItsDeadline(t *testing.T) {
	ctx, proxy := beginAttached(t)
	short, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	expectError(t, errOf(tryAttach(short, refusingURL, hedgerow.AttachConfig{})), hedgerow.ErrTimeout, "cannot connect")

	var attempts atomic.Int32
	proxy.set("Attach", func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		if attempts.Add(1) <= 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			pass.ServeHTTP(w, r)
		}
	})
	var log logRecorder
	attach(t, proxy.URL, hedgerow.AttachConfig{Config: log.config()})
	expect(t, log.count("does not respond"), 1)
}

func TestSingleAndSharedCallsNameTheAttachment(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{})
	get := func() error { _, _, err := node.Get(ctx, "a"); return err }
	expect(t, get(), nil)
	node.TakeSlots(patience)
	first, second := inBackground(get), inBackground(get)
	until(t, "both calls are queued", func() bool { return node.QueuedCalls() == 2 })
	node.TakeSlots(0)
	expect(t, []error{receive(t, first), receive(t, second)}, "[<nil> <nil>]")
	id := proxy.lastRenewal().Attachment
	expect(t, []string{proxy.seen("Get")[0].attachment, proxy.seen("BatchReads")[0].attachment}, []string{id, id})
}

func TestProcessFollowsTheMembersAndAsksTheSharder(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--store", "none", "--tls", "none", "--name", "first")
	ctx, node := t.Context(), attach(t, urls[0], hedgerow.AttachConfig{})
	expect(t, node.Name(), "first")
	all, participants := make(chan string, 100), make(chan string, 100)
	record := func(into chan string) func([]*hedgerow.MemberStatus) {
		return func(members []*hedgerow.MemberStatus) {
			var names []string
			for _, member := range members {
				names = append(names, member.Name+" "+member.State)
			}
			slices.Sort(names)
			into <- strings.Join(names, ", ")
		}
	}
	expect(t, node.Observe(ctx, record(participants), hedgerow.ParticipantsOnly()), nil)
	expect(t, node.Observe(ctx, record(all)), nil)
	expect(t, []string{receive(t, participants), receive(t, all)}, "[first participant first participant]")
	expectError(t, errOf(node.Lookup(ctx, "a", 2)), hedgerow.ErrNotEnoughNodes, "")
	expectError(t, errOf(node.Lookup(ctx, "a", 0)), hedgerow.ErrInvalidArgument, "count is 0")

	_, stopSecond := startAttachable(t, 1, "--store", "none", "--tls", "none", "--name", "second", "--join", node.Address())
	expect(t, receive(t, participants), "first participant, second participant")
	expect(t, len(must(node.Members(ctx))), 2)
	owners := must(node.Lookup(ctx, "a", 2, hedgerow.ForReading()))
	expect(t, owners[0].Name != owners[1].Name, true)
	stopSecond()
	for receive(t, all) != "first participant" {
	}
	expect(t, receive(t, participants), "first participant") // not the list with a suspect member
}

func TestShardsOfKeysAreThoseOfTheNode(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--shards", "251")
	node := bareAt(urls[0])
	keys := []string{strings.Repeat("k", 4096), "größe/鍵/🔑"}
	for length := 1; length <= 200; length++ {
		for _, alphabet := range []string{"tenant-0123456789/", "~é"} {
			keys = append(keys, string([]rune(strings.Repeat(alphabet, length))[:length]))
		}
	}
	for _, key := range keys {
		owner := must(node.Owner(t.Context(), &pb.OwnerRequest{Key: key}))
		expect(t, fmt.Sprint(key, hedgerow.ShardOf(key, owner.Shards)), fmt.Sprint(key, owner.Shard))
	}
}

func TestTasksRunWithFencesAndRolesEndWithThem(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{})
	expect(t, proxy.lastRenewal().Roles.GetLeads() || proxy.lastRenewal().Roles.GetOwns(), false)
	tasks, stopTasks := context.WithCancel(ctx)
	contexts := make(chan context.Context, 2)
	failingOnce := func(key string) func(context.Context, hedgerow.Held) error {
		hasFailed := false
		return func(ctx context.Context, held hedgerow.Held) error {
			if _, err := node.Put(ctx, key, held.Token, hedgerow.Fence(held)); err != nil || !hasFailed {
				hasFailed = true
				return fmt.Errorf("the first run fails: %v", err)
			}
			contexts <- ctx
			return nil
		}
	}
	leading := inBackground(func() error { return node.WhileLeader(tasks, failingOnce("led")) })
	owning := inBackground(func() error { return node.WhileOwner(tasks, "a", failingOnce("owned")) })
	first, second := receive(t, contexts), receive(t, contexts)
	proxy.awaitRenewals(t, 2)
	expect(t, []any{first.Err(), second.Err(), node.IsLeader(), len(contexts)}, "[<nil> <nil> true 0]")
	expect(t, []string{node.Leader(), must(node.OwnerOf(ctx, "a")).Address}, []string{node.Address(), node.Address()})

	stopTasks()
	expect(t, []error{receive(t, leading), receive(t, owning)}, "[<nil> <nil>]")
	until(t, "the node has withdrawn all grants", func() bool {
		inUse := proxy.lastRenewal().InUse
		return inUse.LeaderToken == "" && len(inUse.ShardTokens) == 0
	})
}

func TestGrantsEndWithoutResponsesAndReturnWithNewTokens(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{})
	changes := make(chan string, 100)
	expect(t, node.ObserveOwned(ctx, func(change hedgerow.OwnedChange) {
		if change.Gained.Has("a") || change.Lost.Has("a") {
			changes <- fmt.Sprint("gained: ", change.Gained.Has("a"))
		}
	}), nil)
	terms, mayReturn := make(chan hedgerow.Held, 10), make(chan struct{})
	go node.WhileLeader(ctx, func(ctx context.Context, held hedgerow.Held) error {
		terms <- held
		<-ctx.Done()
		<-mayReturn
		return ctx.Err()
	})
	term, key := receive(t, terms), owned(t, node, "a")
	termEnded, keyEnded := term.Context().Done(), key.Context().Done()

	proxy.set("RenewAttachment", withholdResponse)
	receive(t, termEnded)
	receive(t, keyEnded)
	expectError(t, key.Err(), hedgerow.ErrClaimLost, "not renewed in time")
	proxy.set("RenewAttachment", nil)
	until(t, "the process leads again", node.IsLeader)
	expect(t, owned(t, node, "a").Token > key.Token, true)
	expectError(t, errOf(node.Put(ctx, "a", "stale", hedgerow.Fence(key))), hedgerow.ErrFenced, "")
	expectError(t, errOf(node.Put(ctx, "a", "stale", hedgerow.Fence(term))), hedgerow.ErrFenced, "")
	expect(t, []string{receive(t, changes), receive(t, changes), receive(t, changes)}, "[gained: true gained: false gained: true]")

	expect(t, len(terms), 0) // the first run has not returned
	close(mayReturn)
	expect(t, receive(t, terms).Token > term.Token, true)
}

func TestEachUseOfAGrantComparesTheClock(t *testing.T) {
	_, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: echo, OnSend: echo})
	for _, isHeld := range []func(hedgerow.Held) bool{
		func(held hedgerow.Held) bool { return held.Err() == nil },
		func(held hedgerow.Held) bool { return held.Context().Err() == nil },
		func(held hedgerow.Held) bool { now, _ := node.Owned("a"); return now == held },
	} {
		held := owned(t, node, "a")
		expect(t, isHeld(held), true)
		node.Suspend()
		expect(t, isHeld(held), false)
	}
}

func TestFencedWriteEndsItsGrant(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: echo})
	held := owned(t, node, "a")
	outdated := held
	outdated.Token = "1"
	expectError(t, errOf(node.Put(ctx, "a", "stale", hedgerow.Fence(outdated))), hedgerow.ErrFenced, "")
	expectError(t, held.Err(), hedgerow.ErrClaimLost, "has taken it")
	must(node.Put(ctx, "a", "current", hedgerow.Fence(owned(t, node, "a"))))
}

func TestLostGrantStaysInUseForItsWorkAndThenPassesToTheStandby(t *testing.T) {
	ctx, proxy := beginAttached(t)
	first := attach(t, proxy.URL, hedgerow.AttachConfig{})
	terms, mayReturn := make(chan hedgerow.Held, 10), make(chan struct{})
	task := func(ctx context.Context, held hedgerow.Held) error {
		terms <- held
		<-mayReturn
		return nil
	}
	leading := inBackground(func() error { return first.WhileLeader(ctx, task) })
	term := receive(t, terms)
	standby := attach(t, proxy.node(), hedgerow.AttachConfig{})
	go standby.WhileLeader(ctx, task)
	proxy.awaitRenewals(t, 2)
	expect(t, []bool{first.IsLeader(), standby.IsLeader()}, "[true false]")

	closedAt := time.Now()
	closed := inBackground(first.Close)
	next := receive(t, terms)
	expect(t, time.Since(closedAt) >= time.Second, true)
	expect(t, []bool{next.Token > term.Token, first.IsLeader(), standby.IsLeader()}, "[true false true]")
	expectError(t, term.Err(), hedgerow.ErrStopped, "closed")
	close(mayReturn)
	expect(t, []error{receive(t, leading), receive(t, closed)}, "[<nil> <nil>]")
	expect(t, len(proxy.seen("Detach")), 1)
}

func TestProcessAttachesAgainAfterItsAttachmentEndsAndAtAnotherNode(t *testing.T) {
	ctx, proxy := beginAttached(t)
	var log logRecorder
	gaps := make(chan *hedgerow.AttachedNode, 100)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{
		Config: log.config(), OnKey: echo, OnGap: func(_ context.Context, node *hedgerow.AttachedNode) { gaps <- node },
	})
	held, address := owned(t, node, "a"), node.Address()
	expect(t, len(gaps), 0)
	must(bareAt(proxy.node()).Detach(ctx, &pb.DetachRequest{Attachment: proxy.lastRenewal().Attachment}))
	receive(t, held.Context().Done())
	held = owned(t, node, "a")
	expect(t, log.count("attaching again"), 1)

	others, _ := startAttachable(t, 1, "--shards", "11")
	proxy.route(others[0])
	receive(t, held.Context().Done())
	expectError(t, held.Err(), hedgerow.ErrClaimLost, "is lost")
	expect(t, strings.HasSuffix(owned(t, node, "a").Name, fmt.Sprint(hedgerow.ShardOf("a", 11))), true)
	expect(t, []any{node.Address() != address, log.count("(wrong_node)"), receive(t, gaps) == node}, "[true 1 true]")
	expect(t, string(must(node.SendToOwner(ctx, "a", []byte("again")))), "again")
}

func TestSilentStreamIsReplacedAndReportedAsAGap(t *testing.T) {
	ctx, proxy := beginAttached(t)
	var gaps atomic.Int32
	node := attach(t, proxy.URL, hedgerow.AttachConfig{
		OnKey: echo, OnGap: func(context.Context, *hedgerow.AttachedNode) { gaps.Add(1) },
	})
	held := owned(t, node, "a")
	must(node.SendToOwner(ctx, "a", nil))
	proxy.set("WatchAttachment", func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() })
	proxy.cut("WatchAttachment")
	until(t, "the break is reported", func() bool { return gaps.Load() == 1 && len(proxy.seen("WatchAttachment")) == 2 })
	proxy.set("WatchAttachment", nil)
	until(t, "the new stream is reported", func() bool { return gaps.Load() >= 2 })
	const envelope = 5
	third := decode(proxy.seen("WatchAttachment")[2].body[envelope:], &pb.WatchAttachmentRequest{})
	expect(t, []any{third.Sequence, third.Received, held.Err()}, "[3 1 <nil>]")
	expect(t, string(must(node.SendToOwner(ctx, "a", []byte("again")))), "again")
}

func TestWaitingTasksMakeNoRequests(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{})
	var started atomic.Int32
	for i := range 1000 {
		go node.WhileOwner(ctx, fmt.Sprint("tenant-", i), func(ctx context.Context, _ hedgerow.Held) error {
			started.Add(1)
			<-ctx.Done()
			return nil
		})
	}
	until(t, "all tasks run", func() bool { return started.Load() == 1000 })
	expect(t, len(proxy.seen("Owner")), 0)
	expect(t, len(proxy.renewals()) < 500, true)
}

func TestNoGoroutineOutlastsClose(t *testing.T) {
	ctx, proxy := beginAttached(t)
	// Goroutines inherit the label of the one that starts them.
	count := func() int {
		var profile bytes.Buffer
		pprof.Lookup("goroutine").WriteTo(&profile, 1)
		return strings.Count(profile.String(), `"process":"closing"`)
	}
	var node *hedgerow.AttachedNode
	var tasks sync.WaitGroup
	pprof.Do(ctx, pprof.Labels("process", "closing"), func(ctx context.Context) {
		handling := make(chan struct{}, 2)
		wait := func(ctx context.Context, _ hedgerow.Message) ([]byte, error) {
			handling <- struct{}{}
			<-ctx.Done()
			return nil, nil
		}
		node = attach(t, proxy.node(), hedgerow.AttachConfig{OnKey: wait, OnBroadcast: wait})
		expect(t, node.Observe(ctx, func([]*hedgerow.MemberStatus) {}), nil)
		expect(t, node.ObserveOwned(ctx, func(hedgerow.OwnedChange) {}), nil)
		for _, call := range []func(){
			func() { node.WhileLeader(ctx, func(context.Context, hedgerow.Held) error { return nil }) },
			func() { node.SendToOwner(ctx, "a", nil) },
			func() { node.Broadcast(ctx, nil) },
		} {
			tasks.Add(1)
			go func() { defer tasks.Done(); call() }()
		}
		receive(t, handling)
		receive(t, handling)
		until(t, "the process leads", node.IsLeader)
	})
	expect(t, count() > 0, true)
	node.Client.Close()
	tasks.Wait()
	until(t, "all goroutines have ended", func() bool { return count() == 0 })
	expectError(t, errOf(node.Members(ctx)), hedgerow.ErrStopped, "closed")
	expect(t, []any{node.IsLeader(), node.Leader()}, "[false ]")
}

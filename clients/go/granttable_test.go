package hedgerow

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

// granting is a response with the leadership and shard 3, each for an hour. An empty token is omitted.
func granting(leaderToken, shardToken string) *pb.RenewAttachmentResponse {
	held := &pb.Grants{LeaderToken: leaderToken}
	if shardToken != "" {
		held.ShardTokens = map[uint32]string{3: shardToken}
	}
	return &pb.RenewAttachmentResponse{Held: held, LeaderLease: durationpb.New(time.Hour), ShardsLease: durationpb.New(time.Hour)}
}

func TestGrantTableAppliesResponsesInOrderAndNeverRevivesAToken(t *testing.T) {
	t.Parallel()
	var table grantTable
	apply := func(what string, sequence uint64, age time.Duration, response *pb.RenewAttachmentResponse, want string) {
		t.Helper()
		lost, gained := table.apply(sequence, time.Now().Add(-age), response)
		slices.Sort(lost)
		slices.Sort(gained)
		if got := fmt.Sprint("lost ", lost, ", gained ", gained); got != want {
			t.Fatalf("%s: got %s, want %s", what, got, want)
		}
	}
	apply("first grants", 2, 0, granting("1", "1"), "lost [], gained [-1 3]")
	apply("an overtaken response", 1, 0, granting("", ""), "lost [], gained []")
	apply("a renewal", 3, 0, granting("1", "1"), "lost [], gained []")
	apply("an omitted grant", 4, 0, granting("", "1"), "lost [-1], gained []")
	apply("a new token", 5, 0, granting("", "2"), "lost [3], gained [3]")
	table.shardsUntil = time.Now()
	apply("a response after the deadline", 6, 0, granting("2", "2"), "lost [3], gained [-1]")
	apply("the lost token again", 7, 0, granting("2", "2"), "lost [], gained []")
	apply("a response that took longer than its lease", 8, 2*time.Hour, granting("2", "3"), "lost [], gained []")
	if lost := table.expire(); !slices.Equal(lost, []grantSubject{leadership}) {
		t.Fatalf("the lease does not count from the request: lost %v", lost)
	}
	apply("a token that came too late once", 9, 0, granting("", "3"), "lost [], gained []")
}

func TestShardThatReturnsIsUnusableUntilTheObserversHaveSeenItsLoss(t *testing.T) {
	t.Parallel()
	grants := newGrantSet(func() {}, func([]grantSubject, time.Duration) string { return "expired" }, &serialQueue{gate: &gate{}})
	defer grants.close()
	grants.begin(&pb.AttachResponse{Shards: 7})
	shard := func(uint32) grantSubject { return 3 }
	dropping, stopDropping := context.WithCancel(t.Context())
	defer stopDropping()
	grants.observe(t.Context(), func(change OwnedChange) {
		if change.Lost.subjects[3] {
			<-dropping.Done()
		}
	})
	grants.apply(1, time.Now(), granting("", "1"))
	if grants.find(shard) == nil {
		t.Fatal("the first grant is not usable")
	}
	grants.apply(2, time.Now(), granting("", "2"))
	if grants.find(shard) != nil {
		t.Fatal("the second grant is usable while the process has the state of the first")
	}
	second, _ := grants.use(shard)
	stopDropping()
	<-second.usable
}

func TestKeyTurnsFollowTheirOrderWhenAWaiterLeaves(t *testing.T) {
	t.Parallel()
	var turns keyTurns
	first, second, third, other := turns.enqueue("a"), turns.enqueue("a"), turns.enqueue("a"), turns.enqueue("b")
	turns.leave("a", second)
	if !isClosed(first) || isClosed(third) || !isClosed(other) {
		t.Fatal("the turn of a is not with the first, or b waits")
	}
	turns.leave("a", first)
	<-third
	turns.leave("a", third)
	turns.leave("b", other)
	if len(turns.queues) != 0 {
		t.Fatalf("idle keys remain: %v", turns.queues)
	}
}

func TestResultsShareRequestsWithinTheirLimits(t *testing.T) {
	t.Parallel()
	sender := resultSender{inFlight: maxResultRequests}
	for _, size := range slices.Concat(make([]int, 300), []int{1 << 20, 200 << 10, 56 << 10, 1}) {
		sender.add(outgoingResult{DeliveryResult: &pb.DeliveryResult{Result: &pb.DeliveryResult_Reply{Reply: make([]byte, size)}}})
	}
	var counts []int
	for results := sender.take(); len(results) > 0; results = sender.take() {
		counts = append(counts, len(results))
	}
	if want := []int{256, 44, 1, 2, 1}; !slices.Equal(counts, want) {
		t.Fatalf("got %v, want %v", counts, want)
	}
}

func TestWorkerLosesItsLeaseAndNoShard(t *testing.T) {
	t.Parallel()
	grants := newGrantSet(func() {}, func([]grantSubject, time.Duration) string { return "expired" }, &serialQueue{gate: &gate{}})
	defer grants.close()
	grants.begin(&pb.AttachResponse{IsWorker: proto.Bool(true)})
	grants.apply(1, time.Now(), granting("", "1"))
	grant := grants.find(func(uint32) grantSubject { return 3 })
	grants.apply(2, time.Now(), granting("", ""))
	if cause := context.Cause(grant.ctx); !strings.Contains(fmt.Sprint(cause), "the worker's lease is lost") {
		t.Fatalf("the cause is %v", cause)
	}
}

package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

func values(entries iter.Seq2[hedgerow.Entry, error]) (all []string) {
	for entry, err := range entries {
		all = append(all, must(entry, err).Value)
	}
	return all
}

func has(ctx context.Context, client *hedgerow.Client, key string) bool {
	_, found, err := client.Get(ctx, key)
	return must(found, err)
}

func TestPutWithOutdatedVersionConflicts(t *testing.T) {
	ctx, client := begin(t)
	first := must(client.Put(ctx, "cas", "1", hedgerow.IfVersion("")))
	second := must(client.Put(ctx, "cas", "2", hedgerow.IfVersion(first.Version)))
	_, err := client.Put(ctx, "cas", "3", hedgerow.IfVersion(first.Version))
	var conflict *hedgerow.Error
	if !errors.As(err, &conflict) || !errors.Is(err, hedgerow.ErrConflict) || conflict.Current != second.Version {
		t.Fatalf("got %#v", err)
	}
	expect(t, values(client.History(ctx, "cas")), "[2 1]")
}

func TestDeleteKeepsHistoryAndPurgeRemovesIt(t *testing.T) {
	ctx, client := begin(t)
	for _, key := range []string{"gone/a", "gone/b", "gone/c"} {
		must(client.Put(ctx, key, "v"))
	}
	must(client.Delete(ctx, "gone/a"))
	must(client.Purge(ctx, "gone/b"))
	expect(t, slices.Contains(values(client.History(ctx, "gone/a")), "v"), true)
	expect(t, slices.Contains(values(client.History(ctx, "gone/b")), "v"), false)
	expect(t, maps.Collect(client.Keys(ctx, "gone/")), "map[gone/c:<nil>]")
	expect(t, must(client.DeletePrefix(ctx, "gone/")), 1)
	expect(t, has(ctx, client, "gone/c"), false)
	// The client itself must refuse, since a node of 0.11.0 does not. No node names Go's option.
	expectError(t, errOf(client.PurgePrefix(ctx, "gone")), hedgerow.ErrInvalidArgument, "the option Partial")
	expectError(t, errOf(client.DeletePrefix(ctx, "gone")), hedgerow.ErrInvalidArgument, "the option Partial")
	expectError(t, errOf(client.Purge(ctx, "gone", hedgerow.Partial())), hedgerow.ErrInvalidArgument, "no option Partial")
	expect(t, must(client.DeletePrefix(ctx, "gone/x", hedgerow.Partial())), 0)
	expect(t, must(client.PurgePrefix(ctx, "gone/x", hedgerow.Partial())), 0)
	must(client.PurgePrefix(ctx, "gone/"))
	expect(t, slices.Contains(values(client.History(ctx, "gone/c")), "v"), false)
}

func TestTransactionWritesAllOrNothing(t *testing.T) {
	ctx, client := begin(t)
	old := must(client.Put(ctx, "txn/old", "0"))
	txn := hedgerow.Txn{
		If:     map[string]string{"txn/old": "another"},
		Put:    []hedgerow.KeyValue{{Key: "txn/a", Value: "1"}, {Key: "txn/b", Value: "2", TTL: time.Hour}},
		Delete: []string{"txn/old"},
	}
	expectError(t, errOf(client.Transact(ctx, txn)), hedgerow.ErrConflict, "")
	expect(t, values(client.List(ctx, "txn/")), "[0]")
	txn.If["txn/old"] = old.Version
	must(client.Transact(ctx, txn))
	expect(t, values(client.List(ctx, "txn/")), "[1 2]")
}

func TestKeyWithTTLExpires(t *testing.T) {
	ctx, client := begin(t)
	must(client.Put(ctx, "ttl", "v", hedgerow.TTL(time.Second)))
	until(t, "the key expires", func() bool { return !has(ctx, client, "ttl") })
}

func TestEphemeralKeysArePutAgainAfterLossAndEndWithClient(t *testing.T) {
	ctx, other := begin(t)
	var client *hedgerow.Client
	client = connect(t, hedgerow.Config{OnEphemeralLost: func(ctx context.Context) error {
		return errOf(client.Put(ctx, "ephemeral", "again", hedgerow.Ephemeral()))
	}})
	must(client.Put(ctx, "ephemeral", "first", hedgerow.Ephemeral()))
	for _, lock := range must(bare().Claims(ctx, &pb.ClaimsRequest{})).Locks {
		if strings.HasPrefix(lock.Name, "hedgerow/ephemeral/client/") {
			must(bare().RevokeLock(ctx, &pb.RevokeLockRequest{Name: lock.Name}))
		}
	}
	until(t, "the key is put again", func() bool { return slices.Contains(values(other.List(ctx, "ephemeral")), "again") })
	client.Close()
	until(t, "the key is purged", func() bool { return !has(ctx, other, "ephemeral") })
}

func TestLostResponseWritesOnceAndNeverRepeatsWriteWithoutID(t *testing.T) {
	ctx, _ := begin(t)
	lossy := &network{}
	client := connect(t, hedgerow.Config{Transport: lossy})
	must(client.Delete(ctx, "once/other")) // reads the log's time
	lossy.losses.Store(2)
	must(client.Put(ctx, "once", "v"))
	expect(t, values(client.History(ctx, "once")), "[v]")
	lossy.losses.Store(1)
	expectError(t, errOf(client.Put(ctx, "once", "v", hedgerow.NoAppend())), hedgerow.ErrOutcomeUnknown, "broke")
	lossy.losses.Store(1)
	expectError(t, errOf(client.Send(ctx, nil)), hedgerow.ErrOutcomeUnknown, "broke")
}

func TestValuesOverOnePageAreListedAndMirroredWhole(t *testing.T) {
	ctx, client := begin(t)
	mirror := must(client.Mirror(ctx, "large/"))
	var txn hedgerow.Txn
	for i := range 3 {
		txn.Put = append(txn.Put, hedgerow.KeyValue{Key: fmt.Sprint("large/", i), Value: strings.Repeat("x", 700_000)})
	}
	must(client.Transact(ctx, txn))
	expect(t, len(values(client.List(ctx, "large/"))), 3)
	until(t, "the mirror has entries", func() bool { return len(mirror.Entries()) > 0 })
	expect(t, len(mirror.Entries()), 3)
}

func TestBrokenWatchContinuesWithoutGapOrRepetition(t *testing.T) {
	ctx, writer := begin(t)
	flaky := &network{}
	client := connect(t, hedgerow.Config{Transport: flaky})
	first := must(writer.Put(ctx, "watched", "0"))
	must(writer.Put(ctx, "watched", "1"))
	var seen []string
	for entry, err := range client.WatchFrom(ctx, "watched", first.ID) {
		if seen = append(seen, must(entry, err).Value); len(seen) == 4 {
			break
		}
		flaky.cut(true)
		must(writer.Put(ctx, "watched", fmt.Sprint(len(seen)+1)))
		flaky.cut(false)
	}
	expect(t, seen, "[1 2 3 4]")
}

func TestWatchYieldsOnlyNewVersionsAndEndsWithContext(t *testing.T) {
	ctx, client := begin(t)
	must(client.Put(ctx, "news", "old"))
	must(client.Put(ctx, "news", "old, and sent again by each stream", hedgerow.NoAppend()))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for ctx.Err() == nil {
			client.Put(ctx, "news", "new") // fails only after the cancellation
			time.Sleep(100 * time.Millisecond)
		}
	}()
	var end error
	for entry, err := range client.Watch(ctx, "news") {
		if end = err; err == nil {
			expect(t, entry.Value, "new")
			cancel()
		}
	}
	expectError(t, end, context.Canceled, "")
}

func TestMirrorReportsOutageAndCatchesUp(t *testing.T) {
	ctx, writer := begin(t)
	flaky := &network{}
	client := connect(t, hedgerow.Config{Transport: flaky})
	must(writer.Put(ctx, "flags/a", "1"))
	updates := make(chan []hedgerow.Change, 10)
	mirror := must(client.Mirror(ctx, "flags/", hedgerow.OnChange(func(changes []hedgerow.Change) { updates <- changes })))
	flaky.cut(true)
	until(t, "the mirror reports the outage", func() bool { return mirror.Err() != nil })
	must(writer.Transact(ctx, hedgerow.Txn{Put: []hedgerow.KeyValue{{Key: "flags/b", Value: "2"}}, Delete: []string{"flags/a"}}))
	entry, _ := mirror.Get("flags/a")
	expect(t, entry.Value, "1")

	flaky.cut(false)
	changes := receive(t, updates)
	expect(t, []any{changes[0].Previous.Value, changes[0].Entry, changes[1].Previous, changes[1].Entry.Value}, "[1 <nil> <nil> 2]")
	expect(t, slices.Collect(maps.Keys(mirror.Entries())), "[flags/b]")
	// After a stall the batch is too old for that, and only a later one syncs the mirror.
	until(t, "the mirror is synced", func() bool { return mirror.Err() == nil })
	client.Close()
	until(t, "the mirror is closed", func() bool { return errors.Is(mirror.Err(), hedgerow.ErrStopped) })
}

// The mirror and its watch notice the close in either order, so the test has many mirrors.
func TestCloseLogsNoOutageOfMirrors(t *testing.T) {
	ctx, _ := begin(t)
	var logged logRecorder
	config := logged.config()
	config.Addresses, config.Token = addresses, token
	for range 10 {
		client := must(hedgerow.Connect(config))
		for range 20 {
			must(client.Mirror(ctx, "quiet/"))
		}
		client.Close()
	}
	expect(t, logged.count("the client is closed"), 0)
}

// Compare the two: go test -run '^$' -bench Put -count 5
func BenchmarkPut(b *testing.B) {
	client, generated := connect(b, hedgerow.Config{}), bare()
	b.Run("client", func(b *testing.B) {
		for b.Loop() {
			must(client.Put(b.Context(), "bench", "v"))
		}
	})
	b.Run("generated", func(b *testing.B) {
		for b.Loop() {
			must(generated.Put(b.Context(), &pb.PutRequest{Key: "bench", Value: "v"}))
		}
	})
}

package hedgerow_test

import (
	"cmp"
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
)

func addOne(_ context.Context, value string, _ bool) (string, error) {
	count, err := strconv.Atoi(cmp.Or(value, "0"))
	return strconv.Itoa(count + 1), err
}

func failWith(err error) hedgerow.ChangeFunc {
	return func(context.Context, string, bool) (string, error) { return "", err }
}

func newest(ctx context.Context, client *hedgerow.Client, key string) hedgerow.Entry {
	entry, _, err := client.Get(ctx, key)
	return must(entry, err)
}

func TestUpdateCreatesOrChangesAKeyAndWritesNothingAfterAnError(t *testing.T) {
	ctx, client := begin(t)
	key := t.Name()
	expect(t, must(client.Update(ctx, key, failWith(hedgerow.ErrNoChange))), hedgerow.Updated{})
	must(client.Update(ctx, key, addOne))
	updated := must(client.Update(ctx, key, addOne))
	version := newest(ctx, client, key).Version
	expect(t, updated, hedgerow.Updated{Value: "2", Version: version, Changed: true})

	conflict := errOf(client.Put(ctx, key, "v", hedgerow.IfVersion("old")))
	expect(t, errOf(client.Update(ctx, key, failWith(conflict))) == conflict, true)
	expectError(t, errOf(client.Update(ctx, key, addOne, hedgerow.ID("x"))), hedgerow.ErrInvalidArgument, "no option ID")
	expectError(t, errOf(client.Update(ctx, key, nil)), hedgerow.ErrInvalidArgument, "give a function")
	expect(t, must(client.Update(ctx, key, failWith(hedgerow.ErrNoChange))), hedgerow.Updated{Value: "2", Version: version})
}

func TestConcurrentUpdatesOfOneClientTakeTurnsWithoutAConflict(t *testing.T) {
	ctx, client := begin(t)
	var calls atomic.Int32
	var callers sync.WaitGroup
	for range 20 {
		callers.Add(1)
		go func() {
			defer callers.Done()
			must(client.Update(ctx, t.Name(), func(ctx context.Context, value string, found bool) (string, error) {
				calls.Add(1)
				return addOne(ctx, value, found)
			}))
		}()
	}
	callers.Wait()
	expect(t, []any{newest(ctx, client, t.Name()).Value, calls.Load()}, []any{"20", 20})
}

func TestAWaitingUpdateEndsWithItsContextAndANestedOneIsRefused(t *testing.T) {
	ctx, client := begin(t)
	key := t.Name()
	must(client.Update(ctx, key, func(inner context.Context, _ string, _ bool) (string, error) {
		expectError(t, errOf(client.Update(inner, key, addOne)), hedgerow.ErrInvalidArgument, "change of the same key")
		must(client.Update(inner, key+"/other", addOne))
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		expectError(t, errOf(client.Update(short, key, addOne)), hedgerow.ErrOverloaded, "not started in time")
		canceled, cancel := context.WithCancel(ctx)
		time.AfterFunc(20*time.Millisecond, cancel)
		expectError(t, errOf(client.Update(canceled, key, addOne)), context.Canceled, "Update")
		return "10", nil
	}))
	expect(t, must(client.Update(ctx, key, addOne)).Value, "11")
}

func TestUpdateKeepsATTLAndAnEphemeralKeyNeedsItsOption(t *testing.T) {
	ctx, client := begin(t)
	key := t.Name()
	after := func(options ...hedgerow.WriteOption) hedgerow.Entry {
		must(client.Update(ctx, key, addOne, options...))
		return newest(ctx, client, key)
	}
	expect(t, after(hedgerow.TTL(time.Hour)).TTL, time.Hour)
	expect(t, after().TTL, time.Hour)
	expect(t, after(hedgerow.TTL(2*time.Hour)).TTL, 2*time.Hour)
	expect(t, after(hedgerow.Ephemeral()).Ephemeral, true)
	expectError(t, errOf(client.Update(ctx, key, addOne)), hedgerow.ErrInvalidArgument, "give Ephemeral()")
	stale := hedgerow.Fence(hedgerow.Held{Name: key, Token: "1"})
	expectError(t, errOf(client.Update(ctx, key, addOne, hedgerow.Ephemeral(), stale)), hedgerow.ErrFenced, "token")
	expect(t, newest(ctx, client, key).Value, "4")
}

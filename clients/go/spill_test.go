package hedgerow_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"hedgerow"
)

// allRecords returns the records before the error.
func allRecords(ctx context.Context, store *hedgerow.SpillStore, options ...hedgerow.SpillReadOption) (all []string, err error) {
	for record, err := range store.Records(ctx, options...) {
		if err != nil {
			return all, err
		}
		all = append(all, string(record))
	}
	return all, nil
}

func TestRecordsOfConcurrentAppendsReturnOnceAndInOrderAtAnotherNode(t *testing.T) {
	ctx, client := begin(t)
	store := must(client.Spill(ctx, t.Name()))
	defer store.Close()
	const goroutines, each = 4, 1000
	writer := store.Writer(ctx)
	var appends sync.WaitGroup
	for g := range goroutines {
		appends.Add(1)
		go func() {
			defer appends.Done()
			var record []byte
			for i := range each {
				record = fmt.Appendf(record[:0], "%d %d %01000d", g, i, 0)
				if err := writer.Append(record); err != nil {
					t.Error(err)
				}
			}
		}()
	}
	appends.Wait()
	expect(t, writer.Close(), nil)

	other := connect(t, hedgerow.Config{Addresses: addresses[1:], Token: readOnlyToken})
	expectError(t, errOf(other.FindSpill(ctx, t.Name())), hedgerow.ErrNotFound, "")
	found := must(other.FindSpill(ctx, store.Handle()))
	expect(t, found.Name(), t.Name())
	var batches []hedgerow.SpillBatch
	for batch, err := range found.Batches(ctx) {
		batches = append(batches, must(batch, err))
	}
	expect(t, len(batches) >= 4, true)
	next, index := make([]int, goroutines), int64(0)
	for _, batch := range batches { // they outlast their iteration
		expect(t, batch.First, index)
		for i := range batch.Len() {
			g := int(batch.At(i)[0] - '0')
			expect(t, string(batch.At(i)), fmt.Sprintf("%d %d %01000d", g, next[g], 0))
			next[g]++
		}
		index += int64(batch.Len())
	}
	expect(t, index, goroutines*each)
}

func TestReadAndStatsBesideAnOpenWriterMissNoRecord(t *testing.T) {
	ctx, client := begin(t)
	store := must(client.Spill(ctx, t.Name(), hedgerow.MemoryBytes(1<<20), hedgerow.DiskBytes(0), hedgerow.Expiry(patience)))
	defer store.Close()
	expect(t, len(must(allRecords(ctx, store))), 0)
	writer := store.Writer(ctx)
	expect(t, errors.Join(writer.Append([]byte("a")), writer.Append(nil)), nil)
	stats := must(store.Stats(ctx))
	expect(t, []any{stats.Records, stats.Bytes, stats.LocalMemory.Records, stats.Limits}, "[2 1 2 {1048576 0 1m0s}]")
	expect(t, writer.Append([]byte("c")), nil)
	expect(t, strings.Join(must(allRecords(ctx, store)), ","), "a,,c")
	expect(t, must(allRecords(ctx, store, hedgerow.StartAt(2))), "[c]")
	expect(t, must(allRecords(ctx, store, hedgerow.StartAt(3))), "[]")
	for record := range store.Records(ctx) {
		expect(t, cap(record), 1) // an append must not overwrite the next record
		break
	}
}

func TestRecordAboveABatchTravelsAloneAndOneAboveTheMaximumIsRefused(t *testing.T) {
	ctx, client := begin(t)
	store := must(client.Spill(ctx, t.Name(), hedgerow.MemoryBytes(32<<20), hedgerow.DiskBytes(0)))
	defer store.Close()
	expect(t, store.MaxRecordBytes(), 2<<20)
	writer, largest := store.Writer(ctx), bytes.Repeat([]byte("x"), 2<<20)
	expectError(t, writer.Append(append(largest, 'x')), hedgerow.ErrTooLarge, "at most 2097152")
	expect(t, errors.Join(writer.Append([]byte("a")), writer.Append(largest), writer.Append([]byte("b"))), nil)
	expect(t, strings.Join(must(allRecords(ctx, store)), "") == "a"+string(largest)+"b", true)
}

func TestLostResponsesDuplicateNoRecord(t *testing.T) {
	ctx, _ := begin(t)
	network := &network{}
	store := must(connect(t, hedgerow.Config{Transport: network}).Spill(ctx, t.Name()))
	defer store.Close()
	writer := store.Writer(ctx)
	for _, record := range []string{"a", "b", "c"} {
		network.losses.Store(2)
		expect(t, errors.Join(writer.Append([]byte(record)), writer.Flush()), nil)
	}
	network.losses.Store(2)
	expect(t, must(allRecords(ctx, store)), "[a b c]")
}

func TestCloseOfAWriterWithoutSpaceCountsTheMissingRecords(t *testing.T) {
	ctx, client := begin(t)
	store := must(client.Spill(ctx, t.Name(), hedgerow.MemoryBytes(100_000), hedgerow.DiskBytes(0)))
	defer store.Close()
	writer := store.Writer(ctx)
	for range 900 {
		expect(t, writer.Append(make([]byte, 1000)), nil)
	}
	expectError(t, writer.Flush(), hedgerow.ErrNoSpace, "")
	stored := must(store.Stats(ctx)).Records
	expectError(t, writer.Close(), hedgerow.ErrNoSpace, "900 records may be missing")
	expectError(t, writer.Append(nil), hedgerow.ErrNotFound, "is closed")
	expect(t, stored > 0 && stored < 900, true)
	var read int64
	for _, err := range store.Records(ctx) {
		expect(t, err, nil)
		read++
	}
	expect(t, read, stored)
}

func TestClosedStoreIsNotFoundAlsoWhenItsNameIsUsedAgain(t *testing.T) {
	ctx, client := begin(t)
	store := must(client.Spill(ctx, t.Name()))
	found, writer := must(client.FindSpill(ctx, t.Name())), store.Writer(ctx)
	expect(t, errors.Join(writer.Append([]byte("a")), store.Close(), store.Close()), nil)
	next := must(client.Spill(ctx, t.Name()))
	defer next.Close()
	late := found.Writer(ctx)
	expect(t, late.Append([]byte("b")), nil)
	for _, err := range []error{
		writer.Append(nil), writer.Flush(), store.Writer(ctx).Append(nil), errOf(store.Stats(ctx)), errOf(allRecords(ctx, store)),
		late.Close(), errOf(found.Stats(ctx)), errOf(allRecords(ctx, found)),
	} {
		expectError(t, err, hedgerow.ErrNotFound, "")
	}
	expect(t, []any{writer.Close(), must(next.Stats(ctx)).Records}, "[<nil> 0]")
}

func TestCloseOfTheClientFlushesItsWriters(t *testing.T) {
	ctx, reader := begin(t)
	client := connect(t, hedgerow.Config{})
	store := must(client.Spill(ctx, t.Name(), hedgerow.Expiry(2*patience)))
	writer := store.Writer(ctx)
	expect(t, errors.Join(writer.Append([]byte("a")), client.Close()), nil)
	found := must(reader.FindSpill(ctx, store.Handle()))
	defer found.Close()
	until(t, "the record is stored", func() bool { return must(found.Stats(ctx)).Records == 1 })
	expectError(t, store.Writer(ctx).Append(nil), hedgerow.ErrStopped, "")
}

func TestBadInputOfASpillStoreNamesItsFix(t *testing.T) {
	ctx, client := begin(t)
	store := must(client.Spill(ctx, t.Name(), hedgerow.MemoryBytes(1<<20)))
	defer store.Close()
	expectError(t, errOf(client.Spill(ctx, store.Handle())), hedgerow.ErrInvalidArgument, "FindSpill")
	expectError(t, errOf(client.Spill(ctx, "a", hedgerow.DiskBytes(-1))), hedgerow.ErrInvalidArgument, "DiskBytes is -1")
	expectError(t, errOf(client.Spill(ctx, "a", hedgerow.Expiry(30))), hedgerow.ErrInvalidArgument, "")
	expectError(t, errOf(client.Spill(ctx, t.Name(), hedgerow.MemoryBytes(2<<20))), hedgerow.ErrOtherLimit, "")
	expectError(t, errOf(allRecords(ctx, store, hedgerow.StartAt(-1))), hedgerow.ErrInvalidArgument, "StartAt is -1")
}

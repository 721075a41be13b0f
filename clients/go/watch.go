package hedgerow

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// ID of the version that NoAppend replaces. No stream can start after it.
const noAppendID = "-"

// errLoopExited ends a stream whose consumer has left its loop.
var errLoopExited = errors.New("the consumer has left its loop")

// Batch has versions of keys with a prefix: all of a transaction's, or none.
type Batch struct {
	Entries []Entry
	// Position after this batch, for [Client.WatchPrefix].
	Cursor string
	// Whether the watch has reached the end of the log. The entries so far then form a consistent snapshot.
	Synced bool
	// Not nil while the node cannot read its database. The watch continues by itself.
	Outage error
}

// Watch yields each version of a key that is written after this call, once and in order. The client's later writes of the
// key wait for its start, so even a loop that begins after them gets them. A second loop starts a new watch. A watch
// continues at another node when one fails, and through any outage. An error is the last item, also after the end of ctx.
// Only its start fails during an outage, like [Client.Get], since a late start would miss versions.
//
// A client's watches share one stream, so it can have thousands. A slow loop delays no other, and misses no version.
func (c *Client) Watch(ctx context.Context, key string) iter.Seq2[Entry, error] {
	return c.watchKey(ctx, key, watchStart{})
}

// WatchInitial works like [Client.Watch], and yields the current value first. If the key is absent or deleted, the first
// entry is its next version. It waits for a database that is down.
func (c *Client) WatchInitial(ctx context.Context, key string) iter.Seq2[Entry, error] {
	return c.watchKey(ctx, key, watchStart{initial: true})
}

// WatchFrom works like [Client.Watch], and starts after the version with this id. With an empty id it starts with the
// oldest version. It waits for a database that is down.
func (c *Client) WatchFrom(ctx context.Context, key, id string) iter.Seq2[Entry, error] {
	return c.watchKey(ctx, key, watchStart{fromID: &id})
}

// WatchPrefix yields the keys with a prefix, then each change in the order of the commits. With the cursor of a batch it
// yields only later changes. It survives outages like [Client.Watch]. After [ErrExpired], start again without a cursor.
func (c *Client) WatchPrefix(ctx context.Context, prefix, cursor string) iter.Seq2[Batch, error] {
	if failure := c.failPureStep(); failure != nil {
		return onlyError[Batch](failure)
	}
	var unused atomic.Pointer[prefixStart]
	if cursor == "" {
		unused.Store(c.startPrefix(ctx, prefix))
	}
	return func(yield func(Batch, error) bool) {
		ctx, stop := c.programWaits.bind(ctx)
		defer stop()
		last, isFirst := Batch{Cursor: cursor}, true
		receive := func(batch Batch, _ time.Time) error {
			isHeartbeat := !isFirst && len(batch.Entries) == 0 && batch.Cursor == last.Cursor &&
				batch.Synced == last.Synced && (batch.Outage == nil) == (last.Outage == nil)
			last, isFirst = Batch{Cursor: batch.Cursor, Synced: batch.Synced, Outage: batch.Outage}, false
			if !isHeartbeat && !yield(batch, nil) {
				return errLoopExited
			}
			return nil
		}
		var err error
		if start := unused.Swap(nil); start != nil {
			err = start.follow(receive)
		}
		if err == nil {
			err = c.followPrefix(ctx, prefixWatch{prefix: prefix, cursor: last.Cursor}, receive)
		}
		if err != errLoopExited {
			yield(Batch{}, err)
		}
	}
}

type prefixWatch struct {
	prefix, cursor string
	// Whether the node reports when it sent each response.
	timed bool
	// See the fields of resumedStream.
	onOutage     func(*Error)
	neverGivesUp bool
}

// followPrefix passes whole batches to receive, including heartbeats, with the time at which each is too old for a mirror.
func (c *Client) followPrefix(ctx context.Context, w prefixWatch, receive func(Batch, time.Time) error) error {
	var collected []Entry
	outages := 0
	responses := resumedStream[pb.WatchPrefixResponse]{
		client: c, what: "Watch", onOutage: w.onOutage, neverGivesUp: w.neverGivesUp,
		open: func(ctx context.Context, e *endpoint) responseStream[pb.WatchPrefixResponse] {
			collected, outages = nil, 0
			return e.watchPrefix(ctx, &pb.WatchPrefixRequest{Prefix: w.prefix, Cursor: w.cursor, Heartbeats: true, Timed: &w.timed})
		},
	}
	return responses.follow(ctx, func(response *pb.WatchPrefixResponse) error {
		collected = slices.Grow(collected, len(response.Entries))
		for _, entry := range response.Entries {
			collected = append(collected, entryOf(entry))
		}
		if response.Partial {
			return nil
		}
		batch := Batch{Entries: collected, Cursor: response.Cursor, Synced: response.Synced}
		collected, w.cursor = nil, response.Cursor
		if outage := response.Outage; outage == nil {
			outages = 0
		} else {
			outages++
			batch.Outage = newError(Code(outage.Code), nil, "%s", outage.Message)
		}
		if err := receive(batch, responses.stream.freshUntil(response.Elapsed)); err != nil || outages < 2 {
			return err
		}
		return newError(ErrUnavailable, nil, "%s", response.Outage.Message) // another node may reach the database
	})
}

// watchStart is the start of a key's watch. The zero value selects only new versions.
type watchStart struct {
	fromID  *string
	initial bool
	// With initial: whether an absent or deleted key yields a deletion first. Such a watch starts only with its loop.
	absence bool
}

func (c *Client) watchKey(ctx context.Context, key string, start watchStart) iter.Seq2[Entry, error] {
	if failure := c.failPureStep(); failure != nil {
		return onlyError[Entry](failure)
	}
	var unused atomic.Pointer[keyStart]
	if start.fromID == nil && !start.absence {
		unused.Store(c.startKey(ctx, key, start))
	}
	return func(yield func(Entry, error) bool) {
		ctx, stop := c.programWaits.bind(ctx)
		defer stop()
		var newest []Entry
		var err error
		if read := unused.Swap(nil); read != nil {
			<-read.done
			newest, err = read.newest, read.err
		} else {
			newest, err = c.readKeyStart(ctx, key, start)
		}
		if err == nil && hasEnded(ctx) {
			err = contextError(ctx, "Watch", nil)
		}
		if err == nil {
			err = c.followKey(ctx, key, start, newest, func(entry Entry) bool { return yield(entry, nil) })
		}
		if err != errLoopExited {
			yield(Entry{}, err)
		}
	}
}

// readKeyStart returns the key's newest versions.
func (c *Client) readKeyStart(ctx context.Context, key string, start watchStart) ([]Entry, error) {
	return c.watchReads.awaitNewest(ctx, c, key, func(failure *Error) bool {
		mayStartLate := start.initial || start.fromID != nil || failure.Code == ErrOverloaded
		return mayStartLate && c.watchReads.checkAddress(ctx, c)
	})
}

func (c *Client) followKey(ctx context.Context, key string, start watchStart, newest []Entry, yield func(Entry) bool) error {
	isAppended := func(entry Entry) bool { return entry.ID != noAppendID }

	// The next stream starts after the last appended version. Without one it names the "-" row, so the node notices its loss.
	var after, version string
	var last *Entry
	if start.fromID != nil {
		after = *start.fromID
	} else if len(newest) > 0 {
		last, version = &newest[0], newest[0].Version
		if i := slices.IndexFunc(newest, isAppended); i >= 0 {
			after = newest[i].ID
		}
		if start.initial && (!last.Deleted || start.absence) && !yield(*last) {
			return errLoopExited
		}
	} else if start.absence && !yield(Entry{Key: key, Deleted: true}) {
		return errLoopExited
	}
	open := func(ctx context.Context, e *endpoint) responseStream[pb.WatchLogResponse] {
		request := &pb.WatchLogRequest{Key: key, FromId: proto.String(cmp.Or(after, version)), Heartbeats: true}
		if after != "" && last != nil && !isAppended(*last) {
			request.LastVersion = proto.String(version) // so the node notices if this row is lost
		}
		return e.watchLog(ctx, request)
	}
	receive := func(response *pb.WatchLogResponse) error {
		if response.Entry == nil {
			return nil
		}
		entry := entryOf(response.Entry)
		if last != nil && isPassed(entry, *last, after) {
			return nil
		}
		if last, version = &entry, entry.Version; isAppended(entry) {
			after = entry.ID
		}
		if !yield(entry) {
			return errLoopExited
		}
		return nil
	}
	for {
		versions := resumedStream[pb.WatchLogResponse]{client: c, what: "Watch", open: open, isEstablished: true}
		err := versions.follow(ctx, receive)
		fromID := cmp.Or(after, version)
		if !errors.Is(err, ErrInvalidArgument) || last == nil || fromID == "" {
			return err
		}
		// The last version has been erased, as happens to that of a purge. The watch continues if it has missed nothing.
		now, err := c.watchReads.awaitNewest(ctx, c, key, func(*Error) bool { return true })
		if err != nil {
			return err
		}
		// An earlier version is the newest only after a restore or promotion.
		showsGap := func(entry Entry) bool { return isAppended(entry) || entry.Time.Before(last.Time) }
		if (len(now) == 0 && !last.Deleted) || (after != "" && slices.ContainsFunc(now, showsGap)) {
			return newError(ErrExpired, nil, "Watch: versions of %q after %q may have been deleted: start a new watch", key, fromID)
		}
		after, version = "", ""
	}
}

// isPassed reports whether entry is last, or an earlier one with the id "-" or after.
// After a promotion other earlier times are new.
func isPassed(entry, last Entry, after string) bool {
	if entry.ID == last.ID {
		return entry.Time.Equal(last.Time)
	}
	return (entry.ID == noAppendID || entry.ID == after) && !entry.Time.After(last.Time)
}

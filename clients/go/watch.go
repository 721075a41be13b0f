package hedgerow

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"connectrpc.com/connect"

	pb "hedgerow/hedgerowv1"
)

// ID of the version that NoAppend replaces. No stream can start after it.
const noAppendID = "-"

// Maximum consecutive reopens after ErrUnauthenticated. A node ends the streams of a token that was replaced, and
// each new stream reads the current token. An idle stream may be valid, and yet have no response.
const maxUnauthenticatedReopens = 3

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

// Watch yields each version of a key that is written after the loop has started, once and in order. It continues at
// another node when one fails, and through any outage. An error is the last item, also after the end of ctx.
func (c *Client) Watch(ctx context.Context, key string) iter.Seq2[Entry, error] {
	return c.watchKey(ctx, key, nil)
}

// WatchFrom works like [Client.Watch], and starts after the version with this id. With an empty id it starts with the
// oldest version.
func (c *Client) WatchFrom(ctx context.Context, key, id string) iter.Seq2[Entry, error] {
	return c.watchKey(ctx, key, &id)
}

// WatchPrefix yields the keys with a prefix, then each change in the order of the commits. With the cursor of a batch it
// yields only later changes. It survives outages like [Client.Watch]. After [ErrExpired], start again without a cursor.
func (c *Client) WatchPrefix(ctx context.Context, prefix, cursor string) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		var last *Batch
		err := c.followPrefix(ctx, prefixWatch{prefix: prefix, cursor: cursor}, func(batch Batch, _ time.Time) error {
			isHeartbeat := last != nil && len(batch.Entries) == 0 && batch.Cursor == last.Cursor &&
				batch.Synced == last.Synced && (batch.Outage == nil) == (last.Outage == nil)
			last = &batch
			if !isHeartbeat && !yield(batch, nil) {
				return errLoopExited
			}
			return nil
		})
		if err != errLoopExited {
			yield(Batch{}, err)
		}
	}
}

type prefixWatch struct {
	prefix, cursor string
	// Whether the node reports when it sent each response.
	timed bool
	// See the fields of watch.
	onOutage      func(*Error)
	isEstablished bool
}

// followPrefix passes whole batches to receive, including heartbeats, with the time at which each is too old for a mirror.
func (c *Client) followPrefix(ctx context.Context, w prefixWatch, receive func(Batch, time.Time) error) error {
	var collected []Entry
	var freshness streamFreshness
	outages := 0
	return follow(ctx, c, watch[pb.WatchPrefixResponse]{
		onOutage: w.onOutage, isEstablished: w.isEstablished,
		open: func(ctx context.Context, node api) (*connect.ServerStreamForClient[pb.WatchPrefixResponse], error) {
			collected, outages, freshness = nil, 0, streamFreshness{}
			return node.WatchPrefix(ctx, &pb.WatchPrefixRequest{Prefix: w.prefix, Cursor: w.cursor, Heartbeats: true, Timed: &w.timed})
		},
		receive: func(response *pb.WatchPrefixResponse) error {
			collected = append(collected, entriesOf(response.Entries)...)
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
			if err := receive(batch, freshness.freshUntil(response.Elapsed)); err != nil || outages < 2 {
				return err
			}
			return newError(ErrUnavailable, nil, "%s", response.Outage.Message) // another node may reach the database
		},
	})
}

func (c *Client) watchKey(ctx context.Context, key string, fromID *string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		err := c.followKey(ctx, key, fromID, func(entry Entry) bool { return yield(entry, nil) })
		if err != errLoopExited {
			yield(Entry{}, err)
		}
	}
}

func (c *Client) followKey(ctx context.Context, key string, fromID *string, yield func(Entry) bool) error {
	// Reads two versions, since at most one of them is from NoAppend.
	readNewest := func() ([]Entry, error) {
		response, err := call(ctx, c, policy{what: "Watch"}, api.Get, &pb.GetRequest{Key: key, Limit: 2})
		return entriesOf(response.GetEntries()), err
	}
	isAppended := func(entry Entry) bool { return entry.ID != noAppendID }

	newest, err := readNewest()
	if err != nil {
		return err
	}
	var after string // the id after which the next stream starts
	var last *Entry
	if fromID != nil {
		after = *fromID
	} else if len(newest) > 0 {
		last = &newest[0]
		if i := slices.IndexFunc(newest, isAppended); i >= 0 {
			after = newest[i].ID
		}
	}
	versions := watch[pb.WatchLogResponse]{
		isEstablished: true,
		open: func(ctx context.Context, node api) (*connect.ServerStreamForClient[pb.WatchLogResponse], error) {
			return node.WatchLog(ctx, &pb.WatchLogRequest{Key: key, FromId: &after, Heartbeats: true})
		},
		receive: func(response *pb.WatchLogResponse) error {
			if response.Entry == nil {
				return nil
			}
			entry := entryOf(response.Entry)
			if last != nil && cmp.Or(entry.Time.Compare(last.Time), cmp.Compare(entry.ID, last.ID)) <= 0 {
				return nil
			}
			if last = &entry; isAppended(entry) {
				after = entry.ID
			}
			if !yield(entry) {
				return errLoopExited
			}
			return nil
		},
	}
	for {
		err := follow(ctx, c, versions)
		if !errors.Is(err, ErrInvalidArgument) || last == nil || after == "" {
			return err
		}
		// The last version has been erased, as happens to that of a purge. The watch continues if it has missed nothing.
		now, err := readNewest()
		if err != nil {
			return err
		}
		if (len(now) == 0 && !last.Deleted) || slices.ContainsFunc(now, isAppended) {
			return newError(ErrExpired, nil, "Watch: versions of %q after %q may have been deleted: start a new watch", key, after)
		}
		after = ""
	}
}

// watch is a stream that another stream can continue.
type watch[Response any] struct {
	// Opens a stream at the current position.
	open func(context.Context, api) (*connect.ServerStreamForClient[Response], error)
	// Handles each response. A transient *Error moves the watch to the next node, and any other error ends it.
	receive func(*Response) error
	// Called if a stream fails before its first response. May be nil.
	onOutage func(*Error)
	// Whether a node has responded. Until then the address may be wrong, and the client's timeout applies.
	isEstablished bool
}

// follow reads a watch from one node after another. It always returns an error.
func follow[Response any](ctx context.Context, c *Client, w watch[Response]) error {
	ctx, stop := untilStopped(ctx, c.closed)
	defer stop()
	giveUpAt := time.Now().Add(c.timeout)
	hasOpened, receive := false, w.receive
	w.receive = func(response *Response) error {
		if !hasOpened {
			hasOpened = true
			c.isWatchLimitLogged.Store(false)
		}
		return receive(response)
	}
	for failures, refusals := 0, 0; ; failures++ {
		endpoint := c.current.Load()
		hasOpened = false
		hasResponded, err := w.read(ctx, endpoint)
		if err == errLoopExited {
			return err
		}
		if hasEnded(ctx) {
			return contextError(ctx, "Watch", nil)
		}
		failure := asError(err)
		if hasResponded {
			w.isEstablished, failures, refusals = true, 0, 0
		}
		if failure.Code == ErrOverloaded && !c.isWatchLimitLogged.Swap(true) {
			c.logger.Warn("the node is overloaded, and refuses a watch: trying again", "error", failure)
		}
		// A node's limit proves the address, as a response does.
		w.isEstablished = w.isEstablished || (failure.Code == ErrOverloaded && failure.proxyStatus == 0)
		if failure.Code == ErrUnauthenticated && refusals < maxUnauthenticatedReopens && sleep(ctx, initialBackoff) {
			refusals++
			continue
		}
		hasTriedAll := failures >= len(c.endpoints)-1
		if !failure.isTransient() || (!w.isEstablished && hasTriedAll && time.Now().After(giveUpAt)) {
			return failure
		}
		if !hasResponded && w.onOutage != nil {
			w.onOutage(failure)
		}
		c.failOver(endpoint, failure)
		// A stream may respond at once and break right after, so there is always a pause.
		if !sleep(ctx, min(max(initialBackoff, c.retryDelay(failures, failure)), c.timeout)) {
			return contextError(ctx, "Watch", failure)
		}
	}
}

// read reads one stream to its end, which is always an error.
func (w watch[Response]) read(ctx context.Context, endpoint *endpoint) (hasResponded bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := w.open(ctx, endpoint.api)
	if err != nil {
		return false, endpoint.failure(ctx, err)
	}
	defer func() {
		cancel() // Close would read the rest of the stream
		stream.Close()
	}()
	for stream.Receive() {
		hasResponded = true
		if err := w.receive(stream.Msg()); err != nil {
			return true, err
		}
	}
	if err := stream.Err(); err != nil {
		return hasResponded, endpoint.failure(ctx, err)
	}
	return hasResponded, newError(ErrUnavailable, nil, "%s has ended the watch: check that the node runs", endpoint.url)
}

package hedgerow

import (
	"context"
	"iter"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Entry is one version of a key.
type Entry struct {
	Key, Value string
	// ID of the version, for [Client.WatchFrom].
	ID string
	// The version, for [IfVersion].
	Version string
	// Time of the commit.
	Time time.Time
	// Whether the key was deleted or purged, or has expired.
	Deleted bool
	// Time from the commit until the key expires; 0 without a TTL.
	TTL time.Duration
	// Whether the key ends with its lock or client.
	Ephemeral bool
}

func entryOf(wire *pb.Entry) Entry {
	return Entry{
		Key:       wire.Key,
		Value:     wire.Value,
		ID:        wire.Id,
		Version:   wire.GetVersion(),
		Time:      wire.Timestamp.AsTime(),
		Deleted:   wire.Deleted,
		TTL:       wire.Ttl.AsDuration(),
		Ephemeral: wire.Ephemeral,
	}
}

func entriesOf(wire []*pb.Entry) []Entry {
	entries := make([]Entry, len(wire))
	for i, each := range wire {
		entries[i] = entryOf(each)
	}
	return entries
}

// Get returns the newest version of a key. found is false if the key is absent or deleted.
func (c *Client) Get(ctx context.Context, key string) (entry Entry, found bool, err error) {
	response, err := call(ctx, c, policy{what: "Get", limit: c.readCalls}, api.Get, &pb.GetRequest{Key: key})
	if err != nil || len(response.Entries) == 0 {
		return Entry{}, false, err
	}
	return entryOf(response.Entries[0]), true, nil
}

// History yields all versions of a key, newest first, including deletions. An error is the last item.
func (c *Client) History(ctx context.Context, key string) iter.Seq2[Entry, error] {
	return paged(func(token string) ([]Entry, string, error) {
		request := &pb.GetRequest{Key: key, Limit: -1, PageToken: &token}
		page, err := call(ctx, c, policy{what: "History", limit: c.readCalls}, api.Get, request)
		return entriesOf(page.GetEntries()), page.GetNextPageToken(), err
	})
}

// List yields the keys with a prefix and their values, all as of one moment. An error is the last item.
func (c *Client) List(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return c.listEntries(ctx, prefix, nil)
}

func (c *Client) listEntries(ctx context.Context, prefix string, renewSnapshot *bool) iter.Seq2[Entry, error] {
	return paged(func(token string) ([]Entry, string, error) {
		request := &pb.ListRequest{Prefix: prefix, PageToken: token, RenewSnapshot: renewSnapshot}
		page, err := call(ctx, c, policy{what: "List", limit: c.readCalls}, api.List, request)
		return entriesOf(page.GetEntries()), page.GetNextPageToken(), err
	})
}

// Keys yields the keys with a prefix. It may miss a key that is written meanwhile. An error is the last item.
func (c *Client) Keys(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return paged(func(token string) (keys []string, next string, err error) {
		page, err := call(ctx, c, policy{what: "Keys", limit: c.readCalls}, api.Keys, &pb.KeysRequest{Prefix: prefix, PageToken: token})
		for _, each := range page.GetKeys() {
			keys = append(keys, each.Key)
		}
		return keys, page.GetNextPageToken(), err
	})
}

func paged[Item any](readPage func(token string) (items []Item, next string, err error)) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		for token := ""; ; {
			items, next, err := readPage(token)
			if err != nil {
				var none Item
				yield(none, err)
				return
			}
			for _, item := range items {
				if !yield(item, nil) {
					return
				}
			}
			if token = next; token == "" {
				return
			}
		}
	}
}

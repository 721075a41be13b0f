package hedgerow

import (
	"context"
	"errors"
	"iter"
	"strings"
)

// Maximum bytes of a key after which a list can continue. PostgreSQL may sort longer keys by their hashes.
const maxResumeKeyBytes = 256

// ActorEntry is one actor of [Actor.List].
type ActorEntry[T any] struct {
	// The key without the prefix, for [Actor.At].
	ID    string
	State T
}

// List yields the actors that have a stored state, in the order of their keys. It reads each page when the loop
// reaches it, and needs no owner:
//
//	for each, err := range Subscriptions.List(ctx, cluster) { … }
//
// The states are those of one moment, unless the loop outlasts their history, which is kept for a minute. It then
// continues after its last actor, with newer states. After a key of over 256 bytes it ends with [ErrExpired] instead.
//
// An error is the last item. A state that [ActorHandle.State] cannot read gives that error, which names the key.
func (a Actor[T]) List(ctx context.Context, client AnyClient) iter.Seq2[ActorEntry[T], error] {
	return func(yield func(ActorEntry[T], error) bool) {
		if err := a.list(ctx, client, func(each ActorEntry[T]) bool { return yield(each, nil) }); err != nil {
			yield(ActorEntry[T]{}, err)
		}
	}
}

func (a Actor[T]) list(ctx context.Context, client AnyClient, yield func(ActorEntry[T]) bool) error {
	if client == nil || client.asClient() == nil {
		return usageError("Actor.List has no client: give one; a step has a Node only at a real node")
	}
	if failure := a.prefixError("Actor"); failure != nil {
		return failure
	}
	states, failure := newStateType("Actor", a.Initial, a.Version, a.Migrate)
	if failure != nil {
		return failure
	}
	for entry, err := range client.asClient().listStates(ctx, a.Prefix) {
		if err != nil {
			return err
		}
		id := strings.TrimPrefix(entry.Key, a.Prefix)
		state, err := a.At(client, id).decode(states, entry)
		if err != nil || !yield(ActorEntry[T]{id, state}) {
			return err
		}
	}
	return nil
}

// listStates is like List, but continues in a new snapshot if one expires after it has given a new key. It leaves out the
// key that equals the prefix, since an id is never empty.
func (c *Client) listStates(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for last, hasExpired := prefix, true; hasExpired; {
			start := last
			hasExpired = false
			for entry, err := range c.List(ctx, prefix) {
				switch {
				case errors.Is(err, ErrExpired) && last != start && len(last) <= maxResumeKeyBytes:
					hasExpired = true
				case err != nil || entry.Key > start:
					if last = entry.Key; !yield(entry, err) {
						return
					}
				}
			}
		}
	}
}

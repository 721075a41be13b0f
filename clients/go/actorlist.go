package hedgerow

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
)

const (
	// Maximum keys with an unreadable state that the error of Actor.List names. Further such keys are only counted.
	maxNamedKeys = 20
)

// ActorEntry is one actor of [Actor.List].
type ActorEntry[T any] struct {
	// The key without the prefix, for [Actor.At].
	ID    string
	State T
}

// List yields the actors that have a stored state, in the order of their keys. It reads each page when the loop reaches
// it, and works even if no process serves the actors:
//
//	for each, err := range Subscriptions.List(ctx, cluster) { … }
//
// The states come from one snapshot of the database. Replaced states are kept for only a minute, so a slower loop may
// lose its snapshot. The loop then continues after the last actor that it has got, with newer states.
//
// An error is the last item. If a state is unreadable, as [ActorHandle.State] describes, the loop first gets all other
// actors, and then one error that names the first 20 such keys and counts the rest. If the loop ends before that error,
// the error is logged as a warning.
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
	states, failure := newStateType("Actor", a.Initial, a.Version, a.Migrate, a.DroppedFields)
	if failure != nil {
		return failure
	}
	var unreadable unreadableStates
	for entry, err := range client.asClient().listStates(ctx, a.Prefix) {
		if err != nil {
			unreadable.warn(client.asClient())
			return err
		}
		id := strings.TrimPrefix(entry.Key, a.Prefix)
		state, err := a.At(client, id).decode(states, entry)
		if err != nil {
			unreadable.add(entry.Key, err)
		} else if !yield(ActorEntry[T]{id, state}) {
			unreadable.warn(client.asClient())
			return nil
		}
	}
	if unreadable.first == nil {
		return nil
	}
	return unreadable.failure()
}

// unreadableStates collects the keys that one call of Actor.List has left out, since it could not decode their states.
type unreadableStates struct {
	first   *Error
	keys    []string
	unnamed int
}

func (u *unreadableStates) add(key string, err error) {
	if u.first == nil && !errors.As(err, &u.first) {
		u.first = newError(ErrHandlerFailed, err, "%v", err)
	}
	if len(u.keys) < maxNamedKeys {
		u.keys = append(u.keys, key)
	} else {
		u.unnamed++
	}
}

// failure returns one error that names the unreadable keys, with the code and the cause of the first.
func (u *unreadableStates) failure() *Error {
	quoted := make([]string, len(u.keys))
	for i, key := range u.keys {
		quoted[i] = strconv.Quote(key)
	}
	named := strings.Join(quoted, ", ")
	if u.unnamed > 0 {
		named += fmt.Sprintf(" and %d more", u.unnamed)
	}
	failure := newError(u.first.Code, u.first, "the list has left out the unreadable states of %s: %s", named, u.first.Message)
	failure.Key = u.keys[0]
	return failure
}

// warn logs the unreadable keys, if there are any. It is for a loop that ends before it would get them as an error.
func (u *unreadableStates) warn(client *Client) {
	if u.first != nil {
		client.logger.Warn(u.failure().Message)
	}
}

// listStates yields the entries under the prefix. It skips a key that equals the prefix, since an actor's id is never
// empty. If the loop is so slow that the list's snapshot expires, the node continues with a new snapshot.
func (c *Client) listStates(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for entry, err := range c.listEntries(ctx, prefix, proto.Bool(true)) {
			if (err != nil || entry.Key != prefix) && !yield(entry, err) {
				return
			}
		}
	}
}

package hedgerow

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"
)

// AnyClient is a [*Client] or an [*AttachedNode], such as [Step.Node].
type AnyClient interface {
	// asClient returns nil for a nil pointer.
	asClient() *Client
}

func (c *Client) asClient() *Client { return c }

func (n *AttachedNode) asClient() *Client {
	if n == nil {
		return nil
	}
	n.failPureStep()
	return n.Client
}

// ActorHandle refers to one actor. Pass it to the Call of a method, such as [Method1.Call]. It holds no resources, and is
// safe for concurrent use.
type ActorHandle[T any] struct {
	actor  Actor[T]
	client *Client
	key    string
	// The id that WithID has set, or nil.
	callID *callID
}

// callID has the arguments of WithID.
type callID struct {
	id      string
	options []IDOption
}

// At returns the handle of the actor whose key is the prefix and the id. It makes no request, and the actor need not exist.
// With an empty id, each use of the handle fails with [ErrInvalidArgument].
func (a Actor[T]) At(client AnyClient, id string) ActorHandle[T] {
	h := ActorHandle[T]{actor: a, key: a.Prefix + id}
	if client != nil {
		h.client = client.asClient()
	}
	return h
}

// Key returns the actor's key.
func (h ActorHandle[T]) Key() string { return h.key }

// WithID returns a handle whose call takes effect once, however often you make it:
//
//	err := Pay.Call(ctx, Subscriptions.At(cluster, "ann").WithID(event.ID), event.Cents)
//
// For a day, or the time of [IDTTL], each retry gets the result or rejection of the first call. Ids are separate for
// each actor. A call that reuses an id with another method or other arguments fails with [ErrConflict].
// [Client.SendToOwnerOnce] has the other rules. State, FindState and Watch ignore the id.
//
// A rejection is final for its id: to try again after [ErrRejected], use a new id.
func (h ActorHandle[T]) WithID(id string, options ...IDOption) ActorHandle[T] {
	h.callID = &callID{id, slices.Clone(options)}
	return h
}

// Send sends a call in its JSON form, such as {"method":"bid","args":["ann",12]}, and returns the JSON of the result.
// Use it for a method that [Method1] and its siblings cannot describe, such as one with five arguments.
func (h ActorHandle[T]) Send(ctx context.Context, call []byte) (reply []byte, err error) {
	if failure := h.check(); failure != nil {
		return nil, failure
	}
	if h.callID != nil {
		return h.client.SendToOwnerOnce(ctx, h.key, h.callID.id, call, h.callID.options...)
	}
	return h.client.SendToOwner(ctx, h.key, call)
}

// State reads the stored state, and works even if no process serves the actor. An absent or deleted key has the initial
// state. The error is [ErrNoHandler] for a state that was stored with a version above [Actor.Version], and
// [ErrHandlerFailed] for a state that does not fit T or whose migration fails. A stored field that T lacks is logged
// once.
func (h ActorHandle[T]) State(ctx context.Context) (T, error) {
	state, _, err := h.FindState(ctx)
	return state, err
}

// FindState is like [ActorHandle.State], and also reports whether the actor has a stored state. An actor has one from
// the first call that changes its state or sets an alarm, until it is deleted.
func (h ActorHandle[T]) FindState(ctx context.Context) (state T, found bool, err error) {
	states, failure := h.stateType()
	if failure != nil {
		return state, false, failure
	}
	entry, found, err := h.client.Get(ctx, h.key)
	if err != nil {
		return state, false, err
	}
	entry.Deleted = !found
	state, err = h.decode(states, entry)
	return state, found, err
}

// Watch yields the current state, as [ActorHandle.State] reads it, and then each new state:
//
//	for auction, err := range lot.Watch(ctx) { … }
//
// If the loop is so slow that its next state is no longer stored, it continues at the current state, so it may skip
// states. Otherwise Watch works like [Client.WatchInitial]: an error is the last item, also after the end of ctx.
func (h ActorHandle[T]) Watch(ctx context.Context) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		if err := h.follow(ctx, func(state T) bool { return yield(state, nil) }); err != errLoopExited {
			var none T
			yield(none, err)
		}
	}
}

func (h ActorHandle[T]) follow(ctx context.Context, yield func(T) bool) error {
	states, failure := h.stateType()
	if failure != nil {
		return failure
	}
	var last *Entry
	for restarts := 0; ; restarts++ {
		for entry, err := range h.client.watchKey(ctx, h.key, watchStart{initial: true, absence: true}) {
			if errors.Is(err, ErrExpired) {
				break
			} else if err != nil {
				return err
			}
			if last != nil && (last.Deleted && entry.Deleted || last.Version == entry.Version) {
				continue
			}
			last, restarts = &entry, 0
			state, err := h.decode(states, entry)
			if err != nil {
				return err
			}
			if !yield(state) {
				return errLoopExited
			}
		}
		sleep(ctx, backoff(restarts, initialBackoff, maxBackoff)) // the next watch reports the end of ctx
	}
}

func (h ActorHandle[T]) logger() *slog.Logger {
	if h.client == nil {
		return slog.Default()
	}
	return h.client.logger
}

// check fails if the handle has no client, or if its id or prefix is empty.
func (h ActorHandle[T]) check() *Error {
	if h.client == nil {
		return usageError("the handle of %q has no client: give one to Actor.At; a step has a Node only at a real node", h.key)
	}
	if failure := h.client.failPureStep(); failure != nil {
		return failure
	}
	if h.key == h.actor.Prefix {
		return usageError("an actor's id is empty: give Actor.At at least one character")
	}
	return h.actor.prefixError("Actor")
}

func (h ActorHandle[T]) stateType() (*stateType[T], *Error) {
	if failure := h.check(); failure != nil {
		return nil, failure
	}
	return newStateType("Actor", h.actor.Initial, h.actor.Version, h.actor.Migrate, h.actor.DroppedFields)
}

// decode returns the state in an entry, or the initial state for a deleted entry. A panic of Migrate becomes an error,
// as it does in the process that serves the actor.
func (h ActorHandle[T]) decode(states *stateType[T], entry Entry) (state T, err error) {
	defer func() {
		if value := recover(); value != nil {
			cause := logPanic(h.client.logger.With("key", h.key), "the conversion of a state", value)
			err = newError(ErrHandlerFailed, nil, "the stored state of %q cannot be converted (%v): correct Migrate", h.key, cause)
		}
	}()
	var stored *string
	if !entry.Deleted {
		stored = &entry.Value
	}
	loaded, failure := states.load(h.key, stored, "this process's Actor")
	if failure != nil {
		return state, failure
	}
	callerWarnings(h).warn(unreadFieldWarning, h.actor.Prefix, h.key, loaded.Undeclared()...)
	misreadings, _ := loaded.Misreadings() // a read changes nothing, so a warning is enough
	for _, each := range misreadings {
		callerWarnings(h).warn(each.Warning, h.actor.Prefix, h.key, each.Path)
	}
	return *loaded.State, nil
}

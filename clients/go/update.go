package hedgerow

import (
	"context"
	"errors"
	"slices"
	"time"
)

// Pauses after conflicts.
const initialUpdateBackoff, maxUpdateBackoff = 4 * time.Millisecond, 100 * time.Millisecond

// ErrNoChange makes [Client.Update] succeed without a write, if its [ChangeFunc] returns it.
var ErrNoChange = errors.New("hedgerow: no change")

// ChangeFunc returns a key's new value. found is false if the key is absent or deleted. The function may be called
// several times, so it should have no other effect. Its context ends with the update.
type ChangeFunc func(ctx context.Context, value string, found bool) (string, error)

// Updated describes a key after [Client.Update].
type Updated struct {
	// Both are empty if the key is still absent.
	Value, Version string
	// False after ErrNoChange.
	Changed bool
}

// changing is the key of a context value. It marks the context of a ChangeFunc.
type changing struct {
	client *Client
	key    string
}

// Update reads a key, calls change, and writes the result unless another write came first. It then starts again, until
// its deadline. The change is applied at most once. A client's updates of one key take turns. An error of change ends
// the update, and is returned as it is.
//
// It takes the options [TTL], [Ephemeral], [Fence] and [DirectWrite]. Without TTL and Ephemeral the key keeps its TTL,
// which starts again, and an ephemeral key is refused.
//
// Nothing was written after [ErrConflict] (other writes came first until the deadline) and [ErrOverloaded] (no turn in
// time). After [ErrOutcomeUnknown], [ErrTimeout], [ErrCanceled] and [ErrStopped] the change may have been applied.
//
//	visits, err := cluster.Update(ctx, "visits", func(_ context.Context, value string, _ bool) (string, error) {
//		count, err := strconv.Atoi(cmp.Or(value, "0"))
//		return strconv.Itoa(count + 1), err
//	})
func (c *Client) Update(ctx context.Context, key string, change ChangeFunc, options ...WriteOption) (Updated, error) {
	if failure := c.failPureStep(); failure != nil {
		return Updated{}, failure
	}
	w, err := newWrite("Update", options, "ID", "IfVersion", "NoAppend")
	switch {
	case err != nil:
		return Updated{}, err
	case change == nil:
		return Updated{}, usageError("Update of %q: change is nil: give a function", key)
	case ctx.Value(changing{c, key}) != nil:
		return Updated{}, usageError("Update of %q: called by a change of the same key: return the value instead", key)
	}
	ctx, cancel := withDefaultTimeout(ctx, c.timeout)
	defer cancel()
	ctx, stop := untilStopped(ctx, c.closed)
	defer stop()
	// No read begins in the last tenth of the time. A write that the deadline interrupts has an unknown outcome.
	deadline, _ := ctx.Deadline()
	lastStart := deadline.Add(-time.Until(deadline) / 10)

	endTurn, err := c.takeUpdateTurn(ctx, key, lastStart)
	if err != nil {
		return Updated{}, err
	}
	defer endTurn()
	u := update{c, key, change, options, w.ttl != nil || w.ephemeral}
	pause := min(c.pacer.pause(key), time.Until(deadline)/10)
	for conflicts := 0; pause <= 0 || sleep(ctx, pause); conflicts++ {
		updated, conflict, err := u.attempt(ctx)
		if conflict == nil {
			return updated, err
		}
		if pause = backoff(conflicts, initialUpdateBackoff, maxUpdateBackoff); pause >= time.Until(lastStart) {
			return Updated{}, contentionError(key, conflicts+1, conflict)
		}
	}
	return Updated{}, contextError(ctx, "Update", nil)
}

func (c *Client) takeUpdateTurn(ctx context.Context, key string, lastStart time.Time) (endTurn func(), err error) {
	if hasEnded(ctx) {
		return nil, contextError(ctx, "Update", nil)
	}
	wait, cancel := context.WithDeadline(ctx, lastStart)
	defer cancel()
	if endTurn, ok := c.updates.lock(wait, key); ok {
		return endTurn, nil
	}
	if ctx.Err() == context.Canceled {
		return nil, contextError(ctx, "Update", nil)
	}
	return nil, newError(ErrOverloaded, ctx.Err(), "Update of %q: not started in time, since this process's earlier updates "+
		"of the key have not ended: make fewer at once, and none inside a change of the same key", key)
}

// update has the arguments of one call of Update.
type update struct {
	client      *Client
	key         string
	change      ChangeFunc
	options     []WriteOption
	hasLifetime bool
}

// attempt reads, changes and writes once. It returns a conflict if another write came first.
func (u update) attempt(ctx context.Context) (updated Updated, conflict *Error, err error) {
	startedAt := time.Now()
	entry, found, err := u.client.Get(ctx, u.key)
	if err != nil {
		return Updated{}, nil, err
	}
	value, err := u.change(context.WithValue(ctx, changing{u.client, u.key}, true), entry.Value, found)
	if err = usableError(err); errors.Is(err, ErrNoChange) {
		return Updated{Value: entry.Value, Version: entry.Version}, nil, nil
	}
	if err != nil {
		return Updated{}, nil, err
	}
	options, err := u.putOptions(entry)
	if err != nil {
		return Updated{}, nil, err
	}
	result, err := u.client.Put(ctx, u.key, value, options...)
	// Put reports a failed condition only if none of its attempts can take effect.
	if errors.Is(err, ErrConflict) && asError(err).hasCurrent {
		return Updated{}, asError(err), nil
	}
	if err != nil {
		return Updated{}, nil, err
	}
	u.client.pacer.recordWrite(u.key, entry.Version, result.Version, startedAt)
	return Updated{Value: value, Version: result.Version, Changed: true}, nil, nil
}

// putOptions requires the entry's version, and keeps its TTL if the caller gave neither TTL nor Ephemeral. An
// ephemeral entry is then refused, since it does not say which lock it belongs to.
func (u update) putOptions(entry Entry) ([]WriteOption, error) {
	options := append(slices.Clone(u.options), IfVersion(entry.Version))
	switch {
	case !u.hasLifetime && entry.Ephemeral:
		return nil, usageError("Update of %q: the key is ephemeral: give Ephemeral(), with the Fence of its lock if it has one", u.key)
	case !u.hasLifetime && entry.TTL > 0:
		return append(options, TTL(entry.TTL)), nil
	}
	return options, nil
}

func contentionError(key string, conflicts int, last *Error) *Error {
	err := newError(ErrConflict, last, "Update of %q: other writes came first in all %d attempts, so nothing was written: "+
		"allow more time, or let all writers take a lock", key, conflicts)
	err.Key, err.Current = key, last.Current
	return err
}

package hedgerow

import (
	"context"
	"slices"
	"unicode/utf8"

	pb "hedgerow/hedgerowv1"
)

// OwnedChange has the keys that a process has gained or lost.
type OwnedChange struct {
	Gained, Lost KeySet
}

// KeySet is the keys of some shards. The zero value is empty.
type KeySet struct {
	shards   uint32
	subjects map[grantSubject]bool
	// The keys of NewKeySet.
	keys []string
}

// NewKeySet returns a set of exactly these keys, for the test of an observer.
func NewKeySet(keys ...string) KeySet { return KeySet{keys: slices.Clone(keys)} }

// Has reports whether the key is in the set.
func (s KeySet) Has(key string) bool {
	return s.subjects[shardOf(key, s.shards)] || slices.Contains(s.keys, key)
}

// notOwned is the grant of a key that the process does not own.
var notOwned = endedGrant(newError(ErrClaimLost, nil, "this process does not own the key: use SendToOwner"))

func endedGrant(reason *Error) *attachedGrant {
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(reason)
	return &attachedGrant{ctx: ctx, cancel: cancel}
}

// Owned returns this process's ownership of a key, for [Fence], and whether it owns the key now. It needs no I/O, and is
// correct right after a pause of the process. A process owns keys only while it has OnKey, a [AttachedNode.WhileOwner]
// task or an [AttachedNode.ObserveOwned] observer.
//
// A worker owns no key: [Held.Err] is [ErrNotSupported], and a running step of the key fails with that error. A call
// by a method of a Pure actor fails its step too.
func (n *AttachedNode) Owned(key string) (Held, bool) {
	if failure := n.failPureStep(); failure != nil {
		return Held{grant: endedGrant(failure)}, false
	}
	if failure := n.failFencelessStep(key); failure != nil {
		return Held{grant: endedGrant(failure)}, false
	}
	if n.grants.attached().GetIsWorker() {
		return n.refuseFence(), false
	}
	n.warnWithout(&n.owns, "Owned stays false, since this process is no candidate: give OnKey, or call WhileOwner or ObserveOwned")
	if g := n.grants.find(theShardOf(key)); g != nil {
		return g.held, true
	}
	return Held{grant: notOwned}, false
}

// WhileOwner runs task while this process owns the key, and again each time the key returns. It works like
// [AttachedNode.WhileLeader], and returns [ErrNotSupported] if the nodes have no --shards. A call that waits costs one
// goroutine and no request, so all processes can call it for thousands of keys.
func (n *AttachedNode) WhileOwner(ctx context.Context, key string, task func(context.Context, Held) error) error {
	if failure := n.failPureStep(); failure != nil {
		return failure
	}
	logger := n.logger.With("task", "WhileOwner", "key", key)
	failure := n.roleError(&n.owns, "WhileOwner")
	switch {
	case task == nil:
		failure = usageError("WhileOwner: task is nil: give a function")
	case key == "":
		failure = usageError("WhileOwner: the key is empty: give a key")
	case !utf8.ValidString(key):
		failure = encodingError()
	}
	if failure != nil {
		logger.Error("a task was refused, and does not run", "error", failure)
		return failure
	}
	n.whileGranted(ctx, &n.owns, theShardOf(key), logger, task)
	return nil
}

// ObserveOwned calls observer with the keys that this process owns, if any, and then each time it gains or loses keys,
// until ctx ends. It returns at once, with [ErrNotSupported] if the nodes have no --shards.
//
// Observers run in the background, one call at a time. A key that returns is not used until they have seen its loss, so
// drop the state of lost keys there, and return soon. Handlers and tasks of gained keys wait for them for up to a second.
func (n *AttachedNode) ObserveOwned(ctx context.Context, observer func(OwnedChange)) error {
	if failure := n.failPureStep(); failure != nil {
		return failure
	}
	if observer == nil {
		return usageError("ObserveOwned: observer is nil: give a function")
	}
	if n.leaving.Err() != nil {
		return closedError()
	}
	if failure := n.roleError(&n.owns, "ObserveOwned"); failure != nil {
		return failure
	}
	n.grants.observe(ctx, func(change OwnedChange) {
		notifyInGoroutine(n.logger, "an observer of keys", func() { observer(change) })
	})
	context.AfterFunc(ctx, n.assume(&n.owns))
	return nil
}

// OwnerOf asks the node for the member that should own a key. It returns nil if the node knows none. Use
// [AttachedNode.Owned] to test for this process.
func (n *AttachedNode) OwnerOf(ctx context.Context, key string) (*MemberStatus, error) {
	response, err := call(ctx, n.Client, policy{what: "OwnerOf"}, api.Owner, &pb.OwnerRequest{Key: key})
	if response.GetOwner() == "" {
		return nil, err
	}
	for _, member := range n.members.current().all {
		if member.Address == response.Owner {
			return member, nil
		}
	}
	return &MemberStatus{Address: response.Owner, Name: response.Owner}, nil // the stream has not yet brought it
}

// owningError is nil if a process of the node can own keys.
func owningError(what string, settings *pb.AttachResponse) *Error {
	if settings.GetIsWorker() {
		return workerError(what)
	}
	if settings.Shards > 0 {
		return nil
	}
	return newError(ErrNotSupported, nil, "%s needs owners of keys: start the nodes with --shards, such as --shards 251", what)
}

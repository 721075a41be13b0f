package hedgerow

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// Members returns the members that the node knows, sorted by address. Do not change them. Unlike [Client.Members] it
// needs no I/O, and fails only after Close: during an outage it returns the last list, which is empty before the first
// attachment.
func (n *AttachedNode) Members(context.Context) ([]*MemberStatus, error) {
	if failure := n.failPureStep(); failure != nil {
		return nil, failure
	}
	if isClosed(n.detached) {
		return nil, closedError()
	}
	return slices.Clone(n.members.current().all), nil
}

// ObserveOption configures an observer of the members.
type ObserveOption func(*membersObserver)

// ParticipantsOnly calls the observer only when the set of participants has changed.
func ParticipantsOnly() ObserveOption { return func(o *membersObserver) { o.participantsOnly = true } }

// Observe calls observer with all members, and again when a member joins, leaves or changes its state, until ctx ends.
// It returns at once. Observers run in the background, one call at a time, and get only the latest list.
func (n *AttachedNode) Observe(ctx context.Context, observer func([]*MemberStatus), options ...ObserveOption) error {
	if failure := n.failPureStep(); failure != nil {
		return failure
	}
	if observer == nil {
		return usageError("Observe: observer is nil: give a function")
	}
	if n.leaving.Err() != nil {
		return closedError()
	}
	o := &membersObserver{ctx: ctx, notify: func(members []*MemberStatus) {
		notifyInGoroutine(n.logger, "an observer of members", func() { observer(members) })
	}}
	for _, option := range options {
		option(o)
	}
	n.members.observe(o)
	return nil
}

// LookupOption configures [AttachedNode.Lookup].
type LookupOption func(*pb.LookUpSharderRequest)

// ForReading includes terminating members, which still serve reads.
func ForReading() LookupOption { return func(r *pb.LookUpSharderRequest) { r.ForReading = true } }

// Lookup asks the node's sharder (--sharder) for count distinct owners of a key, in order of preference. It fails with
// [ErrNotEnoughNodes] if there are fewer. It needs no store and gives no lock: nodes that know different members name
// different owners.
func (n *AttachedNode) Lookup(ctx context.Context, key string, count int, options ...LookupOption) ([]*MemberStatus, error) {
	if count < 1 || count > math.MaxInt32 {
		return nil, usageError("Lookup: count is %d: give 1 to %d", count, math.MaxInt32)
	}
	request := &pb.LookUpSharderRequest{Key: key, Count: uint32(count)}
	for _, option := range options {
		option(request)
	}
	response, err := call(ctx, n.Client, policy{what: "Lookup"}, api.LookUpSharder, request)
	return response.GetMembers(), err
}

// membership is one list of members. It never changes.
type membership struct {
	all []*MemberStatus
	// The participants' names by address.
	participants map[string]string
}

// memberList has the last members of the attachment's stream, and their observers.
type memberList struct {
	notifications serialQueue

	mu        sync.Mutex
	latest    membership
	observers []*membersObserver
}

type membersObserver struct {
	ctx              context.Context
	notify           func([]*MemberStatus)
	participantsOnly bool
	// The list of the last call, or nil. Only notifications use it.
	seen *membership
}

func (l *memberList) current() membership {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.latest
}

func (l *memberList) update(members []*MemberStatus) {
	l.mu.Lock()
	defer l.mu.Unlock()
	participants := map[string]string{}
	for _, member := range members {
		// The state "suspect" hides the member's own, which has not changed.
		_, wasParticipant := l.latest.participants[member.Address]
		if member.State == StateParticipant || (member.State == StateSuspect && wasParticipant) {
			participants[member.Address] = member.Name
		}
	}
	l.latest = membership{members, participants}
	l.notifications.add(l.notifyAll)
}

func (l *memberList) observe(observer *membersObserver) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.observers = append(l.observers, observer)
	l.notifications.add(l.notifyAll)
}

func (l *memberList) notifyAll() {
	l.mu.Lock()
	l.observers = slices.DeleteFunc(l.observers, func(each *membersObserver) bool { return each.ctx.Err() != nil })
	observers := slices.Clone(l.observers)
	l.mu.Unlock()
	for _, observer := range observers {
		if latest := l.current(); observer.ctx.Err() == nil && !observer.hasSeen(latest) {
			observer.seen = &latest
			observer.notify(slices.Clone(latest.all))
		}
	}
}

func (o *membersObserver) hasSeen(latest membership) bool {
	switch {
	case len(latest.all) == 0: // the process has not attached yet
		return true
	case o.seen == nil:
		return false
	case o.participantsOnly:
		return maps.Equal(o.seen.participants, latest.participants)
	}
	return slices.EqualFunc(o.seen.all, latest.all, func(a, b *MemberStatus) bool { return proto.Equal(a, b) })
}

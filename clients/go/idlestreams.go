package hedgerow

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum streams of one AwaitStreams. Each message to an idle stream makes the others' ids travel again.
	maxGroupStreams = 100
	// Time for which streams read by themselves after AwaitStreams was refused.
	idleFallbackTime = 10 * time.Second
	// Minimum timeout of the read after a slow AwaitStreams. The node's wait is added.
	minReadTimeout = time.Second
)

// idleStreams lets the idle streams of a client share their long polls. The shared call has the timeout and the retries
// of a read. Its zero value is empty.
type idleStreams struct {
	mu            sync.Mutex
	groups        []*idleGroup
	fallbackUntil time.Time
}

// idleGroup has the idle streams of one node that share a call.
type idleGroup struct {
	node    string
	members map[string]*idleMember
	// Ends the call when the last member has left.
	cancel context.CancelFunc
}

type idleMember struct {
	// Whether a call has named the stream.
	isAwaited bool
	// Gets the result of wait when the stream leaves.
	left chan idleOutcome
}

// idleOutcome has the failure of the shared call, if any, and its duration, which counts against the next read's timeout.
type idleOutcome struct {
	failure *Error
	spent   time.Duration
}

// wait returns when the stream should read again: at once until a shared call names it. It fails if the node stays out of
// reach.
func (i *idleStreams) wait(ctx context.Context, side *streamSide) idleOutcome {
	member := i.join(side)
	if member == nil {
		return idleOutcome{}
	}
	select {
	case outcome := <-member.left:
		return outcome
	case <-ctx.Done():
		return idleOutcome{}
	}
}

// join returns nil unless a call has named the stream.
func (i *idleStreams) join(side *streamSide) *idleMember {
	i.mu.Lock()
	defer i.mu.Unlock()
	if group := i.groupOfLocked(side.id); group != nil && group.members[side.id].isAwaited {
		return group.members[side.id]
	} else if group != nil || time.Now().Before(i.fallbackUntil) {
		return nil
	}
	_, node, _ := strings.Cut(side.id, "@")
	member := &idleMember{left: make(chan idleOutcome, 1)}
	for _, group := range i.groups {
		if group.node == node && len(group.members) < maxGroupStreams {
			group.members[side.id] = member
			return nil
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	group := &idleGroup{node: node, members: map[string]*idleMember{side.id: member}, cancel: cancel}
	i.groups = append(i.groups, group)
	go i.poll(ctx, side.client, side.pollPolicy(0), group, group.markAwaitedLocked())
	return member
}

// poll returns when the group is empty.
func (i *idleStreams) poll(ctx context.Context, c *Client, p policy, group *idleGroup, ids []string) {
	for len(ids) > 0 {
		startedAt := time.Now()
		response, err := call(ctx, c, p, api.AwaitStreams, &pb.AwaitStreamsRequest{Streams: ids})
		i.mu.Lock()
		if err == nil {
			for _, id := range response.Ready {
				i.leaveLocked(group, id, idleOutcome{spent: time.Since(startedAt)})
			}
		} else if ctx.Err() == nil {
			failure := asError(err)     // a transient one has outlasted the retries
			if !failure.isTransient() { // each stream's own read finds out whether the refusal concerns it
				i.fallbackUntil, failure = time.Now().Add(idleFallbackTime), nil
			}
			for id := range group.members {
				i.leaveLocked(group, id, idleOutcome{failure: failure, spent: time.Since(startedAt)})
			}
		}
		ids = group.markAwaitedLocked()
		i.mu.Unlock()
	}
}

// leave is called when a stream has got messages, or is over.
func (i *idleStreams) leave(id string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if group := i.groupOfLocked(id); group != nil {
		i.leaveLocked(group, id, idleOutcome{})
	}
}

func (i *idleStreams) leaveLocked(group *idleGroup, id string, outcome idleOutcome) {
	member := group.members[id]
	if member == nil {
		return
	}
	delete(group.members, id)
	member.left <- outcome
	if len(group.members) == 0 {
		i.groups = slices.DeleteFunc(i.groups, func(each *idleGroup) bool { return each == group })
		group.cancel()
	}
}

// groupOfLocked returns nil if the stream is not idle.
func (i *idleStreams) groupOfLocked(id string) *idleGroup {
	for _, group := range i.groups {
		if group.members[id] != nil {
			return group
		}
	}
	return nil
}

// markAwaitedLocked returns the ids for the next call.
func (g *idleGroup) markAwaitedLocked() []string {
	for _, member := range g.members {
		member.isAwaited = true
	}
	return slices.Sorted(maps.Keys(g.members))
}

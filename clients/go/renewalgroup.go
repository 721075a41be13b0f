package hedgerow

import (
	"slices"
	"time"
)

const (
	// Maximum time between two comparisons of the clock with a deadline. Timers do not count a suspend of the machine.
	maxCheckInterval = time.Second
	// Maximum time between the requests for an unconfirmed claim, since its work waits for them.
	maxUnconfirmedPause = 500 * time.Millisecond
	// Maximum open requests of one group. A silent node would otherwise get hundreds for an unconfirmed claim with a long lease.
	maxOpenRenewals = 16
	// Maximum total weight of a client's duplicates. Without it, thousands of claims would make a slow node slower.
	maxDuplicateWeight = 256
	// A duplicate weighs its number of claims divided by this number, rounded up.
	claimsPerWeight = 64
	// Time without shared requests after a node or proxy has refused one. In a rollout a newer node follows soon.
	renewalsRefusedTime = 10 * time.Second
)

// renewalGroup has the claims that one request renews. It decides when that request is sent, sent again, and to which
// node. All its methods but wake, send and apply need the renewer's mutex.
type renewalGroup struct {
	client *Client
	kind   *claimKind
	// nil if the group has one claim, which makes its own calls.
	shared  *sharedRenewals
	members []*claim
	// The requests since the last success that have not ended.
	open []*renewalRequest
	// The latest request since the last success, or nil, and the time of the first one.
	latest      *renewalRequest
	tryingSince time.Time
	// No request leaves before this time.
	retryAt time.Time
	// The time that the last successful request has taken.
	latency time.Duration
	// Calls wake at wakeAt.
	timer  *time.Timer
	wakeAt time.Time
}

type renewalRequest struct {
	claims  []*claim
	to      *endpoint
	timeout time.Duration
	sentAt  time.Time
	// Time of the next request if this one fails.
	retryAt time.Time
	// Whether an earlier request has failed, or is still open.
	isRetry bool
	// 0 unless the request is a duplicate.
	weight int
}

func newRenewalGroup(c *Client, kind *claimKind, shared *sharedRenewals) *renewalGroup {
	g := &renewalGroup{client: c, kind: kind, shared: shared}
	g.timer = time.AfterFunc(never, g.wake)
	return g
}

func (g *renewalGroup) add(cl *claim) {
	cl.group, g.members = g, append(g.members, cl)
	if len(g.members) == 1 || cl.renewAt().Before(g.wakeAt) {
		g.tick()
	}
}

// remove ends the group with its last member.
func (g *renewalGroup) remove(cl *claim) {
	cl.group, g.members = nil, without(g.members, cl)
	if len(g.members) == 0 {
		g.timer.Stop()
		g.endRetries()
		g.kind.sharedGroups = without(g.kind.sharedGroups, g)
	}
}

func (g *renewalGroup) wake() {
	g.client.renewer.mu.Lock()
	defer g.client.renewer.mu.Unlock()
	g.tick()
}

// tick removes the claims that have ended or expired, sends a request if one is due, and sets the timer for its next call.
func (g *renewalGroup) tick() {
	now, pause := time.Now(), maxCheckInterval
	var first *claim
	for _, cl := range slices.Backward(g.members) { // a removal moves the later members
		if cl.errAt(now) != nil {
			g.client.renewer.removeLocked(cl)
			continue
		}
		pause = min(pause, cl.deadline.Sub(now))
		if first == nil || cl.renewAt().Before(first.renewAt()) {
			first = cl
		}
	}
	if first == nil {
		return
	}
	if !now.Before(first.renewAt()) && !now.Before(g.retryAt) {
		g.renew(first, now)
	}
	pause = min(pause, max(first.renewAt().Sub(now), g.retryAt.Sub(now)))
	g.wakeAt = now.Add(pause)
	g.client.blocks.watchFor(pause + blockCheckInterval)
	g.timer.Reset(pause)
}

// renew sends a request if the limits allow it. first is the member that was due first, and its lease sets the pace.
func (g *renewalGroup) renew(first *claim, now time.Time) {
	c, previous := g.client, g.latest
	pause := first.leaseOver(32)
	if !first.isConfirmed() {
		pause = min(pause, maxUnconfirmedPause)
	}
	request := &renewalRequest{timeout: first.leaseOver(2), sentAt: now, retryAt: now.Add(pause), isRetry: previous != nil}
	if request.isRetry {
		request.to = c.endpointAfter(previous.to)
	} else {
		request.to, g.tryingSince = c.current.Load(), now
		// A node that was slow gets longer before the first duplicate, which would slow it further.
		pause = max(pause, min(2*g.latency, first.leaseOver(4)))
	}
	g.retryAt = now.Add(pause)
	if len(g.open) > 0 {
		request.weight = (len(g.members) + claimsPerWeight - 1) / claimsPerWeight
		request.timeout = first.leaseOver(4) // so a duplicate that a frozen node has got soon makes way for another
	}
	if len(g.open) >= maxOpenRenewals || c.renewer.duplicateWeight+request.weight > maxDuplicateWeight {
		return
	}

	request.claims = slices.Clone(g.members)
	g.latest, g.open = request, append(g.open, request)
	c.renewer.duplicateWeight += request.weight
	if g.shared == nil {
		first.ownCalls.Add(1)
	}
	// Behind one address, such as a Kubernetes Service, only a new connection reaches another node.
	replacesConnections := now.Sub(g.tryingSince) >= first.leaseOver(8)
	go func() {
		if replacesConnections {
			previous.to.reconnectUnlessAfter(previous.sentAt)
		}
		outcomes, err := g.send(request)
		g.apply(request, outcomes, err)
	}()
}

// send makes the request's only attempt.
func (g *renewalGroup) send(request *renewalRequest) ([]renewalOutcome, error) {
	p := policy{what: "renewal", allowedInClose: true, onlyAt: request.to, timeout: request.timeout}
	if g.shared != nil {
		return g.shared.send(g.client, p, request.claims)
	}
	cl := request.claims[0]
	defer cl.ownCalls.Done()
	response, err := callEndpoints(cl.callCtx, g.client, p, cl.grant.renew)
	if err != nil {
		return nil, err
	}
	return []renewalOutcome{{lease: response.GetLease().AsDuration()}}, nil
}

// apply takes a request's outcome for each claim, or its error for all. It succeeds if no member needs a further one.
func (g *renewalGroup) apply(request *renewalRequest, outcomes []renewalOutcome, err error) {
	r := &g.client.renewer
	r.mu.Lock()
	defer r.mu.Unlock()
	now, hasRenewed, hasFailed := time.Now(), false, false
	if err == errRenewAlone {
		g.kind.refusedUntil = now.Add(renewalsRefusedTime)
	}
	if err != nil {
		outcomes = slices.Repeat([]renewalOutcome{{err: err}}, len(request.claims))
	}
	wasOpen := slices.Contains(g.open, request)
	if wasOpen {
		g.open = without(g.open, request)
		r.duplicateWeight -= request.weight
	}
	for position, cl := range request.claims {
		if cl.group != g {
			continue
		}
		cl.apply(outcomes[position], request.sentAt, now)
		isRenewed := !cl.renewedAt.Before(request.sentAt)
		hasRenewed = hasRenewed || isRenewed
		switch {
		case cl.ctx.Err() != nil:
			r.removeLocked(cl)
		case (isRenewed || outcomes[position].err == errRenewAlone) && g.kind.sharedRenewalsOf(cl, now) != g.shared:
			g.remove(cl)
			g.kind.groupFor(cl, now).add(cl)
		case !isRenewed:
			hasFailed = true
		}
	}
	if wasOpen && !hasFailed {
		// Only a success moves the client's other calls. A healthy node is silent too while it waits for a new leader.
		if hasRenewed && request.isRetry {
			g.client.current.Store(request.to)
		}
		g.latency = now.Sub(request.sentAt)
		g.endRetries()
	} else if request == g.latest {
		g.retryAt = request.retryAt
	}
	g.tick()
}

// endRetries stops counting the open requests. Their responses may still extend leases.
func (g *renewalGroup) endRetries() {
	for _, request := range g.open {
		g.client.renewer.duplicateWeight -= request.weight
	}
	g.open, g.latest, g.retryAt = nil, nil, time.Time{}
}

// without removes an item from a slice in place.
func without[T comparable](items []T, item T) []T {
	return slices.DeleteFunc(items, func(each T) bool { return each == item })
}

package hedgerow

import (
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// Maximum time between two comparisons of the clock with a deadline. Timers do not count a suspend of the machine.
	maxCheckInterval = time.Second
	// Maximum time between the requests for an unconfirmed claim, since its work waits for them.
	maxUnconfirmedPause = 500 * time.Millisecond
	// Maximum open requests that name one claim. A silent node would otherwise get hundreds for an unconfirmed claim with a long lease.
	maxOpenRenewals = 16
	// Maximum total weight of a client's duplicates. Without it, thousands of claims would make a slow node slower.
	maxDuplicateWeight = 256
	// A duplicate weighs its number of claims divided by this number, rounded up.
	claimsPerWeight = 64
	// Time without shared requests after a node or proxy has refused one.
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
	// The latest request since the last success, or nil.
	latest *renewalRequest
	// Time of the next request.
	sendAt time.Time
	// The time that the last successful request has taken.
	latency time.Duration
	// Calls wake.
	timer *time.Timer
}

type renewalRequest struct {
	claims  []*claim
	to      *endpoint
	timeout time.Duration
	sentAt  time.Time
	// Time of the next request if this one fails.
	retryAt time.Time
	// Time of the group's first request since its last success.
	firstSentAt time.Time
	// 0 unless the request is a duplicate that still counts.
	weight int
}

func newRenewalGroup(c *Client, kind *claimKind, shared *sharedRenewals) *renewalGroup {
	g := &renewalGroup{client: c, kind: kind, shared: shared}
	g.timer = time.AfterFunc(never, g.wake)
	return g
}

func (g *renewalGroup) add(cl *claim) {
	cl.group, g.members = g, append(g.members, cl)
	if len(g.members) == 1 {
		g.sendAt = cl.renewedAt.Add(cl.leaseOver(8))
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
	for _, cl := range slices.Backward(g.members) { // a removal moves the later members
		if cl.errAt(now) != nil {
			g.client.renewer.removeLocked(cl)
			continue
		}
		pause = min(pause, cl.deadline.Sub(now))
	}
	if len(g.members) == 0 {
		return
	}
	if !now.Before(g.sendAt) {
		g.renew(g.members[0], now)
	}
	pause = min(pause, g.sendAt.Sub(now))
	g.client.blocks.watchFor(pause + blockCheckInterval)
	g.timer.Reset(pause)
}

// renew sends a request if the limits allow it. The lease of the member first sets the pace.
func (g *renewalGroup) renew(first *claim, now time.Time) {
	c, previous := g.client, g.latest
	pause := first.leaseOver(32)
	if !first.isConfirmed() {
		pause = min(pause, maxUnconfirmedPause)
	}
	if previous != nil && now.Sub(previous.firstSentAt) >= first.leaseOver(8) {
		previous.to.reconnect()         // behind a Service only a new connection reaches another node
		pause = pause/2 + rand.N(pause) // a round-robin balancer could give each retry to the same node
	}
	request := &renewalRequest{timeout: first.leaseOver(2), sentAt: now, retryAt: now.Add(pause)}
	if previous == nil {
		request.to, request.firstSentAt = c.current.Load(), now
		// A node that was slow gets longer before the first duplicate, which would slow it further.
		pause = max(pause, min(2*g.latency, first.leaseOver(4)))
	} else {
		request.to, request.firstSentAt = c.endpointAfter(previous.to), previous.firstSentAt
	}
	g.sendAt = now.Add(pause)
	request.claims = slices.DeleteFunc(slices.Clone(g.members), func(cl *claim) bool { return cl.openRenewals >= maxOpenRenewals })
	if len(g.open) > 0 && now.Sub(previous.sentAt) < first.leaseOver(4) {
		request.weight = (len(request.claims) + claimsPerWeight - 1) / claimsPerWeight
	}
	if len(request.claims) == 0 || c.renewer.duplicateWeight+request.weight > maxDuplicateWeight {
		return
	}

	for _, cl := range request.claims {
		cl.openRenewals++
	}
	g.latest, g.open = request, append(g.open, request)
	if request.weight > 0 {
		c.renewer.duplicateWeight += request.weight
		g.kind.duplicates = append(g.kind.duplicates, request)
	}
	if g.shared == nil {
		first.ownCalls.Add(1)
	}
	go func() {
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

// apply takes a request's outcome for each claim, or its error for all. It succeeds if it renews a claim.
func (g *renewalGroup) apply(request *renewalRequest, outcomes []renewalOutcome, err error) {
	r := &g.client.renewer
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if err == errRenewAlone {
		g.kind.refusedUntil = now.Add(renewalsRefusedTime)
	}
	if err != nil {
		outcomes = slices.Repeat([]renewalOutcome{{err: err}}, len(request.claims))
	}
	if i := slices.IndexFunc(outcomes, renewalOutcome.isRenewed); i >= 0 {
		g.onSuccess(request, outcomes[i].lease, now)
	}
	if request == g.latest {
		g.sendAt = request.retryAt
	}
	g.open = without(g.open, request)
	g.discount(request)
	for position, cl := range request.claims {
		cl.openRenewals--
		if cl.group != g {
			continue
		}
		outcome := outcomes[position]
		cl.apply(outcome, request.sentAt, now)
		if cl.ctx.Err() != nil {
			r.removeLocked(cl)
		} else if (outcome.err == nil || outcome.err == errRenewAlone) && g.kind.sharedRenewalsOf(cl, now) != g.shared {
			g.remove(cl)
			g.kind.groupFor(cl, now).add(cl)
		}
	}
	g.tick()
}

func (g *renewalGroup) onSuccess(request *renewalRequest, lease time.Duration, now time.Time) {
	// A duplicate that this request has overtaken shows no overload: it waits at a node that may be frozen.
	for len(g.kind.duplicates) > 0 && !g.kind.duplicates[0].sentAt.After(request.sentAt) {
		g.discount(g.kind.duplicates[0])
	}
	if !slices.Contains(g.open, request) {
		return
	}
	// Only a success moves the client's other calls. A healthy node is silent too while it waits for a new leader.
	if request.sentAt.After(request.firstSentAt) {
		g.client.current.Store(request.to)
	}
	// A renewal is due early, since the rest of a permit's lease must cover a leader's failover and a proxy's health checks.
	g.sendAt, g.latency = request.sentAt.Add(max(minRenewalInterval, lease/8)), now.Sub(request.sentAt)
	g.endRetries()
}

// endRetries stops counting the open requests. Their responses may still extend leases.
func (g *renewalGroup) endRetries() {
	for _, request := range g.open {
		g.discount(request)
	}
	g.open, g.latest = nil, nil
}

// discount stops counting a duplicate towards the client's limit.
func (g *renewalGroup) discount(request *renewalRequest) {
	if request.weight > 0 {
		g.kind.duplicates = without(g.kind.duplicates, request)
		g.client.renewer.duplicateWeight -= request.weight
		request.weight = 0
	}
}

// without removes an item from a slice in place.
func without[T comparable](items []T, item T) []T {
	return slices.DeleteFunc(items, func(each T) bool { return each == item })
}

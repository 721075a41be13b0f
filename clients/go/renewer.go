package hedgerow

import (
	"slices"
	"sync"
	"time"
)

// renewer renews all locks, permits and attempts of a client. It puts each claim into a group, which one request renews.
// src/client/lease/DESIGN.md has the rules.
type renewer struct {
	// Also guards all kinds and groups. It is locked before the mutex of a claim.
	mu    sync.Mutex
	kinds map[string]*claimKind
	// Total weight of the duplicates of all kinds.
	duplicateWeight int
}

// claimKind has the claims that could share requests, such as all permits.
type claimKind struct {
	count int
	// The kind shares no request before this time, since a node or proxy has refused one.
	refusedUntil time.Time
	sharedGroups []*renewalGroup
	// The duplicates that count towards the client's limit, oldest first.
	duplicates []*renewalRequest
}

// sharedRenewals is a method that renews many claims in one request.
type sharedRenewals struct {
	maxClaims int
	// Returns the outcome of each claim, or errRenewAlone if the method is refused.
	send func(*Client, policy, []*claim) ([]renewalOutcome, error)
}

// add renews the claim until it ends.
func (r *renewer) add(cl *claim) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kind := r.kinds[cl.grant.kind]
	if kind == nil {
		kind = &claimKind{}
		r.kinds[cl.grant.kind] = kind
	}
	kind.count++
	kind.groupFor(cl, time.Now()).add(cl)
}

// remove ends the claim's renewals at once. Without it, the group of an ended claim removes it at its next tick.
func (r *renewer) remove(cl *claim) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removeLocked(cl)
}

func (r *renewer) removeLocked(cl *claim) {
	if g := cl.group; g != nil {
		g.remove(cl)
		if g.kind.count--; g.kind.count == 0 {
			delete(r.kinds, cl.grant.kind)
		}
	}
}

// sharedRenewalsOf returns the method of the claim's next renewal, or nil if that is the claim's own call.
func (k *claimKind) sharedRenewalsOf(cl *claim, now time.Time) *sharedRenewals {
	if cl.needsOwnCall || now.Before(k.refusedUntil) {
		return nil
	}
	return cl.grant.shared
}

// groupFor returns a shared group that has space, or else a new group.
func (k *claimKind) groupFor(cl *claim, now time.Time) *renewalGroup {
	shared := k.sharedRenewalsOf(cl, now)
	if shared == nil {
		return newRenewalGroup(cl.client, k, nil)
	}
	if i := slices.IndexFunc(k.sharedGroups, func(g *renewalGroup) bool { return len(g.members) < shared.maxClaims }); i >= 0 {
		return k.sharedGroups[i]
	}
	g := newRenewalGroup(cl.client, k, shared)
	k.sharedGroups = append(k.sharedGroups, g)
	return g
}

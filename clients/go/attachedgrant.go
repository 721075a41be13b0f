package hedgerow

import (
	"context"
	"slices"
)

// attachedGrant is the leadership or a shard under one token.
type attachedGrant struct {
	set     *grantSet
	subject grantSubject
	held    Held
	// Ends with the grant. Its cause is the reason.
	ctx    context.Context
	cancel context.CancelCauseFunc
	// Closes when the observers have seen the loss of the subject's previous grant. Until then the process may have stale
	// state, so the grant is not used.
	usable <-chan struct{}
	// Closes when the observers have seen the gain, or have had observerTimeout for it.
	announced <-chan struct{}
	// Number of handlers, tasks and notifications in progress. Guarded by set.mu.
	users int
	// The tasks that have begun under this grant, and not yet left it. Guarded by set.mu.
	tasks []*heldTask
	// For a lost grant with users: closes when the grant is no longer in use.
	confirmed chan struct{}
}

// err returns nil while the grant is held. It compares the clock, so it is correct after a pause.
func (g *attachedGrant) err() error {
	if g.ctx.Err() == nil {
		g.set.mu.Lock()
		g.set.findLocked(g.subject)
		g.set.mu.Unlock()
	}
	return context.Cause(g.ctx)
}

func (g *attachedGrant) context() context.Context { return claimContext{g.ctx, g.cancel, g} }

// awaitObservers waits until handlers and tasks may begin under the grant. It returns false if ctx ends first.
func (g *attachedGrant) awaitObservers(ctx context.Context) bool {
	return await(ctx, g.usable) && await(ctx, g.announced)
}

// lose ends the grant before its time.
func (g *attachedGrant) lose(reason string) {
	if g.ctx.Err() != nil {
		return
	}
	g.set.mu.Lock()
	defer g.set.mu.Unlock()
	if g.set.held[g.subject] == g {
		g.set.table.lose(g.subject)
		g.set.loseLocked([]grantSubject{g.subject}, g.set.lostErrorLocked(reason))
	}
}

// addTask lists a task until the returned function is called.
func (g *attachedGrant) addTask(task *heldTask) (remove func()) {
	g.set.mu.Lock()
	defer g.set.mu.Unlock()
	g.tasks = append(g.tasks, task)
	return func() {
		g.set.mu.Lock()
		defer g.set.mu.Unlock()
		g.tasks = slices.DeleteFunc(g.tasks, func(each *heldTask) bool { return each == task })
	}
}

// leave ends a use that grantSet.use has begun.
func (g *attachedGrant) leave() {
	g.set.mu.Lock()
	defer g.set.mu.Unlock()
	if g.users--; g.users == 0 {
		g.set.confirmLocked(g)
	}
}

package hedgerow

import "context"

// claimContext compares the clock in Done and Err, since timers run late after a pause.
type claimContext struct {
	context.Context
	cancel context.CancelCauseFunc
	claim  interface{ err() error }
}

// childOf returns a child of ctx that compares the clock if ctx does.
func childOf(ctx context.Context) claimContext {
	child, cancel := context.WithCancelCause(ctx)
	return claimContext{child, cancel, parentContext{ctx}}
}

type parentContext struct{ context.Context }

func (p parentContext) err() error { return causeOf(p.Context) }

// causeOf is like context.Cause, and lets a claimContext compare the clock first.
func causeOf(ctx context.Context) error {
	if ctx.Err() == nil {
		return nil
	}
	return context.Cause(ctx)
}

func (c claimContext) Done() <-chan struct{} {
	c.check()
	return c.Context.Done()
}

func (c claimContext) Err() error {
	c.check()
	return c.Context.Err()
}

func (c claimContext) check() {
	if err := c.claim.err(); err != nil {
		c.cancel(err)
	}
}

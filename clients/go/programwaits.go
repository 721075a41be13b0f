package hedgerow

import (
	"context"
	"sync"
	"time"
)

// Time after the end of its context, and after the last grace, from which work counts as stuck in a wait. It then has 2
// seconds left to return. An earlier end would fail the program's other waits whenever some work takes a moment to clean up.
const endWaitsTime = 3 * time.Second

// programWaits ends the program's waits that have no end of their own: those for locks, permits, watches, subscriptions
// and streams.
//
// A job that waits with another context than its own cannot return when its client closes, and would count as crashed. A
// wait does not tell which work it belongs to, so Close ends all waits while any work is stuck. A job within its grace may
// need its waits, so no work counts as stuck before the last grace is over.
type programWaits struct {
	// The running jobs whose contexts have not ended.
	jobsInGrace gate
	// Closes jobsInGrace. Returns a channel that closes when the last grace is over.
	gracesEnded func() <-chan struct{}

	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelFunc
	// Number of jobs, tasks and handlers that are stuck.
	stuck int
}

func newProgramWaits() *programWaits {
	w := &programWaits{}
	w.gracesEnded = sync.OnceValue(w.jobsInGrace.close)
	w.ctx, w.cancel = context.WithCancel(context.Background())
	return w
}

// current returns the context that ends when a wait that begins now must end.
func (w *programWaits) current() context.Context {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ctx
}

// bind returns a child of ctx for one wait. When the waits end, its cause is ErrStopped.
func (w *programWaits) bind(ctx context.Context) (context.Context, context.CancelFunc) {
	return untilStopped(ctx, w.current())
}

// outlasts waits until limit has passed since the last grace is over. It returns false if ended closes first. Only a
// closing client may call it.
func (w *programWaits) outlasts(ended <-chan struct{}, limit time.Duration) bool {
	select {
	case <-w.gracesEnded():
	case <-ended:
		return false
	}
	select {
	case <-time.After(limit):
		return !poll(ended)
	case <-ended:
		return false
	}
}

// endIfStuck is called when Close has ended the context of some work. It ends the waits after endWaitsTime, unless the
// caller reports the end of that work first.
func (w *programWaits) endIfStuck() (onWorkEnded func()) {
	ended, isStuck := make(chan struct{}), make(chan bool, 1)
	go func() {
		if !w.outlasts(ended, endWaitsTime) {
			isStuck <- false
			return
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.stuck++
		w.cancel()
		isStuck <- true
	}()
	return func() {
		if close(ended); !<-isStuck {
			return
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.stuck--; w.stuck == 0 { // the work that Close interrupts next may need locks to clean up
			w.ctx, w.cancel = context.WithCancel(context.Background())
		}
	}
}

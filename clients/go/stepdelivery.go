package hedgerow

import (
	"context"
	"errors"
	"sync/atomic"

	pb "hedgerow/hedgerowv1"
)

// fencelessStep is a running step that must not call [AttachedNode.Owned] for its key: any step of a worker, or a pure
// actor's method. Owned cannot return an error, so the step would otherwise skip its write and succeed.
type fencelessStep struct {
	// The error of such a call.
	failure func() *Error
	// In a sidecar: the id of the step's goroutine. Others may call Owned, since the process does own the key.
	goroutine  string
	wantsFence atomic.Bool
}

// runSteps runs the step of a delivery, and as many of its followers as may share the commit.
func (d *dispatcher) runSteps(ctx context.Context, delivery *pb.Delivery) outgoingResult {
	n := d.process
	isPure := n.states.isPure(delivery.Step)
	var fenceless *fencelessStep
	if d.attachment.settings.GetIsWorker() {
		fenceless = &fencelessStep{failure: noFenceError}
	} else if isPure {
		fenceless = &fencelessStep{failure: pureOwnedError, goroutine: goroutineID()}
	}
	if fenceless != nil {
		n.fencelessSteps.Store(delivery.Key, fenceless)
		defer n.fencelessSteps.Delete(delivery.Key)
	}
	runStep := func(call *pb.Delivery) *pb.DeliveryResult {
		reply, change, err := n.states.run(ctx, call, n)
		if fenceless != nil && fenceless.wantsFence.Swap(false) {
			err = errors.New(fenceless.failure().Message) // only the text, since the sender's error has its own code
		}
		return d.resultOf(ctx, call, reply, change, err)
	}
	if len(delivery.Followers) == 0 {
		return outgoingResult{DeliveryResult: runStep(delivery)}
	}
	return runChain(ctx, delivery, isPure, runStep)
}

// failFencelessStep fails the fencelessStep that has called Owned for its key, and returns its error. It returns nil if
// there is no such step.
func (n *AttachedNode) failFencelessStep(key string) *Error {
	found, _ := n.fencelessSteps.Load(key)
	step, isRunning := found.(*fencelessStep)
	if !isRunning || (step.goroutine != "" && step.goroutine != goroutineID()) {
		return nil
	}
	step.wantsFence.Store(true)
	return step.failure()
}

func pureOwnedError() *Error { return usageError("Owned: %s", pureProblem) }

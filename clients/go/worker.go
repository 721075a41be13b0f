package hedgerow

import (
	"context"
	"errors"
	"sync/atomic"

	pb "hedgerow/hedgerowv1"
)

// workerError is the error of work that a worker cannot do.
func workerError(what string) *Error {
	const fix = "use Actors, WhileLocked or topics, or attach to a node beside this process"
	return newError(ErrNotSupported, nil, "%s needs a sidecar, but the nodes have --workers: %s", what, fix)
}

// needsWorkers reports whether only a node with --workers may take the process.
func (n *AttachedNode) needsWorkers() bool {
	return n.grants.attached().GetIsWorker() || len(n.endpoints) > 1
}

// sidecarError is the error of such a process at a node without that flag.
func (n *AttachedNode) sidecarError(node string) *Error {
	subject, otherFix := "this process", "restart the process"
	if len(n.endpoints) > 1 {
		subject, otherFix = "a process with several addresses", "give only the URL of the node beside this process"
	}
	return newError(ErrNotSupported, nil, "%s is a worker, but %s takes none: give all nodes --workers, or %s", subject, node, otherFix)
}

// sidecarHandler names a handler that a worker cannot have. It returns "" if there is none.
func (config *AttachConfig) sidecarHandler() string {
	switch {
	case config.OnSend != nil:
		return "OnSend"
	case config.OnBroadcast != nil:
		return "OnBroadcast"
	case config.OnKey != nil:
		return "OnKey"
	case config.OnStream != nil:
		return "OnStream"
	case config.OnStreamBroadcast != nil:
		return "OnStreamBroadcast"
	}
	return ""
}

// sidecarWork is like sidecarHandler, and also names tasks and observers.
func (n *AttachedNode) sidecarWork() string {
	switch handler := n.config.sidecarHandler(); {
	case handler != "":
		return handler
	case n.leads.users.Load() > 0:
		return "WhileLeader"
	case int(n.owns.users.Load()) > min(len(n.states), 1): // the handlers of states together are one user
		return "WhileOwner or ObserveOwned"
	}
	return ""
}

// noFenceError is the error of [AttachedNode.Owned] in a worker. "No fence" in src/actors/workers/DESIGN.md has the reason.
func noFenceError() *Error {
	const fix = "keep the value in the actor's state, or take a lock and fence the write with that"
	return newError(ErrNotSupported, nil, "Owned: a worker owns no key, so its step has no fence: %s", fix)
}

// runWorkerStep runs a step, and fails it if [AttachedNode.Owned] was called for its key meanwhile. Owned cannot return
// an error, so the step would otherwise skip its write and succeed.
func (n *AttachedNode) runWorkerStep(ctx context.Context, delivery *pb.Delivery) ([]byte, *pb.StepChange, error) {
	var wantsFence atomic.Bool
	n.workerSteps.Store(delivery.Key, &wantsFence)
	defer n.workerSteps.Delete(delivery.Key)
	reply, change, err := n.states.run(ctx, delivery, n)
	if wantsFence.Load() {
		return nil, nil, errors.New(noFenceError().Message) // only the text, since the sender's error has its own code
	}
	return reply, change, err
}

// refuseFence implements [AttachedNode.Owned] for a worker.
func (n *AttachedNode) refuseFence(key string) Held {
	failure := noFenceError()
	if wantsFence, isRunning := n.workerSteps.Load(key); isRunning {
		wantsFence.(*atomic.Bool).Store(true)
	} else {
		n.owns.warning.Do(func() { n.logger.Error("a worker runs only Actors and KeyStates", "error", failure) })
	}
	return Held{grant: endedGrant(failure)}
}

package hedgerow

import (
	"context"
	"strconv"

	pb "hedgerow/hedgerowv1"
)

// workerError is the error of work that a worker cannot do.
func workerError(what string) *Error {
	const fix = "use Actors, WhileLocked or topics, or attach to a node beside this process"
	return newError(ErrNotSupported, nil, "%s needs a sidecar, but the nodes have --workers: %s", what, fix)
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

// beginWorkerStep gives [AttachedNode.Owned] the fence of the key's owner, until the returned function is called. ctx is
// that of the step.
func (n *AttachedNode) beginWorkerStep(ctx context.Context, settings *pb.AttachResponse, delivery *pb.Delivery) (end func()) {
	name := settings.ShardLockPrefix + strconv.Itoa(int(shardOf(delivery.Key, settings.Shards)))
	step := childOf(ctx)
	n.workerSteps.Store(delivery.Key, Held{Name: name, Token: delivery.GetOwnerToken(), attempt: &step})
	return func() {
		n.workerSteps.Delete(delivery.Key)
		step.cancel(newError(ErrClaimLost, nil, "the worker's step has ended"))
	}
}

// ownedByStep implements [AttachedNode.Owned] for a worker.
func (n *AttachedNode) ownedByStep(key string) (Held, bool) {
	if step, isRunning := n.workerSteps.Load(key); isRunning {
		return step.(Held), step.(Held).Err() == nil
	}
	failure := workerError("Owned, outside a step of that key,")
	n.owns.warning.Do(func() { n.logger.Error("a worker runs only Actors and KeyStates", "error", failure) })
	return Held{grant: endedGrant(failure)}, false
}

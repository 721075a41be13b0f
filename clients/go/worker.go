package hedgerow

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

// refuseFence implements [AttachedNode.Owned] for a worker that runs no step of the key.
func (n *AttachedNode) refuseFence() Held {
	failure := noFenceError()
	n.owns.warning.Do(func() { n.logger.Error("a worker runs only Actors and KeyStates", "error", failure) })
	return Held{grant: endedGrant(failure)}
}

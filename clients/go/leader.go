package hedgerow

import (
	"context"
	"time"

	pb "hedgerow/hedgerowv1"
)

// knownLeader is the leader that the last renewal has named.
type knownLeader struct {
	address string
	// End of the attachment's lease.
	until time.Time
}

// IsLeader reports whether this process leads now. It needs no I/O, and is correct right after a pause of the process.
// A process leads only while it has OnSend, OnStream or a [AttachedNode.WhileLeader] task.
func (n *AttachedNode) IsLeader() bool {
	if n.failPureStep() != nil {
		return false
	}
	if n.grants.attached().GetIsWorker() {
		n.warnWithout(&n.leads, workerError("IsLeader").Message)
	}
	n.warnWithout(&n.leads, "IsLeader stays false, since this process is no candidate: give OnSend, or call WhileLeader")
	return n.grants.find(theLeadership) != nil
}

// Leader returns the address of the leading node, or "" if none is known. It needs no I/O. The leader may be this
// process's node while another process of that node leads: use [AttachedNode.IsLeader] to test for this process.
func (n *AttachedNode) Leader() string {
	n.failPureStep()
	if leader := n.leader.Load(); leader != nil && !hasPassed(leader.until) {
		return leader.address
	}
	return ""
}

// WhileLeader makes this process a candidate for the leadership, and runs task in each of its terms. The task's context
// ends with the term, before another process can lead. The task then has a second to return, and [Fence] refuses its
// writes once another process leads. The process keeps the leadership when task returns nil, and calls a failed task again
// after a pause. A failure ends the context of its attempt, and attempts never overlap. After five failures in a row the
// node gives another candidate its turn, at most once in five minutes.
//
// WhileLeader blocks, and continues through outages. It returns nil after ctx has ended or the node has closed. It
// returns and logs [ErrNotSupported] if the node has no store, except with [AttachConfig.Background].
func (n *AttachedNode) WhileLeader(ctx context.Context, task func(context.Context, Held) error) error {
	if failure := n.failPureStep(); failure != nil {
		return failure
	}
	logger := n.logger.With("task", "WhileLeader")
	failure := n.roleError(&n.leads, "WhileLeader")
	if task == nil {
		failure = usageError("WhileLeader: task is nil: give a function")
	}
	if failure != nil {
		logger.Error("a task was refused, and does not run", "error", failure)
		return failure
	}
	n.whileGranted(ctx, &n.leads, theLeadership, logger, task)
	return nil
}

// leadingError is nil if a process of the node can lead.
func leadingError(what string, settings *pb.AttachResponse) *Error {
	if settings.GetIsWorker() {
		return workerError(what)
	}
	if settings.LeaderLock != "" {
		return nil
	}
	return newError(ErrNotSupported, nil, "%s needs a leader, and the node has no store: start the nodes with --store", what)
}

package hedgerow

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// role is a process's candidacy for the leadership, or for keys.
type role struct {
	// Number of handlers, tasks and observers that need the role.
	users atomic.Int32
	// Warns of a program that waits for a grant without the role.
	warning sync.Once
	// Returns nil if a node with these settings can grant the role. what names the role's user.
	unsupportedError func(what string, settings *pb.AttachResponse) *Error
	// Counts the failures of the role's tasks.
	taskFailures *atomic.Uint64
}

// roleError returns the error of a new user of a role that the node cannot grant, or nil. In the background the result would
// depend on whether the process has attached yet, so there the attachment logs the error.
func (n *AttachedNode) roleError(r *role, what string) *Error {
	if n.config.Background {
		return nil
	}
	return r.unsupportedError(what, n.grants.attached())
}

// unsupportedWork returns an error for each part of the process's work that the node cannot give it.
func (n *AttachedNode) unsupportedWork(settings *pb.AttachResponse) (failures []*Error) {
	if settings.GetIsWorker() {
		if work := n.sidecarWork(); work != "" {
			return []*Error{workerError(work)}
		}
		return nil
	}
	check := func(r *role, users string) {
		if failure := r.unsupportedError(users, settings); failure != nil && r.users.Load() > 0 {
			failures = append(failures, failure)
		}
	}
	check(&n.leads, "OnSend, OnStream or WhileLeader")
	check(&n.owns, "KeyStates, OnKey, WhileOwner or ObserveOwned")
	return failures
}

// assume gives the process a role until the returned function is called.
func (n *AttachedNode) assume(r *role) (resign func()) {
	if r.users.Add(1) == 1 {
		n.requestRenewal()
	}
	return func() {
		if r.users.Add(-1) == 0 {
			n.requestRenewal()
		}
	}
}

func (n *AttachedNode) warnWithout(r *role, warning string) {
	if r.users.Load() == 0 && n.leaving.Err() == nil {
		r.warning.Do(func() { n.logger.Warn(warning) })
	}
}

// roles returns the work that the process offers, as far as the node can grant it.
func (n *AttachedNode) roles(settings *pb.AttachResponse) *pb.ProcessRoles {
	if n.leaving.Err() != nil {
		return nil
	}
	if settings.GetIsWorker() {
		return &pb.ProcessRoles{Owns: len(n.states) > 0}
	}
	leads := n.leads.users.Load() > 0 && settings.LeaderLock != ""
	owns := n.owns.users.Load() > 0 && settings.Shards > 0
	roles := &pb.ProcessRoles{
		Leads: leads, Owns: owns, HandlesBroadcast: n.config.OnBroadcast != nil,
		HandlesSend: leads && n.config.OnSend != nil, HandlesKey: owns && n.config.OnKey != nil,
	}
	if leads && n.config.OnStream != nil {
		roles.HandlesStream = proto.Bool(true)
	}
	if n.config.OnStreamBroadcast != nil {
		roles.HandlesStreamBroadcast = proto.Bool(true)
	}
	// The handlers together are one of the role's users, and each other user is a task.
	if hasTask := leads && (!n.config.hasLeaderHandler() || n.leads.users.Load() > 1); hasTask {
		roles.HasLeaderTask = &hasTask
	}
	return roles
}

// whileGranted runs task under each grant of a subject, until ctx ends or the process closes.
func (n *AttachedNode) whileGranted(
	ctx context.Context, r *role, subject subjectFunc, logger *slog.Logger, task func(context.Context, Held) error,
) {
	if !n.work.enter() {
		return
	}
	defer n.work.leave()
	resign := n.assume(r)
	defer resign()
	ctx, stop := untilStopped(ctx, n.leaving)
	defer stop()
	for ctx.Err() == nil {
		g, nextGain := n.grants.use(subject)
		if g == nil {
			await(ctx, nextGain)
			continue
		}
		runUnder(ctx, g, &heldTask{task: task, logger: logger, work: &n.programWork, total: r.taskFailures})
		await(ctx, g.ctx.Done())
	}
}

// runUnder repeats task until it returns nil, or ctx or the grant ends. Then it leaves the grant.
func runUnder(ctx context.Context, g *attachedGrant, task *heldTask) {
	defer g.leave()
	removeTask := g.addTask(task)
	defer removeTask()
	ctx, cancel := context.WithCancelCause(ctx)
	// The context outlasts a task that has returned nil, for the goroutines that it has started.
	stopFollowing := context.AfterFunc(g.ctx, func() { cancel(context.Cause(g.ctx)) })
	context.AfterFunc(ctx, func() { stopFollowing() })
	ctx = claimContext{ctx, cancel, g}
	if g.awaitObservers(ctx) {
		task.repeat(ctx, g.held)
	}
}

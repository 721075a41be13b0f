package hedgerow

import (
	"context"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// Maximum time for the last results and Detach together.
const detachTimeout = 2 * time.Second

// attachment renews one attachment and reads its streams, until the node ends it or the process closes.
// src/client/DESIGN.md has the rules.
type attachment struct {
	process  *AttachedNode
	endpoint *endpoint
	settings *pb.AttachResponse
	// Ends with the attachment. Its cause is the reason.
	ctx context.Context
	end context.CancelCauseFunc
	// Closes when the first renewal has succeeded, so the node knows the roles.
	renewed    chan struct{}
	deliveries *dispatcher
	results    *resultSender
	requests   gate
	// Whether a stream has responded.
	hasStreamed atomic.Bool
	// The roles that were reported as unsupported. Only keepRenewing uses it.
	unsupported map[*role]bool
	// The failures of the process's tasks before this attachment.
	earlierFailures *pb.TaskFailures
}

func newAttachment(process *AttachedNode, settings *pb.AttachResponse) *attachment {
	a := &attachment{process: process, endpoint: process.endpoints[0], settings: settings, renewed: make(chan struct{})}
	a.unsupported, a.earlierFailures = map[*role]bool{}, process.taskFailures.since(nil)
	a.ctx, a.end = context.WithCancelCause(context.Background())
	a.results = &resultSender{attachment: a}
	return a
}

// serve returns when the attachment has ended. It reports whether the attachment has worked.
func (a *attachment) serve() bool {
	n := a.process
	n.grants.begin(a.settings)
	a.endpoint.attachment.Store(a.settings)
	handling, stopHandling := untilStopped(a.ctx, n.leaving)
	defer stopHandling()
	a.deliveries = newDispatcher(handling, a)
	reading, stopReading := context.WithCancel(a.ctx)
	defer stopReading()
	var streams gate
	a.requests.spawn(a.keepRenewing)
	streams.spawn(func() { a.keepReading(reading) })

	select {
	case <-a.ctx.Done():
		n.grants.drop(asError(context.Cause(a.ctx)))
		<-streams.close()
		<-a.results.senders.close()
		<-a.requests.close()
	case <-n.workEnded:
		stopReading()
		<-streams.close()
		a.detach()
	}
	return a.hasStreamed.Load()
}

// detach sends the remaining results, and ends the attachment.
func (a *attachment) detach() {
	ctx, cancel := context.WithTimeout(context.Background(), detachTimeout)
	defer cancel()
	sent := a.results.senders.close()
	await(ctx, sent)
	a.end(closedError())
	<-sent
	<-a.requests.close()
	request := &pb.DetachRequest{Attachment: a.settings.Attachment, Received: a.deliveries.received}
	if _, failure := callOnce(ctx, a.endpoint, detachTimeout, api.Detach, request); failure != nil && isClosed(a.process.established) {
		a.process.logger.Warn("the process has not detached: its leadership and keys are free when their leases expire", "error", failure)
	}
}

// fail handles a failed request.
func (a *attachment) fail(source outageSource, failure *Error) {
	if a.ctx.Err() != nil || failure.Code == ErrConflict { // a later request has overtaken this one
		return
	}
	failure = a.blockedError(failure)
	if failure.Code == ErrClaimLost || failure.Code == ErrWrongNode {
		defer a.end(failure)
	}
	a.process.report(source, failure)
}

// blockedError returns an error that names the block of this process, if a block explains the failure. Else it returns failure.
func (a *attachment) blockedError(failure *Error) *Error {
	blocked := a.process.blocks.recent()
	isLate := failure.Code == ErrTimeout || failure.Code == ErrOutcomeUnknown || failure.Code == ErrClaimLost
	if !isLate || blocked < max(minBlock, a.settings.Lease.AsDuration()/4) {
		return failure
	}
	explained := newError(failure.Code, nil, "the attachment was %s", expiryReason(blocked))
	explained.isBlock = true
	return explained
}

// renewal is a successful RenewAttachment.
type renewal struct {
	sequence uint64
	sentAt   time.Time
	response *pb.RenewAttachmentResponse
}

// keepRenewing sends a renewal when one is due or requested, and more beside it until one succeeds.
func (a *attachment) keepRenewing() {
	n := a.process
	renewals := make(chan renewal)
	timer := time.NewTimer(0)
	defer timer.Stop()
	defer n.leader.Store(nil)
	interval := a.settings.Lease.AsDuration() / 8
	// Sequences of the last request, and of the first one that has the current state. 0: that request has succeeded.
	var sequence, awaited uint64
	for {
		requested := n.renewNow
		if awaited != 0 {
			requested = nil // the causes share the next request
		}
		select {
		case <-a.ctx.Done():
			return
		case done := <-renewals:
			if !a.apply(done) {
				continue
			}
			interval = done.response.RenewAfter.AsDuration()
			if done.sequence >= awaited {
				awaited = 0
				timer.Reset(max(minRenewalInterval, interval-time.Since(done.sentAt)))
			}
			continue
		case <-requested:
		case <-timer.C:
		}
		sequence++
		select {
		case <-n.renewNow:
			awaited = sequence
		default:
			if awaited == 0 {
				awaited = sequence
			}
		}
		a.startRenewal(sequence, renewals)
		timer.Reset(max(minRenewalInterval, interval/4))
	}
}

// checkRole reports once that the process needs a role which this node cannot grant. That fails a waiting Attach.
func (a *attachment) checkRole(r *role, users string) {
	n := a.process
	if r.users.Load() == 0 || a.unsupported[r] {
		return
	}
	failure := r.unsupportedError(users, a.settings)
	if failure == nil {
		return
	}
	if a.unsupported[r] = true; n.hasStarted() {
		n.logger.Error("the node cannot give this process its work", "error", failure)
	} else {
		offer(n.refused, failure)
	}
}

func (a *attachment) startRenewal(sequence uint64, renewals chan<- renewal) {
	a.checkRole(&a.process.leads, "OnSend or WhileLeader")
	a.checkRole(&a.process.owns, "OnKey, WhileOwner or ObserveOwned")
	request := &pb.RenewAttachmentRequest{Attachment: a.settings.Attachment, Sequence: sequence, Roles: a.process.roles(a.settings)}
	failures := a.process.taskFailures.since(a.earlierFailures)
	request.Applied, request.InUse, failures.LeaderKeepsFailing = a.process.grants.inUse()
	if proto.Size(failures) > 0 {
		request.TaskFailures = failures
	}
	a.process.blocks.watchFor(a.settings.Lease.AsDuration())
	a.requests.spawn(func() {
		sentAt := time.Now()
		response, failure := callOnce(a.ctx, a.endpoint, a.settings.Lease.AsDuration()/2, api.RenewAttachment, request)
		if failure != nil {
			if failure.Code != ErrTimeout || !a.process.grants.hasApplied(sequence) {
				a.fail(renewing, failure)
			}
			return
		}
		select {
		case renewals <- renewal{sequence, sentAt, response}:
		case <-a.ctx.Done():
		}
	})
}

// apply returns false for a response that a later one has overtaken.
func (a *attachment) apply(done renewal) bool {
	n := a.process
	if n.grants.hasApplied(done.sequence) {
		return false
	}
	n.leader.Store(&knownLeader{done.response.Leader, done.sentAt.Add(a.settings.Lease.AsDuration())})
	n.grants.apply(done.sequence, done.sentAt, done.response)
	n.outages.succeed(renewing)
	if !isClosed(a.renewed) {
		close(a.renewed)
	}
	return true
}

// keepReading reads one stream after another.
func (a *attachment) keepReading(ctx context.Context) {
	if !await(ctx, a.renewed) {
		return
	}
	failures := 0
	for sequence := uint64(1); ctx.Err() == nil; sequence++ {
		hasResponded, err := a.read(ctx, sequence)
		if hasResponded {
			failures = 0
			a.process.reportGap()
		}
		if ctx.Err() == nil {
			a.fail(reading, asError(err))
		}
		sleep(ctx, backoff(failures, initialBackoff, maxBackoff))
		failures++
	}
}

// read reads one stream to its end, which is always an error.
func (a *attachment) read(ctx context.Context, sequence uint64) (hasResponded bool, err error) {
	n, isFirst := a.process, true
	request := &pb.WatchAttachmentRequest{Attachment: a.settings.Attachment, Received: a.deliveries.received, Sequence: sequence}
	return watch[pb.WatchAttachmentResponse]{
		open: func(ctx context.Context, node api) (*connect.ServerStreamForClient[pb.WatchAttachmentResponse], error) {
			return node.WatchAttachment(ctx, request)
		},
		receive: func(response *pb.WatchAttachmentResponse) error {
			if len(response.Members) > 0 {
				n.members.update(response.Members)
			}
			if response.Gap || (isFirst && n.hasStarted()) {
				n.reportGap()
			}
			if isFirst {
				isFirst = false
				a.streamOpened()
			}
			if response.RenewNow {
				n.requestRenewal()
			}
			a.deliveries.accept(response.Deliveries)
			a.deliveries.cancel(response.Canceled)
			return nil
		},
	}.read(ctx, a.endpoint)
}

func (a *attachment) streamOpened() {
	n := a.process
	a.hasStreamed.Store(true)
	n.outages.succeed(attaching | reading | finishing)
	if !isClosed(n.established) {
		close(n.established)
	}
}

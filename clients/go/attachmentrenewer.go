package hedgerow

import (
	"time"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// noSequence is the sequence of no request. Those of requests begin at 1.
const noSequence uint64 = 0

// attachmentRenewer sends the renewals of one attachment, and applies their responses to the process's grants. A renewal
// is due after the node's interval, and when the roles or the grants in use have changed. Only run's goroutine uses its
// fields, except attachment and the channels.
type attachmentRenewer struct {
	attachment *attachment
	successes  chan renewal
	// Fires when the next renewal is due.
	timer *time.Timer
	// Time between two successful renewals, as the node has last asked for it.
	interval time.Duration
	// Sequence of the last request.
	sequence uint64
	// Address of the last request.
	called *endpoint
	// Sequence of the first request that has the process's present state. noSequence once it or a later one has succeeded.
	awaited uint64
	// When the last successful renewal was sent, or else the start of the attachment.
	renewedAt time.Time
	// Asks for the next renewal soon, since one has reached a node without --workers.
	misrouted chan struct{}
	// The errors of unsupported work that were reported, by message.
	unsupported map[string]bool
	// The failures of the process's tasks before this attachment.
	earlierFailures *pb.TaskFailures
}

// renewal is a successful RenewAttachment.
type renewal struct {
	sequence uint64
	sentAt   time.Time
	response *pb.RenewAttachmentResponse
}

func newAttachmentRenewer(a *attachment) *attachmentRenewer {
	return &attachmentRenewer{
		attachment: a, successes: make(chan renewal), interval: a.settings.Lease.AsDuration() / 8,
		renewedAt: time.Now(), misrouted: make(chan struct{}, 1),
		unsupported: map[string]bool{}, earlierFailures: a.process.taskFailures.since(nil),
	}
}

// run renews until the attachment ends.
func (r *attachmentRenewer) run() {
	r.timer = time.NewTimer(0)
	defer r.timer.Stop()
	defer r.attachment.process.leader.Store(nil)
	for {
		select {
		case <-r.attachment.ctx.Done():
			return
		case done := <-r.successes:
			r.apply(done)
		case <-r.changes():
			r.renew()
		case <-r.misrouted:
			r.timer.Reset(initialBackoff)
		case <-r.timer.C:
			r.renew()
		}
	}
}

// changes returns the channel that asks for a renewal at once. While a response is awaited it returns nil, which never
// delivers. So all changes of that time share the next request.
func (r *attachmentRenewer) changes() <-chan struct{} {
	if r.awaited != noSequence {
		return nil
	}
	return r.attachment.process.renewNow
}

// renew starts a request. Unless a success resets the timer, another follows beside it after a quarter of the interval.
func (r *attachmentRenewer) renew() {
	a := r.attachment
	if a.settings.GetIsWorker() {
		// The home may be paused, and the other nodes then cannot say that the attachment has ended.
		if hasPassed(r.renewedAt.Add(unrenewedLeases * a.settings.Lease.AsDuration())) {
			a.fail(renewing, newError(ErrClaimLost, nil, "no renewal has succeeded for two leases: check the nodes and the network"))
			return
		}
		if r.awaited != noSequence {
			a.process.leaveSilent(r.called)
		}
	}
	r.sequence++
	r.called = a.process.current.Load()
	if hasChanged := poll(r.attachment.process.renewNow); hasChanged || r.awaited == noSequence {
		r.awaited = r.sequence
	}
	for _, failure := range a.process.unsupportedWork(a.settings) {
		r.reportUnsupported(failure)
	}
	request := r.newRequest()
	a.process.blocks.watchFor(a.settings.Lease.AsDuration())
	a.renewals.spawn(func() { r.send(request) })
	r.timer.Reset(max(minRenewalInterval, r.interval/4))
}

// reportUnsupported reports once that the process has work which this node cannot give it. That fails a waiting Attach.
func (r *attachmentRenewer) reportUnsupported(failure *Error) {
	if r.unsupported[failure.Message] {
		return
	}
	r.unsupported[failure.Message] = true
	if n := r.attachment.process; n.hasStarted() {
		n.logger.Error("the node cannot give this process its work", "error", failure)
	} else {
		offer(n.refused, failure)
	}
}

// newRequest returns a request with the process's present state.
func (r *attachmentRenewer) newRequest() *pb.RenewAttachmentRequest {
	n, settings := r.attachment.process, r.attachment.settings
	request := &pb.RenewAttachmentRequest{Attachment: settings.Attachment, Sequence: r.sequence, Roles: n.roles(settings)}
	failures := n.taskFailures.since(r.earlierFailures)
	request.Applied, request.InUse, failures.LeaderKeepsFailing = n.grants.inUse()
	if proto.Size(failures) > 0 {
		request.TaskFailures = failures
	}
	return request
}

// send makes one request, and passes its success to run. Its timeout is half the lease, so a silent node is reported
// before the attachment expires.
func (r *attachmentRenewer) send(request *pb.RenewAttachmentRequest) {
	a, sentAt := r.attachment, time.Now()
	response, failure := callCurrent(a.ctx, a.process.Client, a.settings.Lease.AsDuration()/2, api.RenewAttachment, request)
	switch {
	case failure == nil:
		select {
		case r.successes <- renewal{request.Sequence, sentAt, response}:
		case <-a.ctx.Done():
		}
	case (failure.Code == ErrTimeout || a.settings.GetIsWorker()) && a.process.grants.hasApplied(request.Sequence):
		// A later request has succeeded.
	default:
		a.fail(renewing, failure)
		if a.process.retries.isSearching(renewing) {
			offer(r.misrouted, struct{}{})
		}
	}
}

// apply ignores a response that a later one has overtaken.
func (r *attachmentRenewer) apply(done renewal) {
	a, n := r.attachment, r.attachment.process
	if n.grants.hasApplied(done.sequence) {
		return
	}
	r.renewedAt = done.sentAt
	n.leader.Store(&knownLeader{done.response.Leader, done.sentAt.Add(a.settings.Lease.AsDuration())})
	a.deliveries.cancelForRenewal(done.response.Canceled)
	n.grants.apply(done.sequence, done.sentAt, done.response)
	n.succeed(renewing)
	n.noteUnserved(done.response.GetUnserved(), a.settings)
	if !isClosed(a.renewed) {
		close(a.renewed)
	}
	r.interval = done.response.RenewAfter.AsDuration()
	if done.sequence >= r.awaited {
		r.awaited = noSequence
		r.timer.Reset(max(minRenewalInterval, r.interval-time.Since(done.sentAt)))
	}
}

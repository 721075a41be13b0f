package hedgerow

import (
	"context"
	"sync/atomic"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Maximum time for the last results and Detach together. After a failure the node frees the grants by their time.
const detachTimeout = 2 * time.Second

// attachment runs the renewer, the streams and the results of one attachment, until the node ends it or the process closes.
// src/client/attach/DESIGN.md has the rules.
type attachment struct {
	process  *AttachedNode
	settings *pb.AttachResponse
	// Ends with the attachment. Its cause is the reason.
	ctx context.Context
	end context.CancelCauseFunc
	// Closes when the first renewal has succeeded, so the node knows the roles.
	renewed    chan struct{}
	deliveries *dispatcher
	results    *resultSender
	// The renewer and its requests.
	renewals gate
	// Whether a stream has responded.
	hasStreamed atomic.Bool
}

func newAttachment(process *AttachedNode, settings *pb.AttachResponse) *attachment {
	a := &attachment{process: process, settings: settings, renewed: make(chan struct{})}
	a.ctx, a.end = context.WithCancelCause(context.Background())
	a.results = &resultSender{attachment: a}
	return a
}

// serve returns when the attachment has ended. It reports whether the attachment has worked.
func (a *attachment) serve() bool {
	n := a.process
	n.grants.begin(a.settings)
	n.retries.forget(^attaching)
	for _, e := range n.endpoints {
		e.attachment.Store(a.settings)
	}
	handling, stopHandling := untilStopped(a.ctx, n.leaving)
	defer stopHandling()
	a.deliveries = newDispatcher(handling, a)
	reading, stopReading := context.WithCancel(a.ctx)
	defer stopReading()
	var streams gate
	a.renewals.spawn(newAttachmentRenewer(a).run)
	streams.spawn(func() { a.keepReading(reading) })

	select {
	case <-a.ctx.Done():
		n.grants.drop(asError(context.Cause(a.ctx)))
		<-streams.close()
		<-a.results.senders.close()
		<-a.renewals.close()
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
	<-a.renewals.close()
	request := &pb.DetachRequest{Attachment: a.settings.Attachment, Received: a.deliveries.received}
	send := func() (any, *Error) { return callCurrent(ctx, a.process.Client, detachTimeout, api.Detach, request) }
	failure := a.sendPromptly(send)
	for failure != nil && a.settings.GetIsWorker() {
		if failure.Code == ErrClaimLost { // the home has stopped meanwhile
			return
		}
		if !a.process.retries.tolerates(detaching, failure) || !sleep(ctx, backoff(0, initialBackoff, maxBackoff)) {
			break
		}
		failure = a.sendPromptly(send)
	}
	if failure != nil && isClosed(a.process.established) {
		a.process.logger.Warn("the process has not detached: its leadership and keys are free when their leases expire", "error", failure)
	}
}

// sendPromptly makes a request for which keys wait. A worker sends it again beside a slow one.
func (a *attachment) sendPromptly(send func() (any, *Error)) (failure *Error) {
	if a.settings.GetIsWorker() {
		_, failure = raceRequests(a.process.Client, slowResultTime, send, nil)
	} else {
		_, failure = send()
	}
	return failure
}

// fail reports a failed request. It ends the attachment if the node no longer has it.
func (a *attachment) fail(source outageSource, failure *Error) {
	if a.ctx.Err() != nil || failure.Code == ErrConflict { // a later request has overtaken this one
		return
	}
	failure = a.blockedError(failure)
	a.process.report(source, failure)
	if failure.Code == ErrClaimLost || (failure.Code == ErrWrongNode && !a.settings.GetIsWorker()) {
		a.end(failure)
	}
}

// blockedError returns an error that names the block of this process, if a block explains the failure. Else it returns failure.
func (a *attachment) blockedError(failure *Error) *Error {
	blocked := a.process.blocks.recent()
	isLate := failure.Code == ErrTimeout || failure.Code == ErrOutcomeUnknown || failure.Code == ErrClaimLost
	isLongBlock := blocked >= max(minBlock, a.settings.Lease.AsDuration()/4)
	if !isLate || !isLongBlock {
		return failure
	}
	explained := newError(failure.Code, nil, "the attachment was %s", expiryReason(blocked))
	explained.isBlock = true
	return explained
}

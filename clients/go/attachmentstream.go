package hedgerow

import (
	"context"
	"errors"
	"time"

	pb "hedgerow/hedgerowv1"
)

var errSlowOpening = errors.New("the attachment's stream has not opened in time")

// keepReading reads one stream after another. It begins after the first renewal, from which the node knows the roles.
func (a *attachment) keepReading(ctx context.Context) {
	if !await(ctx, a.renewed) {
		return
	}
	failures, unopened := 0, 0
	for sequence := uint64(1); ctx.Err() == nil; sequence++ {
		e := a.process.current.Load()
		hasResponded, err := a.read(ctx, e, sequence, min(slowTime(slowOpeningTime, unopened), workerIdleTimeout))
		unopened++
		if hasResponded {
			failures, unopened = 0, 0
			a.process.reportGap()
		}
		if ctx.Err() == nil {
			a.process.leaveAfter(e, asError(err))
			a.fail(reading, asError(err))
		}
		if a.process.retries.isSearching(reading) {
			failures = 0
		}
		sleep(ctx, backoff(failures, initialBackoff, maxBackoff))
		failures++
	}
}

// read reads one stream to its end, which is always an error. A worker waits openingTime for the first response.
func (a *attachment) read(ctx context.Context, e *endpoint, sequence uint64, openingTime time.Duration) (hasResponded bool, err error) {
	n := a.process
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// A later stream replaces an earlier one at the node, so a worker ends a slow opening instead of waiting beside it.
	opening := time.AfterFunc(never, func() { cancel(errSlowOpening) })
	defer opening.Stop()
	if a.settings.GetIsWorker() {
		opening.Reset(openingTime)
	}
	request := &pb.WatchAttachmentRequest{Attachment: a.settings.Attachment, Received: a.deliveries.received, Sequence: sequence}
	stream := openSingleStream(ctx, e, api.WatchAttachment, request)
	defer stream.close()
	for isFirst := true; ; isFirst = false {
		response, err := stream.next()
		if err != nil && context.Cause(ctx) == errSlowOpening {
			err = newError(ErrTimeout, nil, "%v: %s", errSlowOpening, silentStreamFix)
		}
		if err != nil {
			return !isFirst, err
		}
		if len(response.Members) > 0 {
			n.members.update(response.Members)
		}
		// Once the program runs, it may have missed broadcasts before each new stream.
		if response.Gap || (isFirst && n.hasStarted()) {
			n.reportGap()
		}
		if isFirst {
			opening.Stop()
			a.streamOpened()
		}
		if response.RenewNow {
			n.requestRenewal()
		}
		a.deliveries.accept(response.Deliveries)
		a.deliveries.cancel(response.Canceled)
	}
}

// streamOpened handles the first response of a stream. It ends an outage, and lets a waiting Attach return.
func (a *attachment) streamOpened() {
	n := a.process
	a.hasStreamed.Store(true)
	n.succeed(attaching | reading | finishing)
	if !isClosed(n.established) {
		close(n.established)
	}
}

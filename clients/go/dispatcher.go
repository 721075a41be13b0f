package hedgerow

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Maximum bytes of a handler's error in its result. The sender gets the first 500 characters, of up to 4 bytes each.
const maxHandlerError = 2000

// An alarm waits for its handler's start for a tenth of its timeout, or for this time if that is longer. After a later
// start the handler could time out without a fault of its own.
const minAlarmWait = 50 * time.Millisecond

// dispatcher calls the handlers for the deliveries of one attachment, each in a goroutine. Each delivery gets one result.
type dispatcher struct {
	process    *AttachedNode
	attachment *attachment
	// Parent of a broadcast's context. Ends with the attachment, and when the process closes.
	ctx context.Context
	// Number of the last accepted delivery. Only the stream's reader changes it.
	received uint64

	mu sync.Mutex
	// Ends the context of each delivery without a result.
	cancels map[uint64]context.CancelCauseFunc
	// The deliveries that the newest renewal has canceled. A stream may still bring them.
	canceled []uint64
}

func newDispatcher(ctx context.Context, a *attachment) *dispatcher {
	return &dispatcher{process: a.process, attachment: a, ctx: ctx, cancels: map[uint64]context.CancelCauseFunc{}}
}

// accept starts the deliveries of a response, except those that an earlier stream has brought.
func (d *dispatcher) accept(deliveries []*pb.Delivery) {
	for _, delivery := range deliveries {
		if delivery.Number <= d.received {
			continue
		}
		d.received = delivery.Number
		if !d.start(delivery) {
			d.attachment.results.add(outgoingResult{DeliveryResult: refusal(delivery)})
		}
	}
}

func (d *dispatcher) cancel(numbers []uint64) {
	for _, number := range numbers {
		d.mu.Lock()
		cancel := d.cancels[number]
		d.mu.Unlock()
		if cancel != nil {
			cancel(newError(ErrCanceled, context.Canceled, "the sender no longer waits"))
		}
	}
}

// cancelForRenewal applies the cancellations in the response of a renewal. Call it before the grants are extended.
func (d *dispatcher) cancelForRenewal(numbers []uint64) {
	d.mu.Lock()
	d.canceled = numbers
	d.mu.Unlock()
	d.cancel(numbers)
}

// start calls the delivery's handler in a goroutine. It returns false if the process refuses the delivery at once.
func (d *dispatcher) start(delivery *pb.Delivery) bool {
	h, ok := d.admit(delivery)
	if !ok {
		return false
	}
	parent := d.ctx
	if h.grant != nil {
		parent = h.grant.ctx
	}
	deadline := time.Now().Add(time.Duration(delivery.TimeoutMs) * time.Millisecond)
	ctx, cancel := context.WithCancelCause(parent)
	d.mu.Lock()
	d.cancels[delivery.Number] = cancel
	if _, isCanceled := slices.BinarySearch(d.canceled, delivery.Number); isCanceled {
		cancel(nil) // the handler does not begin
	}
	d.mu.Unlock()
	go d.run(ctx, cancel, deadline, h)
	return true
}

// admit takes all that a delivery holds until finish. It fails if the process has no such handler, is closing, or does not
// hold the grant with the delivery's token. It runs on the stream's reader, so a key's turns have the stream's order.
func (d *dispatcher) admit(delivery *pb.Delivery) (handling, bool) {
	n := d.process
	h, subject := n.config.handlingOf(delivery)
	if (h.handler == nil && h.streamHandler == nil && !isStep(delivery)) || !n.enterHandler() {
		return handling{}, false
	}
	if subject != nil {
		if h.grant = n.grants.useToken(subject, delivery.Token); h.grant == nil {
			n.leaveHandler()
			return handling{}, false
		}
	}
	if delivery.Kind == pb.DeliveryKind_DELIVERY_KIND_KEY {
		h.turn = n.turns.enqueue(delivery.Key)
	}
	return h, true
}

// enterHandler counts a handler as running, for both waits of Close. It returns false once the process closes.
func (n *AttachedNode) enterHandler() bool {
	if !n.handlers.enter() {
		return false
	}
	if !n.work.enter() {
		n.handlers.leave()
		return false
	}
	return true
}

func (n *AttachedNode) leaveHandler() {
	n.work.leave()
	n.handlers.leave()
}

// run gives an admitted delivery its result, also if the handler ends the goroutine. cancel belongs to ctx.
func (d *dispatcher) run(ctx context.Context, cancel context.CancelCauseFunc, deadline time.Time, h handling) {
	if !isStream(h.delivery) {
		var stop context.CancelFunc
		ctx, stop = context.WithDeadline(ctx, deadline)
		defer stop()
	}
	if h.grant != nil {
		ctx = claimContext{ctx, cancel, h.grant}
	}
	callDetectingGoexit(d.process.logger, handlerName(h.delivery),
		func() { d.process.programWork.run(func() { d.finish(h, d.handle(ctx, h)) }) },
		func() {
			d.finish(h, outgoingResult{DeliveryResult: failureResult(h.delivery.Number, errGoexit.Error())})
		})
}

// handling is an accepted delivery, with all that it holds until its result.
type handling struct {
	delivery *pb.Delivery
	// A stream has only the second, and a step uses neither.
	handler       Handler
	streamHandler StreamHandler
	// nil for a broadcast.
	grant *attachedGrant
	// Closes when the key's previous handlers have ended. nil without a key.
	turn chan struct{}
}

// awaitStart returns false if the grant or the sender has gone before the handler may begin, or an alarm or a queued
// call has waited too long.
func (h handling) awaitStart(ctx context.Context) bool {
	wait := ctx
	if h.delivery.Step.GetIsAlarm() || h.delivery.Step.GetIsQueued() {
		var stop context.CancelFunc
		wait, stop = context.WithTimeout(ctx, max(minAlarmWait, time.Duration(h.delivery.TimeoutMs)*time.Millisecond/10))
		defer stop()
	}
	return (h.turn == nil || await(wait, h.turn)) && h.grant.awaitObservers(wait) && !hasEnded(ctx)
}

// handle waits until the handler may begin, and calls it.
func (d *dispatcher) handle(ctx context.Context, h handling) outgoingResult {
	delivery := h.delivery
	message := Message{
		Data: delivery.Data, Key: delivery.Key, Node: d.process, ID: delivery.Id, Attempt: int(delivery.Attempt),
		From: delivery.From, Traceparent: delivery.Traceparent, Tracestate: delivery.Tracestate,
	}
	if h.grant != nil {
		if !h.awaitStart(ctx) {
			return outgoingResult{DeliveryResult: refusal(delivery)}
		}
		message.Held = h.grant.held
	}
	if delivery.Callers != "" {
		ctx = context.WithValue(ctx, callersKey{}, &delivery.Callers)
	}
	if isStream(delivery) {
		return outgoingResult{DeliveryResult: d.handleStream(ctx, h, message)}
	}
	if isStep(delivery) {
		return d.runSteps(ctx, delivery)
	}
	var reply []byte
	err := d.callUserCode(delivery, func() (err error) { reply, err = h.handler(ctx, message); return err })
	return outgoingResult{DeliveryResult: d.resultOf(ctx, delivery, reply, nil, err)}
}

// resultOf checks what a handler has returned, and logs its failure. change is nil unless the delivery is a step.
func (d *dispatcher) resultOf(ctx context.Context, delivery *pb.Delivery, reply []byte, change *pb.StepChange, err error) *pb.DeliveryResult {
	err = usableError(err)
	if limit := int(d.attachment.settings.MaxMessageBytes); err == nil && len(reply) > limit {
		err = newError(ErrTooLarge, nil, "the reply has %d bytes: return at most %d", len(reply), limit)
	}
	result := handlerResult(delivery, reply, change, err)
	if result.Rejection != nil {
		warnOfJoinedError(d.process.logger, delivery.Key, result.Rejection.Code, err)
		warnOfRejectedQueuedCall(d.process.logger, delivery, result.Rejection)
	} else if err != nil && !isInterruption(ctx, err) {
		d.logFailure(delivery, err)
	}
	return result
}

// callUserCode calls a handler, and recovers its panic if the configuration says so.
func (d *dispatcher) callUserCode(delivery *pb.Delivery, handler func() error) error {
	if !d.process.config.RecoverHandlers {
		return handler()
	}
	return callRecovering(d.process.logger, handlerName(delivery), handler)
}

func isStep(delivery *pb.Delivery) bool {
	return delivery.Kind == pb.DeliveryKind_DELIVERY_KIND_KEY && delivery.Step != nil
}

func handlerName(delivery *pb.Delivery) string {
	switch {
	case isStream(delivery):
		return streamHandlerNames[delivery.Kind]
	case !isStep(delivery):
		return handlerNames[delivery.Kind]
	case delivery.Step.ActivityEnd.GetFailure() != nil:
		return "OnFailed of " + delivery.Step.ActivityEnd.Name
	case delivery.Step.ActivityEnd != nil:
		return "OnDone of " + delivery.Step.ActivityEnd.Name
	case delivery.Step.AlarmName != nil:
		return "alarm " + *delivery.Step.AlarmName
	case delivery.Step.IsAlarm:
		return "OnAlarm"
	}
	return "OnMessage"
}

var handlerNames = map[pb.DeliveryKind]string{
	pb.DeliveryKind_DELIVERY_KIND_SEND:      "OnSend",
	pb.DeliveryKind_DELIVERY_KIND_BROADCAST: "OnBroadcast",
	pb.DeliveryKind_DELIVERY_KIND_KEY:       "OnKey",
}

var streamHandlerNames = map[pb.DeliveryKind]string{
	pb.DeliveryKind_DELIVERY_KIND_SEND:      "OnStream",
	pb.DeliveryKind_DELIVERY_KIND_BROADCAST: "OnStreamBroadcast",
}

func (d *dispatcher) logFailure(delivery *pb.Delivery, err error) {
	logger := d.process.logger.With("handler", handlerName(delivery))
	if delivery.Key != "" {
		logger = logger.With("key", delivery.Key)
	}
	logger.Warn("a handler has failed", "id", delivery.Id, "error", err)
}

// finish sends the result, and frees all that admit has taken.
func (d *dispatcher) finish(h handling, result outgoingResult) {
	d.mu.Lock()
	cancel := d.cancels[result.Number]
	delete(d.cancels, result.Number)
	d.mu.Unlock()
	cancel(nil)
	if _, hasFailed := result.Result.(*pb.DeliveryResult_Failure); hasFailed && d.attachment.settings.GetIsWorker() {
		wasInterrupted := h.grant.err() != nil
		result.WasInterrupted = &wasInterrupted
	}
	d.attachment.results.add(result)
	if h.turn != nil {
		d.process.turns.leave(h.delivery.Key, h.turn)
	}
	if h.grant != nil {
		h.grant.leave()
	}
	d.process.leaveHandler()
}

// handlingOf chooses a delivery's handler, and none for an unknown kind. A broadcast has no subject.
func (config *AttachConfig) handlingOf(delivery *pb.Delivery) (h handling, subject subjectFunc) {
	h.delivery = delivery
	switch delivery.Kind {
	case pb.DeliveryKind_DELIVERY_KIND_SEND:
		h.handler, h.streamHandler, subject = config.OnSend, config.OnStream, theLeadership
	case pb.DeliveryKind_DELIVERY_KIND_BROADCAST:
		h.handler, h.streamHandler = config.OnBroadcast, config.OnStreamBroadcast
	case pb.DeliveryKind_DELIVERY_KIND_KEY:
		h.handler, subject = config.OnKey, func(uint32) grantSubject { return grantSubject(delivery.Shard) }
	}
	if isStream(delivery) {
		h.handler = nil
	} else {
		h.streamHandler = nil
	}
	return h, subject
}

// handlerResult returns the result of a handler that has run. change is nil unless the delivery is a step.
func handlerResult(delivery *pb.Delivery, reply []byte, change *pb.StepChange, err error) *pb.DeliveryResult {
	if err == nil {
		result := &pb.DeliveryResult{Number: delivery.Number, Result: &pb.DeliveryResult_Reply{Reply: reply}, Change: change}
		if len(change.GetStartedActivities())+len(change.GetCanceledActivities()) > 0 {
			// In a rolling update, a node of 0.11.0 must fail the step, and not store its state without its activities.
			result.Change, result.ChangeWithActivities = nil, change
		}
		return result
	}
	if result := rejectionResult(delivery, err); result != nil {
		return result
	}
	return failureResult(delivery.Number, err.Error())
}

func refusal(delivery *pb.Delivery) *pb.DeliveryResult {
	return &pb.DeliveryResult{Number: delivery.Number, Result: &pb.DeliveryResult_Refused{Refused: true}}
}

func failureResult(number uint64, text string) *pb.DeliveryResult {
	return &pb.DeliveryResult{Number: number, Result: &pb.DeliveryResult_Failure{Failure: handlerErrorText(text)}}
}

// handlerErrorText makes the text of a handler's error fit for a request.
func handlerErrorText(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxHandlerError)], "")
}

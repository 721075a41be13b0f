package hedgerow

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Maximum bytes of a handler's error in its result. The sender gets the first 500 characters.
const maxHandlerError = 2000

// Handler handles one message, and returns the reply, which it must not change afterwards. After an error the sender gets
// [ErrHandlerFailed] with the error's text, and the client logs a warning.
//
// The context has the sender's deadline. It also ends when the sender stops waiting, when [Message.Held] is lost, and when
// the node closes.
type Handler func(context.Context, Message) ([]byte, error)

// Message is the argument of a [Handler]. A test can construct one with only the fields that its handler reads.
type Message struct {
	Data []byte
	// For OnKey: the key.
	Key string
	// For OnKey: the ownership of the key. For OnSend: the leadership. Pass it to [Fence].
	Held Held
	// The node whose handler is called.
	Node *AttachedNode
	// Id of the message. All its attempts, and all receivers of a broadcast, have the same id.
	ID string
	// Number of the attempt, from 1. If it is greater, a handler may have seen the message before.
	Attempt int
	// Address of the sending node.
	From string
	// W3C trace context. Empty if the message is not traced.
	Traceparent, Tracestate string
}

type callersKey struct{}

// callersOf returns Delivery.Callers of the handler that ctx derives from, or nil.
func callersOf(ctx context.Context) *string {
	callers, _ := ctx.Value(callersKey{}).(*string)
	return callers
}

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
}

func newDispatcher(ctx context.Context, a *attachment) *dispatcher {
	return &dispatcher{process: a.process, attachment: a, ctx: ctx, cancels: map[uint64]context.CancelCauseFunc{}}
}

func (d *dispatcher) accept(deliveries []*pb.Delivery) {
	for _, delivery := range deliveries {
		if delivery.Number <= d.received {
			continue
		}
		d.received = delivery.Number
		if !d.start(delivery) {
			d.attachment.results.add(refusal(delivery))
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

// start returns false if the process refuses the delivery at once.
func (d *dispatcher) start(delivery *pb.Delivery) bool {
	n := d.process
	handler, subject := n.config.handlerFor(delivery)
	if handler == nil || !n.handlers.enter() {
		return false
	}
	if !n.work.enter() {
		n.handlers.leave()
		return false
	}
	h := handling{delivery: delivery, handler: handler}
	parent := d.ctx
	if subject != nil {
		if h.grant = n.grants.useToken(subject, delivery.Token); h.grant == nil {
			n.work.leave()
			n.handlers.leave()
			return false
		}
		parent = h.grant.ctx
	}
	if delivery.Kind == pb.DeliveryKind_DELIVERY_KIND_KEY {
		h.turn = n.turns.enqueue(delivery.Key)
	}
	deadline := time.Now().Add(time.Duration(delivery.TimeoutMs) * time.Millisecond)
	ctx, cancel := context.WithCancelCause(parent)
	d.mu.Lock()
	d.cancels[delivery.Number] = cancel
	d.mu.Unlock()
	go func() {
		ctx, stop := context.WithDeadline(ctx, deadline)
		defer stop()
		if h.grant != nil {
			ctx = claimContext{ctx, cancel, h.grant}
		}
		callDetectingGoexit(n.logger, handlerNames[delivery.Kind],
			func() { d.finish(h, d.handle(ctx, h)) },
			func() { d.finish(h, failureResult(delivery.Number, errGoexit.Error())) })
	}()
	return true
}

// handling is an accepted delivery, with all that it holds until its result.
type handling struct {
	delivery *pb.Delivery
	handler  Handler
	// nil for a broadcast.
	grant *attachedGrant
	// Closes when the key's previous handlers have ended. nil without a key.
	turn chan struct{}
}

func (d *dispatcher) handle(ctx context.Context, h handling) *pb.DeliveryResult {
	delivery := h.delivery
	message := Message{
		Data: delivery.Data, Key: delivery.Key, Node: d.process, ID: delivery.Id, Attempt: int(delivery.Attempt),
		From: delivery.From, Traceparent: delivery.Traceparent, Tracestate: delivery.Tracestate,
	}
	if h.grant != nil {
		hasTurn := h.turn == nil || await(ctx, h.turn)
		if !hasTurn || !h.grant.awaitObservers(ctx) || hasEnded(ctx) {
			return refusal(delivery)
		}
		message.Held = h.grant.held
	}
	if delivery.Callers != "" {
		ctx = context.WithValue(ctx, callersKey{}, &delivery.Callers)
	}
	reply, err := h.handler(ctx, message)
	err = usableError(err)
	if limit := int(d.attachment.settings.MaxMessageBytes); err == nil && len(reply) > limit {
		err = newError(ErrTooLarge, nil, "the reply has %d bytes: return at most %d", len(reply), limit)
	}
	if err != nil {
		if !isInterruption(ctx, err) {
			d.logFailure(delivery, err)
		}
		return failureResult(delivery.Number, err.Error())
	}
	return &pb.DeliveryResult{Number: delivery.Number, Result: &pb.DeliveryResult_Reply{Reply: reply}}
}

var handlerNames = map[pb.DeliveryKind]string{
	pb.DeliveryKind_DELIVERY_KIND_SEND:      "OnSend",
	pb.DeliveryKind_DELIVERY_KIND_BROADCAST: "OnBroadcast",
	pb.DeliveryKind_DELIVERY_KIND_KEY:       "OnKey",
}

func (d *dispatcher) logFailure(delivery *pb.Delivery, err error) {
	logger := d.process.logger.With("handler", handlerNames[delivery.Kind])
	if delivery.Key != "" {
		logger = logger.With("key", delivery.Key)
	}
	logger.Warn("a handler has failed", "id", delivery.Id, "error", err)
}

func (d *dispatcher) finish(h handling, result *pb.DeliveryResult) {
	d.mu.Lock()
	cancel := d.cancels[result.Number]
	delete(d.cancels, result.Number)
	d.mu.Unlock()
	cancel(nil)
	d.attachment.results.add(result)
	if h.turn != nil {
		d.process.turns.leave(h.delivery.Key, h.turn)
	}
	if h.grant != nil {
		h.grant.leave()
	}
	d.process.work.leave()
	d.process.handlers.leave()
}

// handlerFor returns nil for an unknown kind. A broadcast has no subject.
func (config *AttachConfig) handlerFor(delivery *pb.Delivery) (Handler, subjectFunc) {
	switch delivery.Kind {
	case pb.DeliveryKind_DELIVERY_KIND_SEND:
		return config.OnSend, theLeadership
	case pb.DeliveryKind_DELIVERY_KIND_BROADCAST:
		return config.OnBroadcast, nil
	case pb.DeliveryKind_DELIVERY_KIND_KEY:
		return config.OnKey, theShardOf(delivery.Key)
	}
	return nil, nil
}

func refusal(delivery *pb.Delivery) *pb.DeliveryResult {
	return &pb.DeliveryResult{Number: delivery.Number, Result: &pb.DeliveryResult_Refused{Refused: true}}
}

func failureResult(number uint64, text string) *pb.DeliveryResult {
	text = strings.ToValidUTF8(text[:min(len(text), maxHandlerError)], "")
	return &pb.DeliveryResult{Number: number, Result: &pb.DeliveryResult_Failure{Failure: text}}
}

// keyTurns orders the handlers of each key. Unlike with keyedMutex, a position is taken without waiting for it.
type keyTurns struct {
	mu     sync.Mutex
	queues map[string][]chan struct{}
}

// enqueue returns a channel that closes when all earlier turns of the key have left.
func (t *keyTurns) enqueue(key string) chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queues == nil {
		t.queues = map[string][]chan struct{}{}
	}
	turn := make(chan struct{})
	if t.queues[key] = append(t.queues[key], turn); len(t.queues[key]) == 1 {
		close(turn)
	}
	return turn
}

// leave ends a turn, or the wait for it.
func (t *keyTurns) leave(key string, turn chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	position := slices.Index(t.queues[key], turn)
	queue := slices.Delete(t.queues[key], position, position+1)
	if len(queue) == 0 {
		delete(t.queues, key)
		return
	}
	if t.queues[key] = queue; position == 0 {
		close(queue[0])
	}
}

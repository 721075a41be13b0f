package hedgerow

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// Time for which Attach waits for its node, if its context has no deadline. A node that starts beside the process may
// need that long for its store.
const defaultAttachTimeout = time.Minute

// Timeout of one request for an attachment. A node responds from its memory, so a silent one gets the next request soon.
const attachRequestTimeout = 5 * time.Second

// Pauses after a refused attachment, which only a change of the program or the node can correct.
const (
	initialRefusalBackoff = time.Second
	maxRefusalBackoff     = 10 * time.Second
)

// drainTimeout limits the wait of Close for running handlers, before it ends their contexts. So a planned stop fails no
// quick message.
const drainTimeout = 500 * time.Millisecond

// AttachConfig has the settings of an [AttachedNode]. All are optional.
//
// A handler may be called before [Attach] has returned, so it must not read the variable that gets the result. It has
// the node in [Message.Node].
type AttachConfig struct {
	// The client's settings. Only a worker may have several Addresses. The token must be allowed to write.
	Config
	// Handles the messages of [Client.Send] while this process leads. Calls run concurrently.
	OnSend Handler
	// Handles the messages of [Client.Broadcast]. Calls run concurrently.
	OnBroadcast Handler
	// Handles the messages of [Client.SendToOwner] for the keys that this process owns. Each key has one call at a time,
	// and different keys run concurrently. The nodes need --shards.
	OnKey Handler
	// Called when this process may have missed a broadcast: drop what broadcasts keep current, such as a cache. Calls do
	// not overlap. The context ends when the node closes.
	OnGap func(context.Context, *AttachedNode)
	// Makes [Attach] return at once, so a program can start during an outage. Until it is attached, the process leads
	// nothing and owns nothing, but tasks and observers can be added. A refusal, such as that of a node without --attach, is
	// logged and tried again. Tasks and observers that the node does not support are logged, and go on waiting.
	// If the cluster lacks a prefix of Actors or KeyStates, the others are served. See [AttachedNode.IsReady].
	Background bool
	// Handles the messages of [Client.SendToOwner] for the keys under these prefixes, in place of OnKey. Each such key has a
	// stored state and an alarm. [Attach] fails with [ErrInvalidArgument] for a state's type that JSON cannot store, and
	// with [ErrNotFound] if the cluster lacks a prefix.
	KeyStates KeyStates
	// Makes a panic in the handler of a message or a stream fail only that, with [ErrHandlerFailed], and logs the stack. By
	// default such a panic ends the process, since the handler may have left its memory half changed.
	RecoverHandlers bool
	// Serves the methods of these actors. The rules of KeyStates apply, and no two prefixes of both fields may overlap.
	Actors Actors
	// Time that [Client.Close] gives the running attempts of each [Activity], before their contexts end. Default: 20
	// seconds, which fits the 30 seconds after which Kubernetes kills a pod.
	ActivityGrace time.Duration
	// Handles the streams of [Client.StreamToLeader] while this process leads. Calls run concurrently.
	OnStream StreamHandler
	// Handles the streams of [Client.StreamBroadcast]. Calls run concurrently.
	OnStreamBroadcast StreamHandler
}

func (config *AttachConfig) hasLeaderHandler() bool {
	return config.OnSend != nil || config.OnStream != nil
}

// AttachedNode is a client whose process leads, owns keys and handles messages in the place of one node. It outlasts
// any outage, and attaches again after the node's restart. It is safe for concurrent use.
//
// Of the processes that are attached to one node, one can lead and one can own keys. The others stand by. A process is
// a candidate for the leadership while it has OnSend, OnStream or a [AttachedNode.WhileLeader] task. It is one for keys
// while it has Actors, KeyStates, OnKey, a [AttachedNode.WhileOwner] task or an [AttachedNode.ObserveOwned] observer.
//
// A panic in a task, a step or an [Activity] is a failure, and is logged with its stack. A panic in an observer
// ends the process, and so does one in a handler without [AttachConfig.RecoverHandlers].
type AttachedNode struct {
	*Client

	config      AttachConfig
	states      stateHandlers
	members     memberList
	turns       keyTurns
	outages     outageLog
	retries     workerRetries
	leads, owns role
	leader      atomic.Pointer[knownLeader]
	// nil if the process declares no activity.
	activities *activityWorker
	// Each running *fencelessStep by its key.
	fencelessSteps sync.Map
	// Asks for a renewal. Several causes share one.
	renewNow chan struct{}
	// Runs OnGap. isGapQueued merges the calls that have not begun.
	gaps        serialQueue
	isGapQueued atomic.Bool

	// established closes at the first response of the first stream. A refusal before that goes to refused.
	established chan struct{}
	refused     chan *Error
	// Whether the node has named a retry delay, as it does while it waits for its database. That renews the default wait.
	isAskedToWait atomic.Bool
	// Whether a renewal has shown that the node serves all work of the process.
	wasComplete atomic.Bool
	// The last renewal's text about the handlers that the node does not serve. Only the renewer uses it.
	unserved string

	// leaving ends when Close has drained the handlers. workEnded closes when the work has ended or had its time, and detached last.
	leaving             context.Context
	startLeaving        context.CancelCauseFunc
	workEnded, detached chan struct{}
	// The handlers, tasks and observers in progress.
	work gate
	// The handlers alone.
	handlers gate
}

// Attach attaches this process to the node at address, such as "http://127.0.0.1:9090". The node needs the flag
// --attach, and the address must not be that of a load balancer.
//
// At nodes with --workers the process is a worker, whose address may be a load balancer's. For several nodes, leave address
// empty, and set [Config.Addresses]. A worker runs only Actors and KeyStates.
// Other handlers, and the tasks and observers of the leadership and of keys, fail with [ErrNotSupported].
//
// Attach waits for a node that is starting: until the deadline of ctx, or without one for a minute, which is renewed
// while the node waits for its database. ctx limits only that wait, and the attachment lasts until [Client.Close].
// With [AttachConfig.Background] it does not wait.
func Attach(ctx context.Context, address string, config AttachConfig) (*AttachedNode, error) {
	switch mayBeWorker := len(config.KeyStates)+len(config.Actors) > 0 && config.sidecarHandler() == ""; {
	case len(config.Addresses) == 0:
		config.Addresses = []string{address}
	case address != "":
		return nil, usageError("Attach has both an address and Config.Addresses: give one, and leave the other empty")
	case len(config.Addresses) > 1 && !mayBeWorker:
		const problem = "only a worker, which has Actors or KeyStates and no other handler, takes several addresses"
		return nil, usageError("%s: give only the URL of the node beside this process", problem)
	}
	if grace := config.ActivityGrace; grace != 0 && (grace < time.Millisecond || grace > maxActivityGrace) {
		return nil, usageError("AttachConfig.ActivityGrace is %v: give a millisecond to a day, such as 20*time.Second", grace)
	}
	client, err := Connect(config.Config)
	if err != nil {
		return nil, err
	}
	states, failure := newStateHandlers(config.KeyStates, config.Actors, client.logger)
	if failure != nil {
		client.Close()
		return nil, failure
	}
	n := newAttachedNode(client, config, states)
	go n.stayAttached()
	if config.Background {
		return n, nil
	}
	failure = n.awaitEstablished(ctx)
	for failure != nil && failure.Code == ErrTimeout && !hasEnded(ctx) && n.isAskedToWait.Swap(false) {
		failure = n.awaitEstablished(ctx)
	}
	if failure == nil {
		return n, nil
	}
	n.Close()
	if failure.Code == ErrTimeout { // the result still matches ErrTimeout, and the context's error
		return nil, newError(ErrUnavailable, failure, "%s", failure.Message)
	}
	return nil, failure
}

// awaitEstablished returns nil when the first stream has responded, unless the node has refused something before.
func (n *AttachedNode) awaitEstablished(ctx context.Context) *Error {
	ctx, cancel := withDefaultTimeout(ctx, defaultAttachTimeout)
	defer cancel()
	select {
	case <-n.established:
		if len(n.refused) > 0 { // a role that the node cannot grant does not stop the stream
			return <-n.refused
		}
		return nil
	case failure := <-n.refused:
		return failure
	case <-ctx.Done():
		tolerated := n.retries.runOf(attaching).last
		if tolerated != nil && tolerated.isMisrouted() && ctx.Err() != context.Canceled {
			return tolerated
		}
		return contextError(ctx, "Attach", cmp.Or(n.outages.lastFailure(), tolerated))
	}
}

func newAttachedNode(client *Client, config AttachConfig, states stateHandlers) *AttachedNode {
	n := &AttachedNode{
		Client: client, config: config, states: states, renewNow: make(chan struct{}, 1), refused: make(chan *Error, 1),
		established: make(chan struct{}), workEnded: make(chan struct{}), detached: make(chan struct{}),
	}
	n.leaving, n.startLeaving = context.WithCancelCause(context.Background())
	n.grants = newGrantSet(n.requestRenewal, n.reportExpiry, &serialQueue{gate: &n.work})
	n.members.notifications.gate, n.gaps.gate = &n.work, &n.work
	n.outages.logger = client.logger
	n.retries.client, n.retries.failing = client, map[outageSource]failureRun{}
	n.leads.unsupportedError, n.owns.unsupportedError = leadingError, owningError
	n.leads.taskFailures, n.owns.taskFailures = &client.taskFailures.leader, &client.taskFailures.owner
	if config.hasLeaderHandler() {
		n.assume(&n.leads)
	}
	if config.OnKey != nil || len(states) > 0 {
		n.assume(&n.owns)
	}
	client.detach, n.activities = n.leave, startActivityWorker(n)
	return n
}

// Name returns the node's name. It is the node's address unless the node has --name, and empty before the first
// attachment.
func (n *AttachedNode) Name() string {
	if n.failPureStep() != nil {
		return ""
	}
	return n.grants.attached().GetName()
}

// Address returns the host:port of the node's peer listener, by which members know the node. It is empty before the
// first attachment.
func (n *AttachedNode) Address() string {
	if n.failPureStep() != nil {
		return ""
	}
	return n.grants.attached().GetNode()
}

// IsReady reports whether the node has once accepted all work of this process, such as each actor's prefix. It then
// stays true, also in an outage. With [AttachConfig.Background], use it for the readiness probe.
func (n *AttachedNode) IsReady() bool {
	return n.failPureStep() == nil && isClosed(n.established) && n.wasComplete.Load()
}

// noteUnserved takes a renewal's text about the handlers that the node does not serve, and logs each change.
func (n *AttachedNode) noteUnserved(unserved string, settings *pb.AttachResponse) {
	if unserved == "" && len(n.unsupportedWork(settings)) == 0 {
		n.wasComplete.Store(true)
	}
	if unserved == n.unserved {
		return
	}
	if n.unserved = unserved; unserved == "" {
		n.logger.Info("all Actors and KeyStates are served now")
	} else {
		n.logger.Error("some Actors or KeyStates are not served", "error", unserved)
	}
}

// hasStarted reports whether Attach no longer waits for the node.
func (n *AttachedNode) hasStarted() bool { return n.config.Background || isClosed(n.established) }

// stayAttached makes one attachment after another, until Close.
func (n *AttachedNode) stayAttached() {
	defer close(n.detached)
	for failures := 0; n.leaving.Err() == nil; failures++ {
		settings, failure := n.requestAttachment()
		if failure != nil {
			n.report(attaching, failure)
		} else if newAttachment(n, settings).serve() {
			failures = 0
		}
		pause := backoff(failures, initialBackoff, maxBackoff)
		if settings == nil && n.retries.isSearching(attaching) {
			failures, pause = 0, backoff(0, initialBackoff, maxBackoff)
		} else if failure != nil && failure.needsCorrection() {
			pause = backoff(failures, initialRefusalBackoff, maxRefusalBackoff)
		}
		sleep(n.leaving, pause)
	}
}

func (n *AttachedNode) requestAttachment() (*pb.AttachResponse, *Error) {
	request := &pb.AttachRequest{Process: n.worker, StateHandlers: n.states.declaration(), KnowsWorkers: proto.Bool(true)}
	// No caller would get a refusal of one handler, and it would stop the others.
	if allows := len(n.states) > 0 && n.hasStarted(); allows {
		request.AllowsUnserved = &allows
	}
	send := func() (*pb.AttachResponse, *Error) {
		return callCurrent(n.leaving, n.Client, attachRequestTimeout, api.Attach, request)
	}
	var settings *pb.AttachResponse
	var failure *Error
	if wasWorker := n.grants.attached().GetIsWorker(); wasWorker {
		request.WasWorker = &wasWorker
	}
	if n.needsWorkers() {
		settings, failure = raceRequests(n.Client, slowOpeningTime, send, n.detachUnused)
	} else {
		settings, failure = send()
	}
	if failure != nil {
		return nil, failure
	}
	if n.needsWorkers() && !settings.GetIsWorker() {
		n.detachUnused(settings)
		n.leaveEndpoint(n.current.Load())
		return nil, n.sidecarError(settings.Name)
	}
	return settings, nil
}

// detachUnused ends an attachment that has no role yet. After a failure the attachment expires.
func (n *AttachedNode) detachUnused(settings *pb.AttachResponse) {
	_, _ = callCurrent(n.leaving, n.Client, detachTimeout, api.Detach, &pb.DetachRequest{Attachment: settings.Attachment})
}

// succeed ends the failures of these sources.
func (n *AttachedNode) succeed(sources outageSource) {
	n.retries.forget(sources)
	n.outages.succeed(sources)
}

// report handles a failed request of the attachment.
func (n *AttachedNode) report(source outageSource, failure *Error) {
	if failure.Code == ErrUnavailable && failure.RetryDelay > 0 {
		n.isAskedToWait.Store(true)
	}
	switch {
	case failure.isBlock || !n.tolerates(source, failure):
		n.reportNow(source, failure)
	case failure.Code == ErrClaimLost && n.leaving.Err() == nil:
		n.logger.Info("the worker's attachment has ended: attaching again", "error", failure)
	default:
		n.logger.Debug("a request has failed: trying again", "error", failure)
	}
}

// tolerates reports whether another node may serve the request, so that its failure is not reported yet.
func (n *AttachedNode) tolerates(source outageSource, failure *Error) bool {
	if n.needsWorkers() {
		if failure.Code == ErrClaimLost { // the search for an attachment lasts until one has a stream
			source = attaching
		}
		return n.retries.tolerates(source, failure)
	}
	mayBeWorker := len(n.states) > 0 && n.config.sidecarHandler() == ""
	isStarting := source == attaching || !n.hasStarted()
	return mayBeWorker && isStarting && failure.isMisrouted() && n.retries.tolerates(attaching, failure)
}

// reportNow fails Attach with a refusal. Later a refusal is only logged.
func (n *AttachedNode) reportNow(source outageSource, failure *Error) {
	switch {
	case n.leaving.Err() != nil: // Close reports a failed Detach
	case n.hasStarted() || failure.isTransient() || failure.Code == ErrClaimLost:
		n.outages.fail(source, failure)
	default:
		offer(n.refused, failure)
	}
}

// reportExpiry logs the loss of grants by time, and returns its reason. It runs under the lock of the grants.
func (n *AttachedNode) reportExpiry(subjects []grantSubject, lease time.Duration) (reason string) {
	blocked := n.blocks.causeOfExpiry(lease)
	leads, shards := slices.Contains(subjects, leadership), len(subjects)
	if leads {
		shards--
	}
	reason = expiryReason(blocked)
	problem := "this process has lost grants that were not renewed in time"
	fields := []any{"leadership", leads, "shards", shards, "reason", reason}
	if n.grants.settings.GetIsWorker() {
		problem, fields = "the worker's lease was not renewed in time", []any{"reason", reason}
	}
	if blocked > 0 {
		fields = append(fields, "blocked", blocked)
	}
	go n.logger.Warn(problem, fields...)
	return reason
}

func (n *AttachedNode) requestRenewal() { offer(n.renewNow, struct{}{}) }

func (n *AttachedNode) reportGap() {
	if n.config.OnGap == nil || n.leaving.Err() != nil || n.isGapQueued.Swap(true) {
		return
	}
	n.gaps.add(func() {
		n.isGapQueued.Store(false)
		notifyInGoroutine(n.logger, "OnGap", func() { n.config.OnGap(n.leaving, n) })
	})
}

// leave is the first step of Close. The renewals go on until the work has ended, and confirm the end of each grant.
func (n *AttachedNode) leave() {
	if n.activities != nil { // first, since activities may call this process's actors
		n.activities.close()
	}
	n.handlers.closeWithin(drainTimeout)
	n.grants.close()
	n.startLeaving(closedError())
	n.requestRenewal()
	onWorkEnded := n.programWaits.endIfStuck()
	select {
	case <-n.work.close():
	case <-time.After(closeWorkTimeout):
		n.logger.Warn("a handler, task or observer outlasts Close: return when the context ends")
	}
	onWorkEnded()
	close(n.workEnded)
	<-n.detached
}

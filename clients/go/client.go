// Package hedgerow is the client of a Hedgerow cluster: values, watches, fenced locks, semaphores, schedules, messages,
// streams, topics and spill stores. It repeats failed calls where that is safe, and moves to the next node when one fails.
//
// [Connect] returns a client. [Attach] returns one that can also lead, own keys, and handle messages and streams.
package hedgerow

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Timeout of a call. It covers a leader's failover at the default lease, and a caller still gets its error soon.
	defaultTimeout = 10 * time.Second
	// Maximum concurrent reads of keys, and as many writes. Each may take a connection, and further calls queue.
	maxKeyCalls = 256
	// Maximum times that Close waits for work under a lock or permit, and for calls in progress. Both fit into the
	// 10 seconds after which Docker kills a stopping container.
	closeWorkTimeout  = 5 * time.Second
	closeDrainTimeout = 2 * time.Second
)

// Config has the settings of a [Client]. Only Addresses is required.
type Config struct {
	// URLs of the nodes' HTTP listeners, such as "http://127.0.0.1:9090".
	Addresses []string
	// A token that the nodes' --client-token-file lists.
	Token string
	// Returns the token for each attempt of a call, from the call's context. Renewals and releases of locks, permits and
	// jobs have an empty context, and so has the wait that schedules share. Excludes Token.
	TokenFunc func(context.Context) (string, error)
	// Authorities and certificates for https addresses. Excludes Transport.
	TLS *tls.Config
	// Sends all requests, for example with traces. Without ShareRequests it has the effect of DisableSharedRequests.
	Transport http.RoundTripper
	// Sends each call in a request of its own. By default, concurrent calls for keys, actors, locks and permits share
	// requests, and watches, mirrors and subscriptions share one stream, which is faster. Each call keeps its own deadline,
	// retries and error. Calls of Publish always share requests, since their order allows only one at a time.
	DisableSharedRequests bool
	// Timeout of a call with all its attempts, if its context has no deadline. Default: 10 seconds.
	Timeout time.Duration
	// Logs the failures of tasks, jobs, mirrors and releases. Default: slog.Default(). Its handler runs on other
	// goroutines, so it may be slow: the client waits up to 50 ms for a record, and Close a second for the rest.
	Logger *slog.Logger
	// Called when the client's ephemeral keys are lost: put them again. Called again until it returns nil.
	OnEphemeralLost func(context.Context) error
	// Shares requests although Transport is set. Transport then sees a batch or a feed in place of its calls, so it must
	// not take credentials from a caller's context: use TokenFunc. Excludes DisableSharedRequests.
	ShareRequests bool
}

// Client calls the nodes of one cluster. It is safe for concurrent use. Its locks, permits and ephemeral keys last until
// [Client.Close], even if nodes stop.
//
// Every method reaches a node through call, a resumedStream or the publisher, which share the current endpoint.
// The renewer keeps each lock, permit and attempt of a schedule.
type Client struct {
	endpoints []*endpoint
	current   atomic.Pointer[endpoint]
	timeout   time.Duration
	log       *logQueue
	logger    *slog.Logger // writes to log
	worker    string       // HOST/PID
	waiters   keyedMutex
	updates   keyedMutex
	pacer     updatePacer
	logTime   logTime
	publisher *publisher
	ephemeral ephemeralLock
	schedules *scheduleSet
	claims    sync.Map // the set of each *claim that is neither lost nor released
	canceled  sync.Map // has a key for each lock or semaphore whose request was canceled within canceledQueuedTime
	renewer   renewer
	// nil if the client shares no requests.
	claimRenewals *sharedRenewals
	// The set of each open *recordSender.
	spillWriters sync.Map
	// Timeout of a call that appends or fetches records.
	recordsTimeout time.Duration

	// Writes that wait for a leader must not delay reads, which need none.
	readCalls, writeCalls callLimit
	taskFailures          taskFailures
	blocks                blockMeter
	duplicateLimit        duplicateLimit
	// Whether ErrOverloaded was logged since a watch last opened. So many refused watches share one warning.
	isWatchLimitLogged atomic.Bool
	// The same for a silent stream.
	isWatchSilenceLogged atomic.Bool
	// The same for an outage of subscriptions.
	isTopicOutageLogged atomic.Bool
	watchReads          watchReads
	watchStarts         watchStarts
	idleStreams         idleStreams
	// Guards unread, and all feeds with their items.
	feedMu sync.Mutex
	unread unreadResponses
	// The goroutines of the feeds and the publisher, and those that close spill writers.
	background gate

	// closeBegun ends when Close starts, and ends schedules. closing ends once the process has detached, and ends tasks.
	// jobsEnded ends the other waits and work, since a job may use locks until its grace is over. closed ends last, and ends
	// all requests.
	closeBegun, closing, jobsEnded, closed         context.Context
	beginClose, startClose, endClaims, finishClose context.CancelFunc
	jobs, waits, calls                             gate
	closeOnce                                      sync.Once
	programWaits                                   *programWaits
	programWork                                    programWork
	// For the client of an AttachedNode: the first step of Close, and the grants. Else nil.
	detach func()
	grants *grantSet
	// For the Step.Node of a pure actor's method: that step, which fails if it uses the client. No other field is then set.
	pureStep *Step
}

// Connect checks the configuration, and returns a client. The first call opens the first connection.
func Connect(config Config) (*Client, error) {
	if err := config.check(); err != nil {
		return nil, err
	}
	host, _ := os.Hostname() // the name is only a label
	c := &Client{
		timeout:    cmp.Or(config.Timeout, defaultTimeout),
		log:        &logQueue{program: cmp.Or(config.Logger, slog.Default()).Handler(), wait: recordWait},
		worker:     fmt.Sprintf("%s/%d", cmp.Or(strings.Join(strings.Fields(host), ""), "client"), os.Getpid()),
		renewer:    renewer{kinds: map[string]*claimKind{}},
		readCalls:  make(callLimit, maxKeyCalls),
		writeCalls: make(callLimit, maxKeyCalls),
		watchReads: watchReads{limit: make(callLimit, maxBatchCalls), lone: make(callLimit, maxLoneWatchReads)},
		ephemeral:  ephemeralLock{turn: make(chan struct{}, 1), onLost: config.OnEphemeralLost},
	}
	c.logger = c.log.logger()
	c.recordsTimeout = cmp.Or(config.Timeout, spillTransferTimeout)
	c.programWaits = newProgramWaits()
	c.publisher = newPublisher(c)
	c.schedules = newScheduleSet(c)
	for _, address := range config.Addresses {
		endpoint, err := newEndpoint(address, config, &c.blocks)
		if err != nil {
			return nil, err
		}
		if config.ShareRequests || (config.Transport == nil && !config.DisableSharedRequests) {
			endpoint.api, endpoint.feeds = newSharingAPI(c, endpoint), newAddressFeeds(c, endpoint)
			c.claimRenewals = &sharedRenewals{maxGroupClaims, (*Client).renewClaims}
		}
		// A request that arrives while the node closes its port is reset, and its outcome is unknown.
		endpoint.onStopping = func() { c.leaveEndpoint(endpoint) }
		c.endpoints = append(c.endpoints, endpoint)
	}
	c.current.Store(c.endpoints[0])
	c.closeBegun, c.beginClose = context.WithCancel(context.Background())
	c.closing, c.startClose = context.WithCancel(context.Background())
	c.jobsEnded, c.endClaims = context.WithCancel(context.Background())
	c.closed, c.finishClose = context.WithCancel(context.Background())
	return c, nil
}

func (config Config) check() error {
	switch {
	case len(config.Addresses) == 0:
		return usageError(`Config.Addresses is empty: give the URL of a node's HTTP listener, such as "http://127.0.0.1:9090"`)
	case config.Token != "" && config.TokenFunc != nil:
		return usageError("Config has both Token and TokenFunc: give one")
	case config.TLS != nil && config.Transport != nil:
		return usageError("Config has both TLS and Transport: set TLS in your Transport")
	case config.ShareRequests && config.DisableSharedRequests:
		return usageError("Config has both ShareRequests and DisableSharedRequests: give one")
	case config.Timeout != 0 && config.Timeout < time.Millisecond:
		return usageError("Config.Timeout is %v: give a duration such as 10*time.Second", config.Timeout)
	}
	return checkToken(config.Token)
}

// Close ends the client's waits, tasks, schedules, streams, watches and subscriptions, and releases its locks, permits and
// ephemeral keys. Open spill writers have 2 seconds to flush.
//
// A job has its [Grace], and may use locks. After the last grace, jobs have 5 seconds to return. Then work under a lock or
// permit has 5 seconds, or its claim is left to expire. After 3 of either 5 seconds, all waits for locks, permits,
// watches, subscriptions and streams fail with [ErrStopped]. So do all calls after Close.
//
// Called by one of this client's jobs, tasks, handlers or activities, Close returns at once, and the client closes when that work has
// returned. From other work under a lock or permit, call it with `go`.
//
// An [AttachedNode] first starts no further activity, and gives the running ones their [AttachConfig.ActivityGrace]. Then
// its running handlers get half a second. Then it gives up its leadership and keys, and waits up to 5 seconds for its
// handlers and tasks.
//
// Close is idempotent, and always returns nil: a claim that it cannot release ends with its lease.
func (c *Client) Close() error {
	if c.failPureStep() != nil {
		return nil
	}
	if call := c.programWork.on(goroutineID()); call != nil {
		call.onClose()
		c.beginClose() // before the work returns
		go c.closeOnce.Do(c.closeInOrder)
	} else {
		c.closeOnce.Do(c.closeInOrder)
	}
	return nil
}

func (c *Client) closeInOrder() {
	c.beginClose() // first, or a job that returns early for the program's shutdown would count as successful
	if c.detach != nil {
		c.detach()
	}
	c.startClose()
	<-c.jobs.close()
	c.endClaims()
	<-c.waits.close()
	c.endWork()
	c.closeSpillWriters()
	c.releaseClaims()
	c.calls.closeWithin(closeDrainTimeout)
	c.finishClose()
	c.background.closeWithin(closeDrainTimeout) // at once, unless the program's transport blocks
	c.closeIdleConnections()
	c.log.flush()
}

func (c *Client) closeIdleConnections() {
	for _, endpoint := range c.endpoints {
		if pool, isOwn := endpoint.transport.(*connectionPool); isOwn {
			pool.closeIdle()
		}
	}
}

// endWork interrupts the work under all claims, and waits until that work has released them. A claim whose work takes
// longer than closeWorkTimeout is left to expire.
func (c *Client) endWork() {
	var claims []*claim
	for held := range c.claims.Range {
		claims = append(claims, held.(*claim))
		held.(*claim).interrupt(closedError())
	}
	waiting, cancel := context.WithTimeout(context.Background(), closeWorkTimeout)
	defer cancel()
	defer c.programWaits.endIfStuck()()
	for _, cl := range claims {
		if !cl.hasWork.Load() {
			continue
		}
		select {
		case <-cl.ctx.Done():
		case <-waiting.Done():
			cl.endOnce(func() {
				c.logger.Warn(cl.what + " is left to expire, since its work has not ended: return and release it when the context ends")
				cl.cancel(closedError())
			})
		}
	}
}

// releaseClaims releases all remaining claims at once, and waits for that.
func (c *Client) releaseClaims() {
	var releases sync.WaitGroup
	for held := range c.claims.Range {
		releases.Add(1)
		go func() {
			defer releases.Done()
			held.(*claim).end(closedError())
		}()
	}
	releases.Wait()
}

package hedgerow

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

const (
	// Delay after a failed request for an attempt, or a failed report of its outcome.
	scheduleRetryDelay = time.Second
	// Maximum bytes of a job's error in FinishRun.
	maxJobError = 1000
)

// Run describes one attempt of a scheduled job. A run is the job's execution for one scheduled time, and takes further
// attempts after a crash or with [Retries].
type Run struct {
	// The scheduled time, or the time of the request for a run that [Client.RunSchedule] has started.
	Time time.Time
	// Number of the attempt, from 1.
	Attempt int
	// The schedule's lock, which the job can pass to [Fence] in its writes. Its Release does nothing, since the lock
	// must last until the job has returned.
	Held Held
}

// ScheduleOption changes the rules of a schedule.
type ScheduleOption func(*schedule)

// TimeZone sets the IANA name of the expression's zone, such as "Europe/Berlin". Default: the schedule's stored zone, or
// else the zone of TZ or /etc/localtime.
func TimeZone(name string) ScheduleOption {
	return func(s *schedule) { s.timeZone, s.isProcessZone = name, false }
}

// Attempts sets the number of crashed attempts after which a run is given up. Default: 3.
func Attempts(n int) ScheduleOption { return func(s *schedule) { s.attempts = n } }

// Retries sets how often a job that fails or times out is repeated. Default: 0.
func Retries(n int) ScheduleOption { return func(s *schedule) { s.retries = n } }

// JobTimeout ends the context of each attempt after this time. Default: no limit.
func JobTimeout(limit time.Duration) ScheduleOption { return func(s *schedule) { s.timeout = limit } }

// Grace gives a running job this time before its context ends, when the schedule ends or the client closes. Default: 0.
func Grace(grace time.Duration) ScheduleOption { return func(s *schedule) { s.grace = grace } }

// NoCatchUp skips a run that was due while no process declared the schedule. By default the last missed run happens
// late.
func NoCatchUp() ScheduleOption { return func(s *schedule) { s.catchUp = false } }

type schedule struct {
	client               *Client
	logger               *slog.Logger
	what                 string
	name, cron, timeZone string
	job                  func(context.Context, Run) error
	attempts, retries    int
	timeout, grace       time.Duration
	catchUp              bool
	// Whether the program has given no zone, so a stored one stays.
	isProcessZone bool
	// The context that the program has passed to Schedule.
	caller context.Context
	// Closed if the schedule has ended, and its job still runs jobStopTimeout after the end of the job's context.
	outlasted chan struct{}

	// Only the goroutine of run uses these fields.

	state loopState
	// The id that each AcquireRun carries. It changes only when a job starts. So if a response with an attempt is lost,
	// the node recognizes the next request by the id, and returns the same attempt again.
	acquisitionID string
	// The cron expression and time zone that another process has declared later, and that apply instead of this
	// schedule's, or "". They are kept to log each change only once.
	overruledBy string
}

// loopState is what a schedule knows from its last AcquireRun, the request that declares the schedule and may get an
// attempt to run. The state decides how the schedule waits for its next attempt.
type loopState int

const (
	// No node has responded yet. The schedule sends an AcquireRun that does not wait for a due time, so the program
	// learns of a mistake, such as a wrong expression, at once.
	loopNew loopState = iota
	// The node has not stored the expression yet. The schedule waits in an AcquireRun of its own, since a request that
	// it shares with other schedules would not return the reason.
	loopUndeclared
	// No node has begun an attempt for this schedule that it has not received. The schedule waits until it is due.
	loopIdle
	// The last AcquireRun has failed, or the lease of its attempt could not be confirmed. A node may have begun an
	// attempt for this process. AwaitRuns, in which many schedules wait together, would not report that attempt, so the
	// schedule calls AcquireRun at once.
	loopUnsure
)

// grantedAttempt is an attempt that a node has given to this process.
type grantedAttempt struct {
	run Run
	// Why the attempt's lease could not be confirmed as valid, so the job must not start. nil if run.Held holds the
	// lock.
	err error
}

// Schedule runs job at each time of a cron expression, such as "30 2 * * *" or "@every 30s", in one of the processes
// that declare the schedule. The job's context ends when its lock is lost, after [JobTimeout], and [Grace] after the
// schedule ends. A panic in job fails the attempt, and is logged with its stack.
//
// Schedule blocks, and continues through outages. It returns nil after ctx has ended or the client has closed. It
// returns and logs an error if this client already runs a schedule with this name, or if its first request is refused,
// for example for a wrong expression. While the client's access token does not allow the schedule's name, it logs
// warnings and waits instead.
func (c *Client) Schedule(ctx context.Context, name, cron string, job func(context.Context, Run) error, options ...ScheduleOption) error {
	if failure := c.failPureStep(); failure != nil {
		return failure
	}
	s := &schedule{
		client: c, caller: ctx, logger: c.logger.With("schedule", name), what: fmt.Sprintf("schedule %q", name),
		name: name, cron: cron, job: job, timeZone: localZone(), isProcessZone: true, attempts: 3, catchUp: true,
	}
	for _, option := range options {
		option(s)
	}
	if !c.jobs.enter() {
		return nil
	}
	defer c.jobs.leave()
	ctx, stop := untilStopped(ctx, c.closeBegun)
	defer stop()
	err := s.check()
	if err == nil {
		err = s.run(ctx)
	}
	if err != nil {
		s.logger.Error("the schedule was refused, and does not run", "error", err)
	}
	return err
}

func (s *schedule) check() error {
	switch {
	case s.job == nil:
		return usageError("%s: job is nil: give a function", s.what)
	case s.attempts < 1 || s.attempts > math.MaxInt32:
		return usageError("%s: Attempts is %d: give 1 to %d", s.what, s.attempts, math.MaxInt32)
	case s.retries < 0 || s.retries > math.MaxInt32:
		return usageError("%s: Retries is %d: give 0 to %d", s.what, s.retries, math.MaxInt32)
	case s.timeout != 0 && s.timeout < time.Millisecond:
		return usageError("%s: JobTimeout is %v: give a duration such as 10*time.Minute", s.what, s.timeout)
	case s.grace != 0 && s.grace < time.Millisecond:
		return usageError("%s: Grace is %v: give a duration such as 20*time.Second", s.what, s.grace)
	}
	return nil
}

// run requests one attempt after another.
func (s *schedule) run(ctx context.Context) error {
	if !s.client.schedules.add(ctx, s) {
		return usageError("%s is declared twice: give each job its own name, or end the first schedule", s.what)
	}
	defer s.client.schedules.remove(s)
	s.acquisitionID = rand.Text()
	var outage failureFilter
	for !hasEnded(ctx) {
		granted, err := s.awaitAttempt(ctx)
		switch {
		case err == nil:
			outage = nil
			if granted != nil {
				s.awaitAttemptEnd(func() { s.attempt(ctx, granted) })
			}
		case hasEnded(ctx):
		case s.state == loopNew && asError(err).needsCorrection() && !asError(err).isOutsideScope():
			return err
		default:
			if outage.admit(asError(err)) {
				s.logger.Warn("a schedule cannot run: trying again", "error", err)
			}
			sleep(ctx, scheduleRetryDelay)
		}
	}
	return nil
}

// awaitAttempt waits for the schedule's next attempt, and requests it. It returns nil if the node gives none, as when
// the wait has timed out, or another process was faster.
func (s *schedule) awaitAttempt(ctx context.Context) (*grantedAttempt, error) {
	if s.state == loopUndeclared {
		return s.requestAttempt(ctx, maxWait)
	}
	isRefused := s.state == loopIdle && s.client.schedules.waits.untilDue(ctx, s.definition())
	// Also after a refusal the limited call comes first. If it fails too, thousands of waits would only open connections.
	granted, err := s.requestDueAttempt(ctx)
	if granted != nil || err != nil || !isRefused || hasEnded(ctx) {
		return granted, err
	}
	return s.requestAttempt(ctx, maxWait)
}

// requestDueAttempt asks for an attempt that is due now, once fewer than maxRunCalls such calls are in progress.
func (s *schedule) requestDueAttempt(ctx context.Context) (*grantedAttempt, error) {
	set := s.client.schedules
	if !set.enterStart(ctx) {
		return nil, contextError(ctx, s.what, nil)
	}
	defer set.starts.leave()
	return s.requestAttempt(ctx, 0)
}

func (s *schedule) definition() *pb.AcquireRunRequest {
	return &pb.AcquireRunRequest{
		Name: s.name, Cron: s.cron, TimeZone: s.timeZone, Attempts: uint32(s.attempts), Retries: uint32(s.retries),
		Timeout: optionalDuration(s.timeout), CatchUp: &s.catchUp, Worker: s.client.worker, IsProcessZone: &s.isProcessZone,
	}
}

// requestAttempt calls AcquireRun, and confirms the lease of the attempt in the response, if there is one. Only this
// method changes s.state.
func (s *schedule) requestAttempt(ctx context.Context, wait time.Duration) (*grantedAttempt, error) {
	wasDeclared, sentAt := s.state == loopIdle || s.state == loopUnsure, time.Now()
	response, err := s.acquire(ctx, wait, wasDeclared)
	if err != nil {
		if wasDeclared {
			s.state = loopUnsure
		}
		return nil, err
	}
	if overruled := response.OverruledBy; overruled != "" && overruled != s.overruledBy {
		s.logger.Warn("a process that started later has declared other times: following it", "declared", overruled)
	}
	s.overruledBy = response.OverruledBy
	var granted *grantedAttempt
	if response.Run != nil {
		granted = s.confirm(ctx, response, sentAt)
	}
	switch {
	case !response.Declared:
		s.state = loopUndeclared
	case granted != nil && granted.err != nil:
		s.state = loopUnsure
	default:
		s.state = loopIdle
	}
	return granted, nil
}

func (s *schedule) acquire(ctx context.Context, wait time.Duration, isDeclared bool) (*pb.AcquireRunResponse, error) {
	// When ctx ends, the request is not aborted at once. The client asks the node to end the wait, and still reads the
	// response. If the response had an attempt that the client never saw, the attempt would count as crashed.
	waitID, acquisitionID := rand.Text(), s.acquisitionID
	requestCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait+responseTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		time.AfterFunc(canceledOpenTime, cancel)
		s.client.cancelWait(requestCtx, waitID)
	})()
	request := s.definition()
	request.Wait, request.Declared = durationpb.New(wait), isDeclared
	request.WaitId, request.AcquisitionId = &waitID, &acquisitionID
	return call(requestCtx, s.client, policy{what: s.what, wait: wait}, api.AcquireRun, request)
}

// confirm starts to renew an attempt's lease, and returns once the lease is known to be valid, or is lost. After a long
// wait that takes a first renewal, since a lease counts from the time at which its request was sent.
func (s *schedule) confirm(ctx context.Context, granted *pb.AcquireRunResponse, sentAt time.Time) *grantedAttempt {
	c, renewal := s.client, &pb.RenewRunRequest{Name: s.name, Token: granted.Token, OwnTimer: proto.Bool(true)}
	g := grant{
		id: granted.Token, lock: granted.Lock, lease: granted.Lease.AsDuration(), sentAt: sentAt,
		kind: "attempt", renewal: renewal, shared: runRenewals,
		renew:   func(ctx context.Context, e *endpoint) (leaseResponse, error) { return e.api.RenewRun(ctx, renewal) },
		release: func(context.Context) error { return nil }, // FinishRun releases the lock
	}
	claim, err := c.confirm(ctx, "the attempt of "+s.what, g)
	held := Held{Name: granted.Lock, Token: granted.Token, claim: claim}
	return &grantedAttempt{Run{Time: granted.Run.Time.AsTime(), Attempt: int(granted.Run.Attempt), Held: held}, err}
}

// attempt runs the job if the attempt's lease was confirmed, and reports the outcome to a node. It reports nothing if
// the attempt has lost its lock, or if an interrupted job still runs.
func (s *schedule) attempt(ctx context.Context, granted *grantedAttempt) {
	run, err := granted.run, granted.err
	logger := s.logger.With("due", run.Time, "attempt", run.Attempt)
	outcome := OutcomeInterrupted
	if err == nil {
		defer run.Held.claim.release()
		s.acquisitionID = rand.Text()
		outcome, err = s.callJob(ctx, run)
	}
	request := &pb.FinishRunRequest{Name: s.name, Token: run.Held.Token, Outcome: outcome, OwnTimer: proto.Bool(true)}
	if err != nil {
		// The program may call Schedule with the context of a lock of its own. An ErrClaimLost that is the cause of ctx
		// means the loss of that lock. The attempt then still has the schedule's lock, so its outcome is reported.
		isLost := outcome == OutcomeInterrupted && errors.Is(err, ErrClaimLost) && err != context.Cause(ctx)
		isReported := !isLost && err != errJobRunning
		log := logger.Error
		if isReported && outcome == OutcomeInterrupted {
			log = logger.Warn // a planned stop, as in each rollout
		}
		log("a scheduled job did not succeed", "outcome", outcome, "error", err)
		if !isReported {
			return
		}
		text := err.Error()
		request.Error = strings.ToValidUTF8(text[:min(len(text), maxJobError)], "")
	}
	if err := s.report(ctx, run.Held.claim, request); err != nil {
		logger.Error("the outcome of a scheduled job is not recorded", "error", err)
	}
}

// report sends an attempt's outcome. It retries through an outage until the schedule ends, since an attempt without a
// recorded outcome counts as crashed, and its job runs again.
func (s *schedule) report(ctx context.Context, held *claim, request *pb.FinishRunRequest) error {
	var outage failureFilter
	for {
		err := s.finish(ctx, held, request)
		if err == nil || hasEnded(ctx) || !asError(err).isTransient() {
			return err
		}
		if outage.admit(asError(err)) {
			s.logger.Warn("a schedule cannot run: trying again", "error", err)
		}
		sleep(ctx, scheduleRetryDelay)
	}
}

// finish waits until fewer than maxRunCalls reports are in progress, and calls FinishRun. held is the attempt's lock,
// or nil if its lease was not confirmed.
func (s *schedule) finish(ctx context.Context, held *claim, request *pb.FinishRunRequest) error {
	c := s.client
	c.schedules.finishes <- struct{}{}
	defer c.schedules.finishes.leave()
	// If the schedule has ended and the attempt has lost its lock, skip the report. In an outage, thousands of such
	// reports would time out one batch after another, and delay Close for minutes.
	if lost := held.workErr(); lost != nil && hasEnded(ctx) {
		return lost
	}
	_, err := call(context.WithoutCancel(ctx), c, policy{what: s.what, allowedInClose: true}, api.FinishRun, request)
	return err
}

// Schedules lists the cluster's schedules, each with its next time and its last 10 runs.
func (c *Client) Schedules(ctx context.Context) ([]*ScheduleStatus, error) {
	response, err := call(ctx, c, policy{what: "Schedules"}, api.Schedules, &pb.SchedulesRequest{})
	return response.GetSchedules(), err
}

// Runs returns the last 100 runs of a schedule, newest first.
func (c *Client) Runs(ctx context.Context, name string) ([]*RunStatus, error) {
	response, err := call(ctx, c, policy{what: "Runs"}, api.ScheduleRuns, &pb.ScheduleRunsRequest{Name: name})
	return response.GetRuns(), err
}

// RunSchedule runs a schedule's job once, now, in a process that declares it. It returns when the run has started.
func (c *Client) RunSchedule(ctx context.Context, name string) (*RunStatus, error) {
	response, err := call(ctx, c, policy{what: "RunSchedule", atMostOnce: true}, api.RunSchedule, &pb.RunScheduleRequest{Name: name})
	return response.GetRun(), err
}

// PauseSchedule makes the whole cluster skip a schedule's times until ResumeSchedule. A running attempt continues, but
// is not retried.
func (c *Client) PauseSchedule(ctx context.Context, name string) (*ScheduleStatus, error) {
	p := policy{what: "PauseSchedule", writes: true, firstAttemptTime: max(c.timeout/2, minAttemptTime)}
	response, err := call(ctx, c, p, api.PauseSchedule, &pb.PauseScheduleRequest{Name: name})
	return response.GetSchedule(), err
}

// ResumeSchedule ends a schedule's pause, if it has one. The job runs again at its next scheduled time. The times that
// were skipped during the pause do not run late.
func (c *Client) ResumeSchedule(ctx context.Context, name string) (*ScheduleStatus, error) {
	p := policy{what: "ResumeSchedule", writes: true, firstAttemptTime: max(c.timeout/2, minAttemptTime)}
	response, err := call(ctx, c, p, api.ResumeSchedule, &pb.ResumeScheduleRequest{Name: name})
	return response.GetSchedule(), err
}

// DeleteSchedule deletes a schedule that no process declares any more, with its history.
func (c *Client) DeleteSchedule(ctx context.Context, name string) error {
	_, err := call(ctx, c, policy{what: "DeleteSchedule", atMostOnce: true}, api.DeleteSchedule, &pb.DeleteScheduleRequest{Name: name})
	return err
}

//go:build rules

// The runner of the Go client for the table in test/client-rules. It simulates the clock and the connections, and makes
// the public calls. It is a test file, since synctest needs a test.

package hedgerow_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"log"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"hedgerow"
)

// ruleCommand has the fields of all commands in test/client-rules/runner-process.ts.
type ruleCommand struct {
	Do            string
	Addresses     []string
	ShareRequests bool
	TimeoutMs, Ms milliseconds
	Number        int
	Call          ruleCall
	Part          responsePart
	Commands      []ruleCommand
}

// ruleCall has the fields of all calls in test/client-rules/case.ts.
type ruleCall struct {
	Call, Key, Name, Value, ID          string
	Owner, HandlerPuts                  string
	IfVersion                           *string
	IfVersions                          map[string]string
	Fence                               *ruleFence
	NoAppend, Background, OnSend        bool
	Callbacks, Sleeps, FromNow, Initial bool
	Failures, Bytes                     int
	TimeoutMs, TTLMs, LeaseMs, LingerMs milliseconds
	GraceMs, JobTimeoutMs               milliseconds
	StreamHandlers, IsRefused           bool
	scriptOptions
	transferOptions
}

type ruleFence struct{ Name, Token string }

type responsePart struct {
	Status  int
	Headers map[string]string
	Body    []byte
	Next    string
}

type milliseconds float64

func (ms milliseconds) duration() time.Duration { return time.Duration(ms * 1e6) }

type ruleEvent map[string]any

func init() { needsNodes = false }

func TestRunnerOfClientRules(t *testing.T) {
	commands := json.NewDecoder(os.Stdin)
	commands.DisallowUnknownFields()
	next := func() (command ruleCommand) {
		if err := commands.Decode(&command); err != nil {
			log.Fatal(err)
		}
		return command
	}
	for commands.More() {
		var last map[string]any
		synctest.Test(t, func(t *testing.T) {
			s := beginRuleSession(t.Context(), next())
			for command := (ruleCommand{Do: "wait"}); command.Do != "finish"; command = next() {
				s.run(command)
				printReport(s.report())
			}
			s.finish()
			last = s.report()
		})
		printReport(last) // only now, since a goroutine that outlasts the client fails the case
	}
}

func printReport(report map[string]any) { os.Stdout.Write(append(must(json.Marshal(report)), '\n')) }

// ruleSession is one case's client, with its connections and its program.
type ruleSession struct {
	began   time.Time
	config  hedgerow.Config
	ctx     context.Context
	end     context.CancelFunc
	cancels map[int]context.CancelFunc
	// Has an item while there are events.
	hasEvents chan struct{}
	mirror    atomic.Pointer[hedgerow.Mirror]
	logLines  lineCounter
	transfers transfers
	program   *ruleProgram

	mu        sync.Mutex
	client    *hedgerow.Client
	node      *hedgerow.AttachedNode
	releases  map[string]func()
	responses []chan responsePart
	events    []ruleEvent
	// Each is closed when the consumers of its key, prefix or topic wake.
	wakings map[string]chan struct{}
}

type lineCounter struct{ lines, warnings atomic.Int64 }

func (c *lineCounter) Write(line []byte) (int, error) {
	c.lines.Add(1)
	if !bytes.Contains(line, []byte(" level=INFO ")) {
		c.warnings.Add(1)
	}
	return len(line), nil
}

func beginRuleSession(ctx context.Context, begin ruleCommand) *ruleSession {
	s := &ruleSession{
		began: time.Now(), cancels: map[int]context.CancelFunc{}, releases: map[string]func(){}, hasEvents: make(chan struct{}, 1),
		wakings: map[string]chan struct{}{},
	}
	s.transfers.session = s
	s.ctx, s.end = context.WithCancel(ctx)
	s.config = hedgerow.Config{
		Addresses: begin.Addresses, Timeout: begin.TimeoutMs.duration(), DisableSharedRequests: !begin.ShareRequests,
		Logger: slog.New(slog.NewTextHandler(&s.logLines, nil)),
	}
	s.client, s.program = s.connect(), newRuleProgram(s.ctx, s.connect)
	return s
}

func (s *ruleSession) connect() *hedgerow.Client {
	client := must(hedgerow.Connect(s.config))
	client.ReplaceTransport(s)
	return client
}

func (s *ruleSession) run(command ruleCommand) {
	switch command.Do {
	case "call":
		ctx, cancel := context.WithCancel(s.ctx)
		s.cancels[command.Number] = cancel
		go func() {
			var failure *hedgerow.Error
			if value, err := s.call(ctx, command.Number, command.Call); err == nil {
				s.emit(ruleEvent{"event": "return", "number": command.Number, "value": value})
			} else if errors.As(err, &failure) {
				if lost := failure.Lost; lost.To > 0 {
					s.notice(fmt.Sprintf("lost %d to %d", lost.From, lost.To))
				}
				if rejection := failure.Rejection; errors.Is(err, hedgerow.ErrRejected) {
					s.notice("rejected with " + rejection.Code + " and " + rejection.Text)
				}
				s.emit(ruleEvent{"event": "failure", "number": command.Number, "code": failure.Code, "message": failure.Message})
			} else {
				log.Fatal(err)
			}
		}()
	case "cancel":
		s.cancels[command.Number]()
	case "respond":
		s.mu.Lock()
		parts := s.responses[command.Number]
		s.mu.Unlock()
		parts <- command.Part
	case "together":
		for _, each := range command.Commands {
			s.run(each)
		}
	case "wait":
		select {
		case <-s.hasEvents:
		case <-time.After(command.Ms.duration()):
		}
	default:
		log.Fatalf("there is no command %s", command.Do)
	}
}

// report waits until the client is idle.
func (s *ruleSession) report() map[string]any {
	synctest.Wait()
	events := append([]ruleEvent{}, s.events...)
	s.events = nil
	select {
	case <-s.hasEvents:
	default:
	}
	return map[string]any{"nowMs": time.Since(s.began).Seconds() * 1000, "events": events}
}

func (s *ruleSession) finish() {
	s.end()
	s.client.Close()
	time.Sleep(time.Minute) // the client's last timers
}

func (s *ruleSession) emit(event ruleEvent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, event)
	select {
	case s.hasEvents <- struct{}{}:
	default:
	}
}

func (s *ruleSession) notice(text string) { s.emit(ruleEvent{"event": "notice", "text": text}) }

func (s *ruleSession) call(ctx context.Context, number int, c ruleCall) (any, error) {
	if c.TimeoutMs > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.TimeoutMs.duration())
		defer cancel()
	}
	client, options := s.client, s.writeOptions(c)
	version := func(result hedgerow.Result, err error) (any, error) { return result.Version, err }
	text := func(reply []byte, err error) (any, error) { return string(reply), err }
	lock := func(held hedgerow.Held, err error) (any, error) {
		return held.Token, s.hold(c.Name, held, err)
	}
	permit := func(held hedgerow.Permit, err error) (any, error) { return held.Owner, s.hold(c.Name, held, err) }
	lease := hedgerow.Lease(cmp.Or(c.LeaseMs, 10_000).duration())
	take := func(text string) {
		s.emit(ruleEvent{"event": "element", "number": number, "text": text})
		if c.Sleeps {
			select {
			case <-s.waking(c.Key):
			case <-ctx.Done():
			}
		}
	}
	switch c.Call {
	case "get":
		entry, found, err := client.Get(ctx, c.Key)
		return valueIf(found, entry.Value), err
	case "history":
		count := 0
		for _, err := range client.History(ctx, c.Key) {
			if count++; err != nil {
				return nil, err
			}
		}
		return count, nil
	case "list":
		return joinKeys(client.List(ctx, c.Key), func(entry hedgerow.Entry) string { return entry.Key })
	case "keys":
		return joinKeys(client.Keys(ctx, c.Key), func(key string) string { return key })
	case "mirror":
		mirror, err := client.Mirror(ctx, c.Key, s.mirrorOptions(c)...)
		s.mirror.Store(mirror)
		return nil, err
	case "watch":
		if c.Initial {
			return nil, consumeAll(ctx, client.WatchInitial(ctx, c.Key), func(entry hedgerow.Entry) { take(entry.ID) })
		}
		if c.FromNow {
			return nil, consumeAll(ctx, client.Watch(ctx, c.Key), func(entry hedgerow.Entry) { take(entry.ID) })
		}
		return nil, consumeAll(ctx, client.WatchFrom(ctx, c.Key, ""), func(entry hedgerow.Entry) { take(entry.ID) })
	case "watchPrefix":
		return nil, consumeAll(ctx, client.WatchPrefix(ctx, c.Key, ""), func(batch hedgerow.Batch) { take(batch.Cursor) })
	case "subscribe":
		subscription, err := client.Subscribe(ctx, c.Key)
		if err != nil {
			return nil, err
		}
		defer subscription.Close()
		take("subscribed")
		return nil, consumeAll(ctx, subscription.Messages(), func(message hedgerow.TopicMessage) { take(textOfMessage(message)) })
	case "wake":
		close(s.waking(c.Key))
	case "publish":
		data := []byte(cmp.Or(c.Value, "v"))
		return nil, client.Publish(ctx, c.Key, append(data, bytes.Repeat([]byte(" "), max(0, c.Bytes-len(data)))...))
	case "logLines":
		return s.logLines.lines.Load(), nil
	case "warnings":
		return s.logLines.warnings.Load(), nil
	case "closeMirror":
		return nil, s.mirror.Load().Close()
	case "mirroredKeys":
		return strings.Join(slices.Sorted(maps.Keys(s.mirror.Load().Entries())), " "), nil
	case "mirrorIsSynced":
		return s.mirror.Load().Err() == nil, nil
	case "put":
		return version(client.Put(ctx, c.Key, cmp.Or(c.Value, "v"), options...))
	case "delete":
		return version(client.Delete(ctx, c.Key, options...))
	case "purge":
		return version(client.Purge(ctx, c.Key, options...))
	case "deletePrefix":
		return client.DeletePrefix(ctx, c.Key, options...)
	case "purgePrefix":
		return client.PurgePrefix(ctx, c.Key, options...)
	case "transaction":
		return version(client.Transact(ctx, hedgerow.Txn{If: c.IfVersions, Delete: []string{c.Key}}, options...))
	case "update":
		change := func(_ context.Context, old string, _ bool) (string, error) { return old + "+", nil }
		updated, err := client.Update(ctx, c.Key, change, options...)
		return updated.Value, err
	case "send":
		return text(client.Send(ctx, []byte("hello")))
	case "sendToOwner":
		if c.ID != "" {
			var options []hedgerow.IDOption
			if c.TTLMs > 0 {
				options = append(options, hedgerow.IDTTL(c.TTLMs.duration()))
			}
			return text(client.SendToOwnerOnce(ctx, c.Key, c.ID, []byte("hello"), options...))
		}
		return text(client.SendToOwner(ctx, c.Key, []byte("hello")))
	case "broadcast":
		replies, err := client.Broadcast(ctx, []byte("hello"))
		return len(replies), err
	case "schedule":
		ctx, end := context.WithCancel(s.program.schedules)
		job := func(ctx context.Context, _ hedgerow.Run) error {
			return scriptedWork{client, end, s.notice, s.program}.run(ctx, c.Script)
		}
		s.program.blocked.Go(func() {
			client.Schedule(ctx, c.Name, "@yearly", job,
				hedgerow.TimeZone("UTC"), hedgerow.Grace(c.GraceMs.duration()), hedgerow.JobTimeout(c.JobTimeoutMs.duration()))
		})
	case "runSchedule":
		return nil, errOf(client.RunSchedule(ctx, c.Name))
	case "pauseSchedule":
		return nil, errOf(client.PauseSchedule(ctx, c.Name))
	case "eraseActor":
		erased, err := client.EraseActor(ctx, c.Key)
		return fmt.Sprintf("%t %d %d", erased.HadState, erased.Alarms, erased.IDs), err
	case "inspectActor":
		info, err := client.InspectActor(ctx, c.Key)
		return actorLines(info), err
	case "retryAlarm":
		return client.RetryAlarm(ctx, c.Key, c.Name)
	case "retryQueuedCall":
		return client.RetryQueuedCall(ctx, c.Key, c.ID)
	case "retryActivity":
		return client.RetryActivity(ctx, c.Key, c.ID)
	case "cancelActivity":
		return client.CancelActivity(ctx, c.Key, c.ID)
	case "lock":
		return lock(client.Lock(ctx, c.Name, lease))
	case "tryLock":
		return lock(client.TryLock(ctx, c.Name, lease))
	case "permit":
		return permit(client.Semaphore(c.Name, 3).Acquire(ctx, permitOptions(c)...))
	case "tryPermit":
		return permit(client.Semaphore(c.Name, 3).TryAcquire(ctx, permitOptions(c)...))
	case "withPermit":
		return nil, client.Semaphore(c.Name, 3).WithPermit(ctx, func(context.Context) error {
			s.notice("working")
			time.Sleep(c.LingerMs.duration())
			return nil
		})
	case "release":
		s.releases[c.Name]()
	case "attach":
		return nil, s.attach(ctx, c)
	case "observe":
		return nil, s.node.Observe(s.ctx, s.noticeMembers)
	case "observeOwned":
		return nil, s.node.ObserveOwned(s.ctx, s.keyObserver(c))
	case "isLeader":
		return s.node.IsLeader(), nil
	case "owned":
		held, found := s.node.Owned(c.Key)
		if c.IsRefused {
			return nil, held.Err()
		}
		return valueIf(found, held.Token), nil
	case "whileLeader":
		if c.IsRefused {
			return nil, s.node.WhileLeader(s.ctx, s.task("leading", c, nil))
		}
		go s.node.WhileLeader(s.ctx, s.task("leading", c, nil))
	case "whileOwner":
		if c.IsRefused {
			return nil, s.node.WhileOwner(s.ctx, c.Key, s.task("owning", c, nil))
		}
		go s.node.WhileOwner(s.ctx, c.Key, s.task("owning", c, nil))
	case "whileLocked":
		ctx, end := context.WithCancel(s.program.tasks)
		task := s.task("holding", c, end)
		s.program.blocked.Go(func() { client.WhileLocked(ctx, c.Name, task) })
	case "run":
		return nil, scriptedWork{client: client, program: s.program}.run(ctx, c.Script)
	case "closeOnSignal":
	case "close":
		return nil, client.Close()
	default:
		return s.transfers.call(ctx, c, take)
	}
	return nil, nil
}

func (s *ruleSession) waking(key string) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wakings[key] == nil {
		s.wakings[key] = make(chan struct{})
	}
	return s.wakings[key]
}

func consumeAll[Element any](ctx context.Context, elements iter.Seq2[Element, error], take func(Element)) error {
	for element, err := range elements {
		if err != nil {
			return err
		}
		take(element)
	}
	if ctx.Err() != nil {
		return &hedgerow.Error{Code: hedgerow.ErrCanceled}
	}
	return nil
}

func textOfMessage(message hedgerow.TopicMessage) string {
	text := strings.TrimRight(string(message.Data), " ")
	if message.Gap {
		return "gap" + text
	}
	return text
}

func (s *ruleSession) writeOptions(c ruleCall) (options []hedgerow.WriteOption) {
	if c.IfVersion != nil {
		options = append(options, hedgerow.IfVersion(*c.IfVersion))
	}
	if c.ID != "" {
		options = append(options, hedgerow.ID(c.ID))
	}
	if c.Fence != nil {
		options = append(options, hedgerow.Fence(hedgerow.Held{Name: c.Fence.Name, Token: c.Fence.Token}))
	}
	if c.NoAppend {
		options = append(options, hedgerow.NoAppend())
	}
	if c.TTLMs > 0 {
		options = append(options, hedgerow.TTL(c.TTLMs.duration()))
	}
	return options
}

func (s *ruleSession) mirrorOptions(c ruleCall) (options []hedgerow.MirrorOption) {
	if c.Background {
		options = append(options, hedgerow.InBackground())
	}
	if !c.Callbacks {
		return options
	}
	onChange := func(changes []hedgerow.Change) {
		var keys []string
		for _, change := range changes {
			keys = append(keys, change.Key)
		}
		s.notice("changed: " + strings.Join(keys, " "))
	}
	onError := func(err error) { s.notice("mirror failed: " + codeOf(err)) }
	return append(options, hedgerow.OnChange(onChange), hedgerow.OnError(onError))
}

func permitOptions(c ruleCall) []hedgerow.PermitOption {
	if c.Owner == "" {
		return nil
	}
	return []hedgerow.PermitOption{hedgerow.Owner(c.Owner)}
}

func (s *ruleSession) noticeMembers(members []*hedgerow.MemberStatus) {
	var addresses []string
	for _, member := range members {
		addresses = append(addresses, member.Address)
	}
	s.notice("members: " + strings.Join(addresses, " "))
}

func (s *ruleSession) keyObserver(c ruleCall) func(hedgerow.OwnedChange) {
	return func(change hedgerow.OwnedChange) {
		time.Sleep(c.LingerMs.duration())
		if change.Gained.Has(c.Key) {
			s.notice("gained " + c.Key)
		} else {
			s.notice("lost " + c.Key)
		}
	}
}

func joinKeys[Item any](items iter.Seq2[Item, error], keyOf func(Item) string) (any, error) {
	var keys []string
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		keys = append(keys, keyOf(item))
	}
	return strings.Join(keys, " "), nil
}

func codeOf(err error) string {
	failure := &hedgerow.Error{}
	errors.As(err, &failure)
	return string(failure.Code)
}

func valueIf(exists bool, value string) any {
	if !exists {
		return nil
	}
	return value
}

func (s *ruleSession) attach(ctx context.Context, c ruleCall) error {
	config := hedgerow.AttachConfig{Config: s.config, Background: c.Background}
	if c.OnSend {
		config.OnSend = func(ctx context.Context, message hedgerow.Message) ([]byte, error) {
			if c.HandlerPuts == "" {
				return nil, nil
			}
			return nil, errOf(message.Node.Put(ctx, c.HandlerPuts, "v", hedgerow.Fence(message.Held)))
		}
	}
	if c.StreamHandlers {
		config.OnStream, config.OnStreamBroadcast = s.transfers.handle, s.transfers.handle
	}
	c.addHandlersTo(&config)
	config.Addresses, config.Transport = nil, s
	node, err := hedgerow.Attach(ctx, s.config.Addresses[0], config)
	if err == nil {
		s.node, s.client = node, node.Client
	}
	return err
}

func (s *ruleSession) hold(name string, claim interface {
	Context() context.Context
	Release()
}, err error) error {
	if err != nil {
		return err
	}
	stop := context.AfterFunc(claim.Context(), func() { s.notice(name + " is lost") })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releases[name] = func() { stop(); claim.Release() }
	return nil
}

func (s *ruleSession) task(role string, c ruleCall, end func()) func(context.Context, hedgerow.Held) error {
	work := scriptedWork{s.client, end, s.notice, s.program}
	return func(ctx context.Context, held hedgerow.Held) error {
		if c.Script != "" {
			return work.run(ctx, c.Script)
		}
		s.notice(role + " under " + held.Token)
		if c.Failures--; c.Failures >= 0 {
			context.AfterFunc(ctx, func() { s.notice("failed attempt: " + codeOf(context.Cause(ctx))) })
			return errors.New("the attempt fails")
		}
		<-ctx.Done()
		s.notice("no longer " + role)
		time.Sleep(c.LingerMs.duration())
		return nil
	}
}

func (s *ruleSession) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	body, err := io.ReadAll(request.Body)
	request.Body.Close()
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	response := &scriptedBody{request: ctx, session: s.ctx, parts: make(chan responsePart, 8)}
	s.mu.Lock()
	number := len(s.responses)
	s.responses = append(s.responses, response.parts)
	s.mu.Unlock()
	timeout := request.Header.Get("Connect-Timeout-Ms")
	s.emit(ruleEvent{"event": "request", "number": number, "url": request.URL.String(), "timeout": timeout, "body": body})
	context.AfterFunc(ctx, func() { s.emit(ruleEvent{"event": "abort", "number": number}) })
	if err := response.receive(); err != nil {
		return nil, err
	}
	if response.part.Status == 0 {
		return nil, response.endError()
	}
	header := http.Header{}
	for name, value := range response.part.Headers {
		header.Set(name, value)
	}
	closes := header.Get("Connection") == "close"
	header.Del("Connection") // as net/http does
	return &http.Response{StatusCode: response.part.Status, Header: header, Close: closes, Body: io.NopCloser(response), ContentLength: -1}, nil
}

// scriptedBody reads the parts of one response.
type scriptedBody struct {
	request, session context.Context
	parts            chan responsePart
	part             responsePart
	unread           bytes.Reader
}

func (b *scriptedBody) receive() error {
	select {
	case b.part = <-b.parts:
	case <-b.request.Done():
		return b.request.Err()
	case <-b.session.Done():
		b.part = responsePart{Status: http.StatusForbidden, Next: "end"}
	}
	b.unread.Reset(b.part.Body)
	return nil
}

func (b *scriptedBody) Read(p []byte) (int, error) {
	for b.unread.Len() == 0 {
		if b.part.Next != "more" {
			return 0, b.endError()
		}
		if err := b.receive(); err != nil {
			return 0, err
		}
	}
	return b.unread.Read(p)
}

func (b *scriptedBody) endError() error {
	switch b.part.Next {
	case "refuse":
		return &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	case "break":
		return &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	}
	return io.EOF
}

func actorLines(info hedgerow.ActorInfo) string {
	text := fmt.Sprintf("%s|%s|%s|%t|%s", info.Key, info.State, info.Owner, info.HasMoreQueuedCalls, strings.Join(info.UnreportedNodes, ","))
	for _, a := range info.Alarms {
		text += fmt.Sprintf("\n%s|%s|%s|%d|%s", a.Name, a.Phase, yearOrEmpty(a.Time), a.Attempts, a.Error)
	}
	for _, a := range info.Activities {
		text += fmt.Sprintf("\n%s|%s|%s|%d|%s|%d|%s|%t|%s", a.ID, a.Name, a.Phase, a.StartedAt.Year(), yearOrEmpty(a.Time), a.Attempts, a.Error, a.IsCanceled, a.Worker)
	}
	for _, c := range info.QueuedCalls {
		text += fmt.Sprintf("\n%s|%s|%s|%d|%d|%s", c.ID, c.Message, c.Phase, c.QueuedAt.Year(), c.Attempts, c.Error)
	}
	for _, s := range info.Running {
		text += fmt.Sprintf("\n%s|%s|%s|%s|%v|%d|%t", s.Kind, s.Name, s.Stage, s.Worker, s.Age.Seconds(), s.WaitingCalls, s.IsAbandoned)
	}
	return text
}

func yearOrEmpty(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return at.Format("2006")
}

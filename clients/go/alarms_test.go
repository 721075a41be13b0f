// Named alarms, against a real node and offline.

package hedgerow_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hedgerow"
	"hedgerow/hedgerowtest"
	pb "hedgerow/hedgerowv1"
)

// agenda is an actor whose method and alarms follow scripts.
type agenda struct {
	// The script of each alarm, by its name or "plain".
	Scripts map[string]string
	// "NAME/ATTEMPT" for each alarm that has succeeded, and the results of the word "show".
	Notes []string
}

var agendas = hedgerow.Actor[agenda]{Prefix: "agendas/", Initial: agenda{Scripts: map[string]string{}}}

const (
	// Runs a script, and returns the notes.
	follow hedgerow.Method1[agenda, string, []string] = "follow"

	charge hedgerow.Alarm[agenda] = "charge"
	renew  hedgerow.Alarm[agenda] = "renew"
)

// nextDecade is a time at which no alarm of a test fires.
var nextDecade = time.Now().AddDate(10, 0, 0).Truncate(time.Second).UTC()

func agendaHandlers() hedgerow.ActorHandlers[agenda] {
	return hedgerow.ActorHandlers[agenda]{
		Actor: agendas, Methods: hedgerow.Methods[agenda]{follow.Handle((*agenda).follow)}, OnAlarm: agendaAlarm("plain"),
		Alarms: hedgerow.Alarms[agenda]{renew.Handle(agendaAlarm("renew")), charge.Handle(agendaAlarm("charge"))},
	}
}

func agendaAlarm(name string) func(*agenda, context.Context, *hedgerow.Step) error {
	return func(a *agenda, ctx context.Context, step *hedgerow.Step) error {
		a.Notes = append(a.Notes, fmt.Sprint(name, "/", step.Attempt))
		return errOf(a.follow(ctx, step, a.Scripts[name]))
	}
}

// follow takes words of the form VERB or VERB:NAME. "on:NAME:WORD" gives an alarm its script.
func (a *agenda) follow(ctx context.Context, step *hedgerow.Step, script string) ([]string, error) {
	for _, word := range strings.Fields(script) {
		verb, name, _ := strings.Cut(word, ":")
		switch alarm := hedgerow.Alarm[agenda](name); verb {
		case "now":
			alarm.Set(step, 0)
		case "hour":
			alarm.Set(step, time.Hour)
		case "century":
			alarm.Set(step, 100*365*24*time.Hour)
		case "decade":
			alarm.SetAt(step, nextDecade)
		case "zero":
			alarm.SetAt(step, time.Time{})
		case "cancel":
			alarm.Cancel(step)
		case "show":
			a.Notes = append(a.Notes, describeTime(alarm.Time(step)))
		case "plainNow":
			step.SetAlarm(0)
		case "plainDecade":
			step.SetAlarmAt(nextDecade)
		case "plainCancel":
			step.CancelAlarm()
		case "plainShow":
			a.Notes = append(a.Notes, describeTime(step.AlarmTime))
		case "delete":
			step.Delete()
		case "on":
			name, alarmScript, _ := strings.Cut(name, ":")
			a.Scripts[name] = alarmScript
		case "wait":
			<-ctx.Done()
		case "reject":
			return nil, hedgerow.Reject("refused", "")
		default:
			return nil, errors.New(word)
		}
	}
	return a.Notes, nil
}

func describeTime(at time.Time) string {
	switch {
	case at.IsZero():
		return "none"
	case at.Equal(nextDecade):
		return "decade"
	}
	return "other"
}

// testAlarmRules has the rules that a node and an offline actor share. newActor returns an actor without a state.
func testAlarmRules(t *testing.T, newActor func(t *testing.T) hedgerow.Callee[agenda]) {
	// Each case has the scripts of its calls, and the notes after the last.
	for name, each := range map[string]struct{ calls, notes string }{
		"due alarms fire before a call, by name":      {"now:renew now:charge plainNow,", "[plain/1 charge/1 renew/1]"},
		"an alarm on a new key outlasts its step":     {"decade:charge, show:charge show:renew plainShow", "[decade none none]"},
		"the last change of a name counts":            {"now:charge decade:charge now:renew cancel:renew, show:charge show:renew", "[decade none]"},
		"a cancellation leaves the other alarms":      {"decade:charge decade:renew plainDecade, cancel:charge, show:charge show:renew plainShow", "[none decade decade]"},
		"CancelAlarm leaves the named alarms":         {"decade:charge plainDecade, plainCancel, show:charge plainShow", "[decade none]"},
		"a step reads the times of its start":         {"decade:charge, cancel:charge hour:renew show:charge show:renew", "[decade none]"},
		"a named alarm sees the plain alarm's time":   {"on:charge:plainShow plainDecade now:charge,", "[charge/1 decade]"},
		"an alarm does not see its own time":          {"on:charge:show:charge now:charge,", "[charge/1 none]"},
		"an alarm can set itself again":               {"on:charge:decade:charge now:charge, show:charge", "[charge/1 decade]"},
		"an alarm can cancel a due one":               {"on:charge:cancel:renew now:charge now:renew,", "[charge/1]"},
		"an alarm that fails keeps no other back":     {"on:charge:fail now:charge now:renew, show:charge", "[renew/1 other]"},
		"an alarm that rejects has failed":            {"on:charge:reject now:charge, show:charge", "[other]"},
		"a delete drops all alarms and changes":       {"decade:charge plainDecade, now:renew delete cancel:charge, show:charge show:renew plainShow", "[none none none]"},
		"an undeclared name can be canceled and read": {"cancel:retired show:retired", "[none]"},
	} {
		t.Run(name, func(t *testing.T) {
			actor := newActor(t)
			var notes []string
			for _, script := range strings.Split(each.calls, ",") {
				var err error
				notes, err = follow.Call(t.Context(), actor, script)
				expect(t, err, nil)
				time.Sleep(2 * time.Millisecond) // a node rounds the time of an alarm up
			}
			expect(t, notes, each.notes)
		})
	}
	t.Run("an invalid change fails the step, and stores nothing", func(t *testing.T) {
		actor := newActor(t)
		for script, want := range map[string]string{
			"now:chrage":        `Alarm.Set: no alarm has the name "chrage": correct it, or add it to Alarms`,
			"decade:":           `Alarm.SetAt: no alarm has the name ""`,
			"cancel:a.b":        `Alarm.Cancel: no alarm has the name "a.b"`,
			"show:":             `Alarm.Time: no alarm has the name ""`,
			"century:charge":    "Alarm.Set: the delay exceeds 50 years",
			"zero:charge":       "Alarm.SetAt: the time is zero: give a time, or call Cancel",
			"delete now:charge": "Alarm.Set: the step has deleted the key",
		} {
			expectError(t, errOf(follow.Call(t.Context(), actor, "decade:renew "+script)), hedgerow.ErrHandlerFailed, want)
		}
		expect(t, must(follow.Call(t.Context(), actor, "show:renew")), "[none]")
	})
}

func TestNamedAlarmsOffline(t *testing.T) {
	testAlarmRules(t, func(t *testing.T) hedgerow.Callee[agenda] { return hedgerowtest.NewOfflineActor(t, agendaHandlers()) })
}

func TestNamedAlarmsAtANode(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--shards", "7", "--lease", "60s", "--state-prefix=agendas/", "--state-prefix=retried/")
	var attempts atomic.Int32
	retried := hedgerow.KeyState[agenda]{
		OnMessage: func(ctx context.Context, a *agenda, script []byte, step *hedgerow.Step) ([]byte, error) {
			notes, err := a.follow(ctx, step, string(script))
			a.Notes = nil
			return fmt.Append(nil, notes), err
		},
		MaxConcurrentAlarms: 5,
		Alarms: hedgerow.Alarms[agenda]{charge.Handle(func(*agenda, context.Context, *hedgerow.Step) error {
			attempts.Add(1)
			return errors.New("declined")
		}, hedgerow.AlarmPolicy{Attempts: 3, LongestPause: 1500 * time.Microsecond, Timeout: time.Minute})},
	}
	proxy, logged := newNodeProxy(t, urls[0]), &logRecorder{}
	config := hedgerow.AttachConfig{Config: logged.config(), Actors: hedgerow.Actors{agendaHandlers()}, KeyStates: hedgerow.KeyStates{"retried/": retried}}
	service := attach(t, proxy.URL, config)

	testAlarmRules(t, func(*testing.T) hedgerow.Callee[agenda] { return agendas.At(service, newName()) })
	t.Run("a declaration has only the fields that are set", func(t *testing.T) {
		declared := decode(proxy.seen("Attach")[0].body, &pb.AttachRequest{}).StateHandlers.Handlers
		expect(t, declared[0].NamedAlarms.Handlers, []*pb.NamedAlarmHandler{{Name: "renew"}, {Name: "charge"}})
		want := &pb.NamedAlarmHandler{Name: "charge", Attempts: proto.Uint32(3), LongestPauseMs: proto.Uint32(2), TimeoutMs: proto.Uint32(60_000)}
		expect(t, []any{declared[1].HandlesAlarm, declared[1].NamedAlarms.Handlers}, []any{false, []any{want}})
	})
	t.Run("an alarm of a KeyState fires without a message, up to its last attempt", func(t *testing.T) {
		send := func(script string) ([]byte, error) {
			return service.SendToOwner(t.Context(), "retried/1", []byte(script))
		}
		must(send("now:charge"))
		until(t, "the third attempt", func() bool { return attempts.Load() >= 3 })
		expect(t, []any{string(must(send("show:charge"))), attempts.Load()}, "[[none] 3]")
		expect(t, logged.count(`handler="alarm charge" key=retried/1`) > 0, true)
		expectError(t, errOf(send("plainNow")), hedgerow.ErrHandlerFailed, "has no OnAlarm: add one, or set a named alarm")
	})
}

func TestOfflineActorFiresNamedAlarmsOnDemand(t *testing.T) {
	handlers := agendaHandlers()
	handlers.Alarms[1] = charge.Handle(agendaAlarm("charge"), hedgerow.AlarmPolicy{Timeout: time.Millisecond})
	ctx, actor := t.Context(), hedgerowtest.NewOfflineActor(t, handlers, hedgerowtest.Time(noon))
	expect(t, fmt.Sprint(actor.FindState(ctx)), "{map[] []} false <nil>")
	must(follow.Call(ctx, actor, "decade:charge hour:renew plainDecade on:charge:wait"))
	expect(t, fmt.Sprint(actor.NamedAlarmTime(renew)), fmt.Sprint(noon.Add(time.Hour), true))
	expect(t, []any{actor.RingAlarm(), actor.Time(), must(actor.State(ctx)).Notes}, []any{nil, noon.Add(time.Hour), "[renew/1]"})
	expectError(t, actor.RingNamedAlarm(renew), hedgerow.ErrNotFound, `has no alarm "renew"`)

	expectError(t, actor.RingNamedAlarm(charge), hedgerow.ErrHandlerFailed, "the step was interrupted")
	expect(t, []any{actor.Time(), must(actor.State(ctx)).Notes}, []any{nextDecade, "[renew/1]"})
}

func TestOfflineAlarmKeepsItsAttemptsAtADueTimeAndKeepsNoCallBack(t *testing.T) {
	ctx, actor := t.Context(), hedgerowtest.NewOfflineActor(t, agendaHandlers())
	must(follow.Call(ctx, actor, "on:charge:fail now:charge"))
	must(follow.Call(ctx, actor, "on:charge:now:charge now:charge"))
	expect(t, must(follow.Call(ctx, actor, "")), "[charge/2]")
	expect(t, must(follow.Call(ctx, actor, "")), "[charge/2 charge/1]")
}

func TestStepWithoutAlarmsCannotCancelOrReadAName(t *testing.T) {
	handlers := agendaHandlers()
	handlers.Alarms = nil
	for _, script := range []string{"cancel:charge", "show:charge"} {
		err := errOf(follow.Call(t.Context(), hedgerowtest.NewOfflineActor(t, handlers), script))
		expectError(t, err, hedgerow.ErrHandlerFailed, `no alarm has the name "charge"`)
	}
}

func TestAttachRefusesInvalidAlarmsWithoutANode(t *testing.T) {
	type alarms = hedgerow.Alarms[agenda]
	run := agendaAlarm("")
	named := func(names ...string) (all alarms) {
		for _, name := range names {
			all = append(all, hedgerow.Alarm[agenda](name).Handle(run))
		}
		return all
	}
	with := func(policies ...hedgerow.AlarmPolicy) alarms { return alarms{charge.Handle(run, policies...)} }
	handlers := agendaHandlers()
	for want, each := range map[string]alarms{
		"Actors[0].Alarms has 17 names":      named(strings.Split("abcdefghijklmnopq", "")...),
		`the invalid name ""`:                {{}},
		`the invalid name "1st"`:             named("1st"),
		`the invalid name "a\n"`:             named("a\n"),
		`the invalid name "ä"`:               named("ä"),
		`the invalid name "aaaa`:             named(strings.Repeat("a", 65)),
		`the name "a" twice`:                 named("a", "b", "a"),
		`"charge" has a nil function`:        {charge.Handle(nil)},
		`"charge" has 2 policies`:            with(hedgerow.AlarmPolicy{}, hedgerow.AlarmPolicy{}),
		`"charge" has -1 Attempts`:           with(hedgerow.AlarmPolicy{Attempts: -1}),
		"has a FirstPause of -1s":            with(hedgerow.AlarmPolicy{FirstPause: -time.Second}),
		"has a LongestPause of 600h0m0s":     with(hedgerow.AlarmPolicy{LongestPause: 600 * time.Hour}),
		"has a Timeout of -1ns":              with(hedgerow.AlarmPolicy{Timeout: -1}),
		"2s, which exceeds its LongestPause": with(hedgerow.AlarmPolicy{FirstPause: 2 * time.Second, LongestPause: time.Second}),
	} {
		handlers.Alarms = each
		config := hedgerow.AttachConfig{Background: true, Actors: hedgerow.Actors{handlers}}
		expectError(t, errOf(tryAttach(t.Context(), refusingURL, config)), hedgerow.ErrInvalidArgument, want)
	}
	handlers.Alarms = append(named(strings.Split("abcdefghijklmn", "")...), named("Z_9-"+strings.Repeat("a", 60))...)
	handlers.Alarms = append(handlers.Alarms, with(hedgerow.AlarmPolicy{Attempts: math.MaxInt32, FirstPause: 24 * 24 * time.Hour})...)
	hedgerowtest.NewOfflineActor(t, handlers)
}

func TestNodeFiresOneNameAndNoEarlierAlarm(t *testing.T) {
	t.Setenv("HEDGEROW_BINARY", cmp.Or(os.Getenv("TEST_BINARY"), must(filepath.Abs("../../dist/hedgerow"))))
	node := hedgerowtest.Start(t, hedgerowtest.Flags("--lease", "60s"))
	actor := agendas.At(attach(t, node.Address, hedgerow.AttachConfig{Actors: hedgerow.Actors{agendaHandlers()}}), "1")
	must(follow.Call(t.Context(), actor, "decade:charge hour:renew"))
	expect(t, []any{node.RingNamedAlarm(actor.Key(), string(charge)), must(actor.State(t.Context())).Notes}, "[<nil> [charge/1]]")
	expectError(t, node.RingNamedAlarm(actor.Key(), string(charge)), hedgerow.ErrNotFound, `has no alarm "charge"`)
}

func TestRetryAlarmTakesADeclaredAlarm(t *testing.T) {
	t.Setenv("HEDGEROW_BINARY", cmp.Or(os.Getenv("TEST_BINARY"), must(filepath.Abs("../../dist/hedgerow"))))
	node := hedgerowtest.Start(t, hedgerowtest.Flags("--lease", "60s"))
	client := attach(t, node.Address, hedgerow.AttachConfig{Actors: hedgerow.Actors{agendaHandlers()}})
	actor := agendas.At(client, "1")
	must(follow.Call(t.Context(), actor, "decade:charge"))
	expect(t, must(client.RetryAlarm(t.Context(), actor.Key(), charge)), "false")
	expectError(t, errOf(client.RetryAlarm(t.Context(), actor.Key(), renew)), hedgerow.ErrNotFound, "renew")
}

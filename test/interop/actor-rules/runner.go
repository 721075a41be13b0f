// Runs the table's actions on Go's offline actor.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

const maxListed = 20

var policies = map[string]hedgerow.AlarmPolicy{
	"a":     {},
	"b":     {},
	"twice": {Attempts: 2, FirstPause: 40 * time.Millisecond},
	"quick": {FirstPause: 40 * time.Millisecond, LongestPause: 100 * time.Millisecond},
	"eager": {LongestPause: 40 * time.Millisecond},
	"slow":  {FirstPause: time.Hour, LongestPause: 5 * time.Hour},
	"daily": {FirstPause: 24 * time.Hour},
}

type state struct {
	Count   int
	Scripts map[string]string
}

type alarm = hedgerow.Alarm[state]

const (
	follow  hedgerow.Method1[state, string, string] = "follow"
	pending hedgerow.Method0[state, string]         = "pending"
)

var attempts [][]any

func (s *state) follow(_ context.Context, step *hedgerow.Step, script string) (string, error) {
	for _, word := range strings.Fields(script) {
		verb, rest, _ := strings.Cut(word, ":")
		name, rest, _ := strings.Cut(rest, ":")
		limit, _ := strconv.Atoi(name)
		delay, _ := time.ParseDuration(rest + "ms")
		switch {
		case verb == "set" && name == "plain":
			step.SetAlarm(delay)
		case verb == "set":
			alarm(name).Set(step, delay)
		case verb == "past":
			alarm(name).SetAt(step, step.Time.Add(-time.Millisecond))
		case verb == "cancel" && name == "plain":
			step.CancelAlarm()
		case verb == "cancel":
			alarm(name).Cancel(step)
		case verb == "on":
			s.Scripts[name] = strings.ReplaceAll(rest, ",", " ")
		case verb == "add":
			s.Count++
		case verb == "delete":
			step.Delete()
		case verb == "huge":
			return strings.Repeat("x", 70_000), nil
		case verb == "reject-below" && s.Count < limit:
			return "", hedgerow.Reject("below", "")
		case verb == "fail", verb == "fail-until" && step.Attempt < limit, verb == "fail-below" && s.Count < limit:
			return "", errors.New("failing on purpose")
		}
	}
	return strconv.Itoa(s.Count), nil
}

func (s *state) pending(_ context.Context, step *hedgerow.Step) (string, error) {
	var words []string
	list := func(name string, at time.Time) {
		if !at.IsZero() {
			words = append(words, fmt.Sprint(name, ":", at.Sub(step.Time).Milliseconds()))
		}
	}
	list("plain", step.AlarmTime)
	for name := range policies {
		list(name, alarm(name).Time(step))
	}
	slices.Sort(words)
	return strings.Join(words, " "), nil
}

func handlerOf(name string) func(*state, context.Context, *hedgerow.Step) error {
	return func(s *state, ctx context.Context, step *hedgerow.Step) error {
		attempts = append(attempts, []any{name, step.Attempt, step.Time.UnixMilli()})
		_, err := s.follow(ctx, step, s.Scripts[name])
		return err
	}
}

func scriptedHandlers() hedgerow.ActorHandlers[state] {
	handlers := hedgerow.ActorHandlers[state]{
		Actor:   hedgerow.Actor[state]{Prefix: "scripted/", Initial: state{Scripts: map[string]string{}}},
		Methods: hedgerow.Methods[state]{follow.Handle((*state).follow), pending.Handle((*state).pending)},
		OnAlarm: handlerOf("plain"),
	}
	for name, policy := range policies {
		handlers.Alarms = append(handlers.Alarms, alarm(name).Handle(handlerOf(name), policy))
	}
	return handlers
}

// recordingTest keeps the error with which an offline actor fails its test.
type recordingTest struct {
	testing.TB
	failure error
}

func (*recordingTest) Helper()                             {}
func (*recordingTest) Fatal(args ...any)                   { log.Fatal(args...) }
func (*recordingTest) Logf(format string, args ...any)     { log.Printf(format, args...) }
func (t *recordingTest) Errorf(format string, args ...any) { t.failure = fmt.Errorf(format, args...) }

type action struct {
	Do, Script, ID, Name string
	Ms, TTLMs            time.Duration
}

type outcome struct {
	Gives string  `json:"gives"`
	Fires [][]any `json:"fires"`
}

func act(t *recordingTest, scripted *hedgerowtest.OfflineActor[state], a action) (string, error) {
	ctx := context.Background()
	switch {
	case a.Do == "pending":
		return pending.Call(ctx, scripted)
	case a.Do == "pass":
		scripted.PassTime(a.Ms * time.Millisecond)
		return "ok", t.failure
	case a.Do == "ring" && a.Name == "plain":
		return "ok", scripted.RingAlarm()
	case a.Do == "ring":
		return "ok", scripted.RingNamedAlarm(alarm(a.Name))
	case a.TTLMs != 0:
		return follow.Call(ctx, scripted.WithID(a.ID, hedgerow.IDTTL(a.TTLMs*time.Millisecond)), a.Script)
	case a.ID != "":
		return follow.Call(ctx, scripted.WithID(a.ID), a.Script)
	}
	return follow.Call(ctx, scripted, a.Script)
}

func describe(err error) string {
	var failure *hedgerow.Error
	if errors.As(err, &failure) {
		return string(failure.Code)
	}
	if strings.Contains(err.Error(), "end the chain of alarms") {
		return "endless"
	}
	return err.Error()
}

func play(actions []action) (outcomes []outcome) {
	t := &recordingTest{}
	scripted := hedgerowtest.NewOfflineActor(t, scriptedHandlers(), hedgerowtest.Time(time.UnixMilli(0)))
	for _, each := range actions {
		attempts = [][]any{}
		gives, err := act(t, scripted, each)
		if err != nil {
			gives = describe(err)
		}
		outcomes = append(outcomes, outcome{gives, attempts[:min(len(attempts), maxListed)]})
	}
	return outcomes
}

func main() {
	var cases [][]action
	if err := json.NewDecoder(os.Stdin).Decode(&cases); err != nil {
		log.Fatal(err)
	}
	var outcomes [][]outcome
	for _, actions := range cases {
		outcomes = append(outcomes, play(actions))
	}
	if err := json.NewEncoder(os.Stdout).Encode(outcomes); err != nil {
		log.Fatal(err)
	}
}

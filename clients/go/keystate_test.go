package hedgerow_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

// games is the KeyState of ExampleKeyState.
var games = hedgerow.KeyState[Game]{Initial: Game{Player: "x"}, OnMessage: move, OnAlarm: nextTurn}

func rejectionOf(err error) hedgerow.Rejection {
	failure := &hedgerow.Error{}
	errors.As(err, &failure)
	return failure.Rejection
}

// withHandler returns games with one function for messages and alarms.
func withHandler(handle func(context.Context, *Game, *hedgerow.Step) error) hedgerow.KeyState[Game] {
	onMessage := func(ctx context.Context, game *Game, _ []byte, step *hedgerow.Step) ([]byte, error) {
		return nil, handle(ctx, game, step)
	}
	return hedgerow.KeyState[Game]{Initial: games.Initial, OnMessage: onMessage, OnAlarm: handle}
}

func TestOfflineKeyPlaysAGame(t *testing.T) {
	key := hedgerowtest.NewOfflineKey(t, games)
	err := errOf(key.Send([]byte("o")))
	expectError(t, err, hedgerow.ErrRejected, "not_your_turn: wait")
	expect(t, []any{rejectionOf(err), key.State(), fmt.Sprint(key.AlarmIn())}, "[{not_your_turn wait} <nil> 0s false]")
	expectError(t, key.RingAlarm(), hedgerow.ErrNotFound, `"offline" has no alarm`)
	must(key.Send([]byte("x")))
	key.State().Player = "a copy"
	expect(t, []any{*key.State(), fmt.Sprint(key.AlarmIn())}, "[{o} 20s true]")
	expect(t, key.RingAlarm(), nil)
	expect(t, string(key.JSON()), `{"player":"x"}`)
}

func TestOfflineKeyStartsWithAGivenState(t *testing.T) {
	key := hedgerowtest.NewOfflineKey(t, games, hedgerowtest.State(Game{Player: "o"}))
	expect(t, errOf(key.Send([]byte("o"))), nil)
	key = hedgerowtest.NewOfflineKey(t, games, hedgerowtest.State(json.RawMessage(`{"player": "x", "round": 2}`)))
	must(key.Send([]byte("x")))
	expect(t, string(key.JSON()), `{"player":"o","round":2}`)
	key = hedgerowtest.NewOfflineKey(t, games, hedgerowtest.Key("games/7"), hedgerowtest.State(json.RawMessage("[]")))
	expectError(t, errOf(key.Send(nil)), hedgerow.ErrHandlerFailed, `the stored state of "games/7" is no JSON object`)
}

func TestOfflineAlarmStaysUntilAStepEndsIt(t *testing.T) {
	var handle func(*hedgerow.Step) error
	var last *hedgerow.Step
	key := hedgerowtest.NewOfflineKey(t, withHandler(func(_ context.Context, _ *Game, step *hedgerow.Step) error {
		last = step
		return handle(step)
	}))
	send := func(call func(*hedgerow.Step)) string {
		handle = func(step *hedgerow.Step) error { call(step); return nil }
		must(key.Send(nil))
		_, isSet := key.AlarmIn()
		return fmt.Sprint("state ", key.State() != nil, ", alarm ", isSet)
	}
	setAlarm, read := func(step *hedgerow.Step) { step.SetAlarm(24 * time.Hour) }, func(*hedgerow.Step) {}
	expect(t, []string{send(read), send(setAlarm), send(read)}, "[state false, alarm false state true, alarm true state true, alarm true]")
	expect(t, time.Until(last.AlarmTime).Round(time.Hour), 24*time.Hour)

	handle = func(*hedgerow.Step) error { return hedgerow.Reject("no", "") }
	expectError(t, key.RingAlarm(), hedgerow.ErrHandlerFailed, "no")
	handle = func(*hedgerow.Step) error { return nil }
	expect(t, key.RingAlarm(), nil)
	expect(t, []any{last.Attempt, last.AlarmTime.IsZero()}, "[2 true]")
	expect(t, send(read), "state true, alarm false")

	send(setAlarm)
	expect(t, send((*hedgerow.Step).CancelAlarm), "state true, alarm false")
	send(setAlarm)
	expect(t, send((*hedgerow.Step).Delete), "state false, alarm false")
}

func TestRejectionMayBeWrappedButNotPassedOn(t *testing.T) {
	send := func(err error) error {
		handlers := withHandler(func(context.Context, *Game, *hedgerow.Step) error { return err })
		return errOf(hedgerowtest.NewOfflineKey(t, handlers).Send(nil))
	}
	own := hedgerow.Reject("full", "a\xffb")
	expect(t, []any{errors.Is(own, hedgerow.ErrRejected), rejectionOf(own)}, "[true {full a\ufffdb}]")
	received := send(fmt.Errorf("joining: %w", own))
	expect(t, received, "hedgerow: full: a\ufffdb (rejected)")
	expectError(t, send(received), hedgerow.ErrHandlerFailed, "full")
	expect(t, rejectionOf(send(errors.Join(received, hedgerow.Reject("mine", "")))).Code, "mine")
}

func TestInvalidSetAlarmFailsAStepThatThenRejects(t *testing.T) {
	handlers := withHandler(func(_ context.Context, _ *Game, step *hedgerow.Step) error {
		step.SetAlarm(time.Second)
		step.CancelAlarm()
		return hedgerow.Reject("no", "")
	})
	handlers.OnAlarm = nil
	err := errOf(hedgerowtest.NewOfflineKey(t, handlers).Send(nil))
	expect(t, err, "hedgerow: SetAlarm: the KeyState has no OnAlarm: add one (handler_failed)")
}

func TestAttachRefusesAnInvalidKeyStateWithoutANode(t *testing.T) {
	type hidden struct{ count int }
	onHidden := func(_ context.Context, h *hidden, _ []byte, _ *hedgerow.Step) ([]byte, error) {
		h.count++
		return nil, nil
	}
	for want, handlers := range map[string]hedgerow.AnyKeyState{
		" is nil":                             nil,
		" has no OnMessage":                   hedgerow.KeyState[Game]{OnAlarm: nextTurn},
		".AlarmTimeout has no effect":         hedgerow.KeyState[Game]{OnMessage: move, AlarmTimeout: time.Second},
		".MaxConcurrentAlarms is 193":         hedgerow.KeyState[Game]{OnMessage: move, OnAlarm: nextTurn, MaxConcurrentAlarms: 193},
		".AlarmTimeout is -1s":                hedgerow.KeyState[Game]{OnMessage: move, OnAlarm: nextTurn, AlarmTimeout: -time.Second},
		".AlarmTimeout is 600h":               hedgerow.KeyState[Game]{OnMessage: move, OnAlarm: nextTurn, AlarmTimeout: 600 * time.Hour},
		".Initial is 65549 bytes":             hedgerow.KeyState[Game]{OnMessage: move, Initial: Game{strings.Repeat("x", 64<<10)}},
		".Initial has only unexported fields": hedgerow.KeyState[hidden]{OnMessage: onHidden},
	} {
		config := hedgerow.AttachConfig{Background: true, KeyStates: hedgerow.KeyStates{"games/": handlers}}
		expectError(t, errOf(tryAttach(t.Context(), refusingURL, config)), hedgerow.ErrInvalidArgument, `KeyStates["games/"]`+want)
	}
}

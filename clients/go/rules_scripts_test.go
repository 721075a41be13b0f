//go:build rules

// The runner's handlers. They follow the script in their message: see "Scripts" in test/client-rules/README.md.

package hedgerow_test

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"hedgerow"
)

// scriptOptions has the fields of ScriptOptions in test/client-rules/case.ts.
type scriptOptions struct {
	KeyStates      []string
	OnAlarm        *string
	AlarmTimeoutMs milliseconds
	PlainHandlers  bool
	Counters       bool
}

type scriptGame struct {
	Count  int            `json:"count"`
	Player string         `json:"player"`
	Ratio  float64        `json:"ratio"`
	Scores map[string]int `json:"scores"`
	Board  scriptBoard    `json:"board"`
	Moves  []scriptMove   `json:"moves"`
}

type scriptBoard struct {
	Size int `json:"size"`
}

type scriptMove struct {
	Cell int `json:"cell"`
}

func (o scriptOptions) addHandlersTo(config *hedgerow.AttachConfig) {
	games := hedgerow.KeyState[scriptGame]{
		Initial:   scriptGame{Player: "x", Ratio: 0.5, Scores: map[string]int{"a": 1}, Board: scriptBoard{3}, Moves: []scriptMove{}},
		OnMessage: runStepScript, AlarmTimeout: o.AlarmTimeoutMs.duration(),
	}
	if o.OnAlarm != nil {
		games.OnAlarm = func(ctx context.Context, game *scriptGame, step *hedgerow.Step) error {
			return errOf(runStepScript(ctx, game, []byte(*o.OnAlarm), step))
		}
	}
	config.KeyStates = hedgerow.KeyStates{}
	for _, prefix := range o.KeyStates {
		config.KeyStates[prefix] = games
	}
	if o.Counters {
		config.Actors = hedgerow.Actors{scriptCounters}
	}
	if o.PlainHandlers {
		config.OnKey, config.OnSend, config.OnBroadcast = runPlainScript, runPlainScript, runPlainScript
	}
}

func runPlainScript(ctx context.Context, message hedgerow.Message) ([]byte, error) {
	for _, word := range strings.Fields(string(message.Data)) {
		if err := runCommonWord(ctx, word, message.Node); err != nil {
			return nil, err
		}
	}
	return []byte("plain"), nil
}

func runStepScript(ctx context.Context, game *scriptGame, script []byte, step *hedgerow.Step) (reply []byte, err error) {
	for _, word := range strings.Fields(string(script)) {
		switch verb, argument, _ := strings.Cut(word, ":"); verb {
		case "add":
			game.Count++
		case "resize":
			game.Board.Size++
		case "append":
			game.Moves = append(game.Moves, scriptMove{9})
		case "unscore":
			delete(game.Scores, "a")
		case "nan":
			game.Ratio = math.NaN()
		case "fill":
			game.Player = strings.Repeat("p", must(strconv.Atoi(argument)))
		case "alarm":
			step.SetAlarm(milliseconds(must(strconv.ParseFloat(argument, 64))).duration())
		case "cancel":
			step.CancelAlarm()
		case "delete":
			step.Delete()
		case "fence":
			held, _ := step.Node.Owned(step.Key)
			if _, err := step.Node.Put(ctx, "k", "v", hedgerow.Fence(held)); err != nil {
				return nil, err
			}
		case "wait":
			<-ctx.Done()
		case "show":
			alarm := "none"
			if !step.AlarmTime.IsZero() {
				alarm = fmt.Sprint(step.AlarmTime.UnixMilli())
			}
			reply = fmt.Appendf(nil, "%s %d %s %d", step.Key, step.Attempt, alarm, game.Count)
		default:
			if err := runCommonWord(ctx, word, step.Node); err != nil {
				return nil, err
			}
		}
	}
	return reply, nil
}

func runCommonWord(ctx context.Context, word string, node *hedgerow.AttachedNode) error {
	switch verb, argument, _ := strings.Cut(word, ":"); verb {
	case "reject":
		code, text, _ := strings.Cut(argument, ":")
		return hedgerow.Reject(code, text)
	case "forward":
		return errOf(node.SendToOwner(ctx, "other", []byte("hello")))
	}
	return scriptedWork{client: node.Client}.runWord(ctx, word)
}

const (
	addToCounter hedgerow.Action0[scriptBoard] = "add"
	resetCounter hedgerow.Action0[scriptBoard] = "reset"
)

var scriptCounters = hedgerow.ActorHandlers[scriptBoard]{
	Actor:   hedgerow.Actor[scriptBoard]{Prefix: "counters/"},
	Methods: hedgerow.Methods[scriptBoard]{addToCounter.Handle(doNothing), resetCounter.Handle(doNothing)},
}

func doNothing(*scriptBoard, context.Context, *hedgerow.Step) error { return nil }

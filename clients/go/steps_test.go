// Steps and rejections against real nodes.

package hedgerow_test

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

func TestStepsAtATestNode(t *testing.T) {
	t.Setenv("HEDGEROW_BINARY", cmp.Or(os.Getenv("TEST_BINARY"), must(filepath.Abs("../../dist/hedgerow"))))
	node := hedgerowtest.Start(t, hedgerowtest.StatePrefixes("games/", "scripts/"), hedgerowtest.Flags("--lease", "60s"))
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	stored := func(key string) string {
		entry, _, err := node.Client.Get(ctx, key)
		return must(entry.Value, err)
	}
	send := func(key, data string) error { return errOf(node.Client.SendToOwner(ctx, key, []byte(data))) }

	type scripted struct {
		Count  int
		Scores map[string]int
		Moves  []struct{ Cell int }
	}
	steps := make(chan *hedgerow.Step, 1)
	scripts := hedgerow.KeyState[scripted]{
		OnMessage: func(_ context.Context, state *scripted, data []byte, step *hedgerow.Step) ([]byte, error) {
			switch state.Count++; string(data) {
			case "panic":
				state.Scores["nil map"]++
			case "exit":
				runtime.Goexit()
			case "move":
				state.Moves[0].Cell++
			case "leak":
				steps <- step
			default:
				step.SetAlarm(must(time.ParseDuration(string(data))))
			}
			return nil, nil
		},
		OnAlarm: func(_ context.Context, state *scripted, step *hedgerow.Step) error {
			if state.Count += 10; strings.HasSuffix(step.Key, "failing") {
				return errors.New("no ink")
			}
			return nil
		},
	}
	// The example's alarm, after 20 s, could ring by itself on a busy machine.
	slowGames := games
	slowGames.OnMessage = func(ctx context.Context, game *Game, data []byte, step *hedgerow.Step) ([]byte, error) {
		defer step.SetAlarm(time.Hour)
		return move(ctx, game, data, step)
	}
	slowGames.OnAlarm = func(ctx context.Context, game *Game, step *hedgerow.Step) error {
		defer step.CancelAlarm()
		return nextTurn(ctx, game, step)
	}
	var logged logRecorder
	service := attach(t, node.Address, hedgerow.AttachConfig{
		Config: logged.config(), KeyStates: hedgerow.KeyStates{"games/": slowGames, "scripts/": scripts},
		OnKey: func(context.Context, hedgerow.Message) ([]byte, error) { return nil, hedgerow.Reject("plain", "") },
	})

	t.Run("a game has a refusal, a move and an alarm", func(t *testing.T) {
		err := send("games/7", "o")
		expectError(t, err, hedgerow.ErrRejected, "not_your_turn: wait")
		expect(t, []any{rejectionOf(err), stored("games/7"), rejectionOf(send("other", ""))}, "[{not_your_turn wait}  {plain }]")
		expectError(t, node.RingAlarm("games/7"), hedgerow.ErrNotFound, "alarm")
		expect(t, []any{send("games/7", "x"), stored("games/7")}, `[<nil> {"player":"o"}]`)
		expect(t, []any{node.RingAlarm("games/7"), stored("games/7")}, `[<nil> {"player":"x"}]`)
		expect(t, logged.count("a handler has failed"), 0)
	})
	t.Run("an alarm rings by itself", func(t *testing.T) {
		expect(t, send("scripts/timer", "1ms"), nil)
		until(t, "the alarm has rung", func() bool { return strings.Contains(stored("scripts/timer"), `"Count":11`) })
	})
	t.Run("RingAlarm returns the error of the attempt", func(t *testing.T) {
		expect(t, send("scripts/failing", "1h"), nil)
		expectError(t, node.RingAlarm("scripts/failing"), hedgerow.ErrHandlerFailed, "no ink")
		expect(t, logged.count("handler=OnAlarm key=scripts/failing") > 0, true)
	})
	t.Run("a step that panics or ends its goroutine stores nothing", func(t *testing.T) {
		expectError(t, send("scripts/panic", "panic"), hedgerow.ErrHandlerFailed, "panic: assignment to entry in nil map")
		expectError(t, send("scripts/panic", "exit"), hedgerow.ErrHandlerFailed, "runtime.Goexit")
		expect(t, []any{stored("scripts/panic"), logged.count("a step has panicked"), logged.count("steps_test.go") > 0}, "[ 1 true]")
	})
	t.Run("a call after the end of a step is logged", func(t *testing.T) {
		expect(t, send("scripts/leak", "leak"), nil)
		step := receive(t, steps)
		step.Delete()
		expect(t, []any{step.Node == service, logged.count("Delete has no effect, since the step has ended")}, "[true 1]")
	})
	t.Run("a step that would lose a field stores nothing", func(t *testing.T) {
		const newer = `{"Count":0,"Scores":null,"Moves":[{"Cell":1,"by":"secret"}]}`
		must(node.Client.Put(ctx, "scripts/a", newer))
		expectError(t, send("scripts/a", "move"), hedgerow.ErrHandlerFailed, `in the field "Moves.*.by"`)
		expect(t, []any{stored("scripts/a"), logged.count("secret")}, []any{newer, 0})
	})
	t.Run("Attach fails for a prefix that the cluster lacks", func(t *testing.T) {
		config := hedgerow.AttachConfig{KeyStates: hedgerow.KeyStates{"carts/": games}}
		expectError(t, errOf(tryAttach(ctx, node.Address, config)), hedgerow.ErrNotFound, "carts/")
	})
}

func TestAlarmThatWaitsForAnEarlierHandlerIsRefusedAndSpendsNoAttempt(t *testing.T) {
	startNode := func() string {
		urls, _ := startAttachable(t, 1, "--shards", "7", "--state-prefix", "games/")
		return urls[0]
	}
	proxy, next := newNodeProxy(t, startNode()), startNode()
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	attempts, mayReturn := make(chan int, 10), make(chan struct{})
	games := hedgerow.KeyState[Game]{
		OnMessage: func(context.Context, *Game, []byte, *hedgerow.Step) ([]byte, error) {
			attempts <- 0
			<-mayReturn
			return nil, nil
		},
		OnAlarm: func(_ context.Context, _ *Game, step *hedgerow.Step) error {
			attempts <- step.Attempt
			return nil
		},
		AlarmTimeout: 10 * time.Second,
	}
	node := attach(t, proxy.URL, hedgerow.AttachConfig{KeyStates: hedgerow.KeyStates{"games/": games}})
	go node.SendToOwner(ctx, "games/7", nil)
	receive(t, attempts)
	address := node.Address()
	proxy.route(next) // that node does not know of the running handler
	until(t, "the process has attached again", func() bool { return node.Address() != address })
	must(node.Put(ctx, "games/7", "{}"))
	must(node.Put(ctx, "__alarms/games/7", `{"at":1}`))
	until(t, "the alarm is refused", func() bool { return len(proxy.seen("FinishDeliveries")) > 0 })
	alarm, _, err := node.Get(ctx, "__alarms/games/7")
	expect(t, strings.Contains(must(alarm.Value, err), "error"), false)
	close(mayReturn)
	expect(t, receive(t, attempts), 1)
}

package hedgerow_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

// afterVersion3 returns the JSON after a step of version 3 that adds the field "n", or the step's error.
func afterVersion3(t *testing.T, stored string, migrate hedgerow.MigrateFunc) string {
	handlers := stepping(func(state *map[string]json.RawMessage) { (*state)["n"] = json.RawMessage("1") })
	handlers.Version, handlers.Migrate = 3, migrate
	key := hedgerowtest.NewOfflineKey(t, handlers, hedgerowtest.State(json.RawMessage(stored)))
	if _, err := key.Send(nil); err != nil {
		expect(t, string(key.JSON()), stored)
		return err.Error()
	}
	return string(key.JSON())
}

func TestMigrateGetsTheStoredVersionOnceAndNotItsField(t *testing.T) {
	for version, want := range map[string]string{
		"2": "[2 map[a:1]]", "2.0": "[2 map[a:1]]", "3": "[]", "3e0": "[]",
		"1": "[1 map[a:1]]", "0": "[1 map[a:1]]", "-3": "[1 map[a:1]]", "2.5": "[1 map[a:1]]", `"3"`: "[1 map[a:1]]", "null": "[1 map[a:1]]",
	} {
		for _, form := range []string{`{"__hedgerow_version":%s,"a":1}`, `{"a": 1, "__hedgerow_version": %s}`} {
			var seen []any
			stored := afterVersion3(t, fmt.Sprintf(form, version), func(state map[string]any, from int) (map[string]any, error) {
				seen = append(seen, from, state)
				return state, nil
			})
			expect(t, []any{version, seen, stored}, []any{version, want, `{"__hedgerow_version":3,"a":1,"n":1}`})
		}
	}
}

func TestMigrationRoundsNoNumber(t *testing.T) {
	const fields = `"a":9007199254740993,"b":0.12345678901234567890123,"c":0.1,"d":{"__hedgerow_version":9}`
	stored := afterVersion3(t, "{"+fields+"}", func(state map[string]any, _ int) (map[string]any, error) {
		expect(t, fmt.Sprintf("%T %T %T", state["a"], state["b"], state["c"]), "json.Number json.Number float64")
		return state, nil
	})
	expect(t, stored, `{"__hedgerow_version":3,`+fields+`,"n":1}`)
}

func TestFailedMigrationStoresNothing(t *testing.T) {
	type state = map[string]any
	returning := func(migrated state, err error) hedgerow.MigrateFunc {
		return func(state, int) (state, error) { return migrated, err }
	}
	for want, got := range map[string]string{
		"from version 1 to 3 (no way): correct Migrate": afterVersion3(t, "{}", returning(nil, errors.New("no way"))),
		"a nil map":                         afterVersion3(t, "{}", returning(nil, nil)),
		"reserved field":                    afterVersion3(t, "{}", returning(state{"__hedgerow_version": 3}, nil)),
		"NaN":                               afterVersion3(t, "{}", returning(state{"a": math.NaN()}, nil)),
		"(handler_failed)":                  afterVersion3(t, "{}", returning(nil, hedgerow.Reject("no", ""))),
		"is no JSON object: put":            afterVersion3(t, "[]", returning(state{}, nil)),
		"is no JSON object":                 afterVersion3(t, `{"__hedgerow_version":3,}`, returning(state{}, nil)),
		"has version 4, but its owner's ha": afterVersion3(t, `{"__hedgerow_version":4}`, returning(state{}, nil)),
	} {
		expect(t, []any{got, strings.Contains(got, want)}, []any{got, true})
	}
}

func TestHandlerWithoutAVersionGetsNoNewerState(t *testing.T) {
	key := hedgerowtest.NewOfflineKey(t, games, hedgerowtest.State(json.RawMessage(`{"__hedgerow_version":2,"player":"x"}`)))
	const want = `the state of "offline" has version 2, but its owner's handler has version 1: ` +
		"roll out the service of version 2, or to go back, the old code as version 3 with a migrate that undoes the change"
	expectError(t, errOf(key.Send([]byte("x"))), hedgerow.ErrHandlerFailed, want)
}

func TestEachStoredStateHasTheVersion(t *testing.T) {
	handlers := hedgerow.KeyState[struct{}]{
		Version: 2, Migrate: shows.Migrate, OnAlarm: func(context.Context, *struct{}, *hedgerow.Step) error { return nil },
		OnMessage: func(_ context.Context, _ *struct{}, _ []byte, step *hedgerow.Step) ([]byte, error) {
			step.SetAlarm(time.Second)
			return nil, nil
		},
	}
	key := hedgerowtest.NewOfflineKey(t, handlers)
	must(key.Send(nil))
	expect(t, []any{string(key.JSON()), key.RingAlarm()}, `[{"__hedgerow_version":2} <nil>]`)

	given := hedgerowtest.NewOfflineActor(t, showHandlers, hedgerowtest.State(show{5}))
	old := hedgerowtest.NewOfflineActor(t, showHandlers, hedgerowtest.State(json.RawMessage(`{"revenue":6}`)))
	expect(t, []any{string(given.JSON()), must(given.State(t.Context())), must(old.State(t.Context()))}, `[{"__hedgerow_version":2,"takings":5} {5} {6}]`)
}

func TestVersionCountsInTheSizeOfAState(t *testing.T) {
	handlers := stepping(func(game *Game) { game.Player = strings.Repeat("x", 64<<10-len(`{"player":""}`)) })
	expect(t, errOf(hedgerowtest.NewOfflineKey(t, handlers).Send(nil)), nil)
	handlers.Version, handlers.Migrate = 2, shows.Migrate
	expectError(t, errOf(hedgerowtest.NewOfflineKey(t, handlers).Send(nil)), hedgerow.ErrHandlerFailed, "is 65559 bytes")
}

func TestOwnFieldWithTheNameOfTheVersionIsAnError(t *testing.T) {
	const want = "has the field __hedgerow_version, which is reserved"
	type own struct {
		Version int `json:"__hedgerow_version,omitempty"`
	}
	expectStart(t, refusalOf(own{}), "refused: "+want)
	expectStart(t, afterStep(map[string]int{}, "", func(s *map[string]int) { (*s)["__hedgerow_version"] = 1 }), "not stored: "+want)
}

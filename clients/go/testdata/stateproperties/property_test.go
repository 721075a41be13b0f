// Package stateproperties checks that the next step sees a state as a step has left it, and that arguments and results
// arrive as they were sent, unless there is an error or a warning. compiled_test.go adds a file with generated types.
package stateproperties

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
	"hedgerow/internal/statejson"
)

const runsOfEachType = 100

// outcomes counts how the runs have ended.
var outcomes = map[string]int{}

func checkType[T any](t *testing.T, seed uint64) {
	for _, violation := range []string{findViolation[T](t, seed), findCallViolation[T](t, seed)} {
		if violation != "" {
			t.Errorf("TEST_SEED=%d: %v: %s", seed, reflect.TypeFor[T](), violation)
		}
	}
}

func expectMostWereCompared(t *testing.T) {
	if t.Log(outcomes); outcomes["same"] < outcomes["error"]+outcomes["warning"] {
		t.Error("most runs have ended without a comparison")
	}
}

// findViolation lets steps replace the state by random values. The runs differ in the initial state, in the version, and in
// whether the stored state has an unknown field, which makes each step merge.
func findViolation[T any](t *testing.T, seed uint64) string {
	for run := range uint64(runsOfEachType) {
		var logged strings.Builder
		slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
		valueSeed, seen := (seed*runsOfEachType+run)*10, ""
		handlers := hedgerow.KeyState[T]{OnMessage: func(_ context.Context, state *T, _ []byte, _ *hedgerow.Step) ([]byte, error) {
			seen, *state = describe(reflect.ValueOf(*state)), randomValue[T](valueSeed)
			return nil, nil
		}}
		var options []hedgerowtest.OfflineOption
		if initial := randomValue[T](valueSeed); run&1 != 0 {
			if _, err := statejson.New(initial); err == nil {
				handlers.Initial = initial
			}
		}
		if run&2 != 0 {
			handlers.Version, handlers.Migrate = 2, func(state map[string]any, _ int) (map[string]any, error) { return state, nil }
		}
		if run&4 != 0 {
			handlers.DroppedFields = []string{"unknown"}
			options = append(options, hedgerowtest.State(json.RawMessage(`{"unknown":1}`)))
		}
		key := hedgerowtest.NewOfflineKey(t, handlers, options...)
		for left := describe(reflect.ValueOf(handlers.Initial)); valueSeed%10 < 4; left = describe(reflect.ValueOf(randomValue[T](valueSeed))) {
			isWarned := strings.Count(logged.String(), "\n") > 0
			valueSeed, seen = valueSeed+1, "nothing"
			_, err := key.Send(nil)
			if seen == left {
				outcomes["same"]++
			} else if isWarned && seen != "nothing" {
				outcomes["warning"]++
			} else {
				return fmt.Sprintf("run %d: a step left %s, and the next saw %s (%v)", run, left, seen, err)
			}
			if err != nil {
				outcomes["error"]++
				break
			}
		}
	}
	return ""
}

// describe is equal for values that a handler cannot tell apart, with the exceptions that KeyState and encoding/json
// document: a nil slice or map is like an empty one, and a value of the type any is its JSON.
func describe(v reflect.Value) string {
	if v.Kind() == reflect.Interface {
		text, _ := json.Marshal(v.Interface()) // a value without JSON fails its step
		return string(text)
	}
	switch value := v.Interface().(type) {
	case time.Time:
		return value.Format(time.RFC3339Nano) + fmt.Sprint("@", value.Unix(), "/", value.AddDate(0, 6, 0).Unix())
	case json.RawMessage:
		return cmp.Or(string(value), "null")
	case netip.Addr, json.Number:
		text, _ := json.Marshal(value)
		return string(text)
	}
	var parts []string
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return "nil"
		}
		return "&" + describe(v.Elem())
	case reflect.Slice, reflect.Array:
		for _, element := range v.Seq2() {
			parts = append(parts, describe(element))
		}
	case reflect.Map:
		for key, element := range v.Seq2() {
			parts = append(parts, describe(key)+":"+describe(element))
		}
		slices.Sort(parts)
	case reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, describe(v.Field(i)))
		}
	default:
		return fmt.Sprintf("%#v", v.Interface())
	}
	return fmt.Sprint(parts)
}

// halved loses a bit in its encoding.
type halved struct{ N int }

func (h halved) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, `{"N":%d}`, h.N/2), nil }

func TestControlFindsATypeThatLosesData(t *testing.T) {
	if findViolation[struct{ A halved }](t, 0) == "" {
		t.Error("no violation was found")
	}
}

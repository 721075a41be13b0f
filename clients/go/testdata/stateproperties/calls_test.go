package stateproperties

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

// Length at which an error cuts a field's path.
const maxPathLength = 100

// callOutcomes counts how the calls have ended.
var callOutcomes = map[string]int{}

func expectEachOutcomeOfCalls(t *testing.T) {
	t.Log(callOutcomes)
	if callOutcomes["same"] < callOutcomes["error"]+callOutcomes["warning"] {
		t.Error("most calls have ended without a comparison")
	}
	if min(callOutcomes["foreign same"], callOutcomes["foreign error"], callOutcomes["foreign warning"]) == 0 {
		t.Error("the calls with foreign JSON lack an outcome")
	}
}

type counter struct{ Calls int }

// echo is an actor whose only method returns its argument, with its own log.
type echo[T any] struct {
	*hedgerowtest.OfflineActor[counter]
	method hedgerow.Method1[counter, T, T]
	seen   T
	logged strings.Builder
}

// echoCount gives each method a new name, since a process warns only once of a method's field.
var echoCount int

func newEcho[T any](t *testing.T) *echo[T] {
	echoCount++
	e := &echo[T]{method: hedgerow.Method1[counter, T, T](fmt.Sprint("echo", echoCount))}
	slog.SetDefault(slog.New(slog.NewTextHandler(&e.logged, nil)))
	handler := e.method.Handle(func(state *counter, _ context.Context, _ *hedgerow.Step, value T) (T, error) {
		state.Calls, e.seen = state.Calls+1, value
		return value, nil
	})
	e.OfflineActor = hedgerowtest.NewOfflineActor(t, hedgerow.ActorHandlers[counter]{
		Actor: hedgerow.Actor[counter]{Prefix: "echoes/"}, Methods: hedgerow.Methods[counter]{handler},
	})
	return e
}

// replying is an owner in another language.
type replying struct {
	hedgerow.Callee[counter]
	reply []byte
}

func (r replying) Send(context.Context, []byte) ([]byte, error) { return r.reply, nil }

// findCallViolation passes random values to a method and back. Then it does so with the JSON that a program with a
// slightly different type would send.
func findCallViolation[T any](t *testing.T, seed uint64) string {
	var passing []T
	for run := range uint64(runsOfEachType) {
		e, value := newEcho[T](t), randomValue[T](seed*runsOfEachType+run)
		result, err := e.method.Call(t.Context(), e, value)
		passed, seen, returned := describe(reflect.ValueOf(value)), describe(reflect.ValueOf(e.seen)), describe(reflect.ValueOf(result))
		switch {
		case errors.Is(err, hedgerow.ErrInvalidArgument) && e.JSON() == nil:
			callOutcomes["error"]++
		case err == nil && e.logged.Len() > 0:
			callOutcomes["warning"]++
		case err != nil || seen != passed || returned != passed:
			return fmt.Sprintf("run %d: the caller passed %s, the method got %s, and the caller %s (%v)", run, passed, seen, returned, err)
		default:
			callOutcomes["same"]++
			passing = append(passing, value)
		}
	}
	random := rand.New(rand.NewPCG(seed, 2))
	for _, value := range passing {
		if violation := findForeignViolation(t, value, random); violation != "" {
			return violation
		}
	}
	return ""
}

func findForeignViolation[T any](t *testing.T, value T, random *rand.Rand) string {
	foreign, field := mutate(jsonOf(value), "", random)
	text, _ := json.Marshal(foreign)
	for _, role := range []string{"argument", "result"} {
		e := newEcho[T](t)
		var err error
		if role == "argument" {
			_, err = e.Send(t.Context(), fmt.Appendf(nil, `{"method":%q,"args":[%s]}`, e.method, text))
		} else {
			e.seen, err = hedgerow.Method0[counter, T](e.method).Call(t.Context(), replying{e, text})
		}
		outcome, holds := "foreign same", false
		switch {
		case err != nil:
			_, path, _ := strings.Cut(err.Error(), "in the field ")
			path, _ = strconv.QuotedPrefix(path) // empty without a field
			// If a renamed field is null, the error names the field that is now missing.
			isMissing := field == "other" && strings.Contains(err.Error(), "has no value")
			outcome, holds = "foreign error", (strings.Contains(path, field) || isMissing || len(path) >= maxPathLength) && e.JSON() == nil
		case e.logged.Len() > 0:
			_, path, _ := strings.Cut(e.logged.String(), " field=")
			outcome, holds = "foreign warning", strings.Contains(path, field)
		default:
			holds = covers(jsonOf(e.seen), foreign)
		}
		if callOutcomes[outcome]++; !holds {
			return fmt.Sprintf("the %s %s, changed in %q, arrived as %v (%v, %s)", role, text, field, jsonOf(e.seen), err, &e.logged)
		}
	}
	return ""
}

func jsonOf(value any) (decoded any) {
	text, _ := json.Marshal(value) // the value has passed through JSON before
	decoder := json.NewDecoder(strings.NewReader(string(text)))
	decoder.UseNumber()
	_ = decoder.Decode(&decoded)
	return decoded
}

var (
	isFieldName = regexp.MustCompile(`^f\d$`).MatchString
	// foreignValues replace a value. No string is among them, since a type such as []byte gives one a meaning of its own.
	foreignValues = []any{
		nil, true, []any{}, json.Number("-1"), json.Number("300"), json.Number("1.5"), json.Number("16777217"),
		json.Number("9007199254740993"), json.Number("0.12345678901234567890123"), json.Number("1e-400"),
	}
)

// mutate makes one random change, and returns the name of the innermost field of a struct that has it.
func mutate(value any, field string, random *rand.Rand) (any, string) {
	switch value := value.(type) {
	case map[string]any:
		if len(value) == 0 {
			break
		}
		name, choice := slices.Sorted(maps.Keys(value))[random.IntN(len(value))], random.IntN(12)
		if isFieldName(name) {
			field = name
		}
		if newNames := []string{strings.ToUpper(name), "f_" + strings.TrimPrefix(name, "f"), "other"}; choice < len(newNames) && isFieldName(name) {
			value[newNames[choice]] = value[name]
			delete(value, name)
			return value, newNames[choice]
		}
		value[name], field = mutate(value[name], field, random)
		return value, field
	case []any:
		if len(value) == 0 {
			break
		}
		switch i := random.IntN(len(value)); random.IntN(5) {
		case 0:
			return value[1:], field
		case 1:
			return append(value, value[i]), field
		default:
			value[i], field = mutate(value[i], field, random)
			return value, field
		}
	}
	return foreignValues[random.IntN(len(foreignValues))], field
}

// covers reports whether the JSON of a received value has all that was sent. A tag may omit an empty member.
func covers(received, sent any) bool {
	if received == nil && isEmpty(sent) {
		return true
	}
	switch sent := sent.(type) {
	case map[string]any:
		object, _ := received.(map[string]any)
		for name, member := range sent {
			got, found := object[name]
			if !found {
				got = object[strings.ToLower(name)]
			}
			if !covers(got, member) {
				return false
			}
		}
		return true
	case []any:
		list, _ := received.([]any)
		return slices.EqualFunc(list, sent, covers)
	case json.Number:
		a, _ := new(big.Rat).SetString(string(sent))
		b, isNumber := new(big.Rat).SetString(fmt.Sprint(received))
		return isNumber && a.Cmp(b) == 0
	}
	return received == sent
}

// isEmpty reports whether this may be the JSON of a zero value, also under the option "string".
func isEmpty(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return isEmpty(slices.Collect(maps.Values(value)))
	case []any:
		return !slices.ContainsFunc(value, func(element any) bool { return !isEmpty(element) })
	}
	return slices.Contains([]string{"<nil>", "0", "false", "", `""`, "0001-01-01T00:00:00Z"}, fmt.Sprint(value))
}

// deaf ignores the members that it does not know.
type deaf struct {
	F0 int `json:"f0"`
}

func (d *deaf) UnmarshalJSON(text []byte) error {
	type plain deaf
	return json.Unmarshal(text, (*plain)(d))
}

func TestControlFindsACallThatLosesData(t *testing.T) {
	if violation := findCallViolation[struct{ A halved }](t, 0); !strings.Contains(violation, "the method got") {
		t.Errorf("a halved number was not found: %s", violation)
	}
	if violation := findCallViolation[struct{ A deaf }](t, 0); !strings.Contains(violation, "arrived as") {
		t.Errorf("a dropped member was not found: %s", violation)
	}
}

// Errors and warnings for a state that the next step will not see as this step has left it.

package hedgerow_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"
	"time"
	_ "time/tzdata"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

var berlin = must(time.LoadLocation("Europe/Berlin"))

// recordDefaultLog has the lines of offline keys. The test must not be parallel.
func recordDefaultLog(t *testing.T) *logRecorder {
	logged, before := &logRecorder{}, slog.Default()
	slog.SetDefault(logged.config().Logger)
	t.Cleanup(func() { slog.SetDefault(before) })
	return logged
}

// stepping returns handlers whose messages apply a change.
func stepping[T any](change func(*T)) hedgerow.KeyState[T] {
	return hedgerow.KeyState[T]{OnMessage: func(_ context.Context, state *T, _ []byte, _ *hedgerow.Step) ([]byte, error) {
		change(state)
		return nil, nil
	}}
}

// logOfTwoSteps returns the log of two steps of one key. An empty stored text is no state.
func logOfTwoSteps[T any](t *testing.T, handlers hedgerow.KeyState[T], stored string) *logRecorder {
	logged := recordDefaultLog(t)
	var options []hedgerowtest.OfflineOption
	if stored != "" {
		options = append(options, hedgerowtest.State(json.RawMessage(stored)))
	}
	key := hedgerowtest.NewOfflineKey(t, handlers, options...)
	must(key.Send(nil))
	must(key.Send(nil))
	return logged
}

func TestTimeThatWouldLoseItsZoneFailsTheStep(t *testing.T) {
	type Embedded struct{ time.Time }
	type state struct {
		At       time.Time
		ByName   map[string][]*time.Time
		ByTime   map[time.Time]int
		Embedded Embedded
	}
	summer := time.Date(2027, 7, 1, 9, 0, 0, 0, berlin)
	for _, each := range []struct {
		field, stored string
		change        func(*state)
	}{
		{"At", "", func(s *state) { s.At = summer }},
		// The JSON does not change, or has no offset.
		{"At", `{"At":"2027-07-01T09:00:00+02:00"}`, func(s *state) { s.At = summer }},
		{"At", "", func(s *state) { s.At = time.Date(2027, 1, 1, 0, 0, 0, 0, must(time.LoadLocation("Europe/London"))) }},
		// The JSON drops the seconds of the offset, and so has another instant.
		{"At", "", func(s *state) { s.At = summer.In(time.FixedZone("", 3601)) }},
		{"ByName.*.*", "", func(s *state) { s.ByName = map[string][]*time.Time{"secret": {nil, &summer}} }},
		{"ByTime.*", "", func(s *state) { s.ByTime = map[time.Time]int{summer: 1} }},
		{"Embedded", "", func(s *state) { s.Embedded.Time = summer }},
	} {
		expectPart(t, storedAfter(t, stepping(each.change), cmp.Or(each.stored, "{}")), `would lose its zone in the field "`+each.field+`"`)
	}
	expectStart(t, afterStep(state{At: summer}, "", nil), "refused: has a time that would lose its zone")

	for _, kept := range []time.Time{summer.UTC(), time.Now(), summer.In(time.FixedZone("CEST", 7200)), {}} {
		expect(t, logOfTwoSteps(t, stepping(func(s *state) { s.At = kept }), "").count("\n"), 0)
	}
}

func TestLostPointerOrEntryFailsTheStep(t *testing.T) {
	type state struct {
		Seats  *[]int
		ByTime map[time.Time]int
	}
	expectPart(t, storedAfter(t, stepping(func(s *state) { s.Seats = new([]int) }), "{}"), "a pointer to nil")
	collide := func(s *state) { s.ByTime = map[time.Time]int{noon: 1, noon.In(time.FixedZone("", 0)): 2} }
	expectPart(t, storedAfter(t, stepping(collide), "{}"), "two keys of the same JSON")
	logged := logOfTwoSteps(t, stepping(func(s *state) { s.Seats, s.ByTime = &[]int{}, map[time.Time]int{noon: 1, {}: 2} }), "")
	expect(t, logged.count("\n"), 0)
}

func TestOmittedPointerToAZeroTimeFailsTheStep(t *testing.T) {
	type state struct {
		Closed *time.Time `json:",omitzero"`
		Count  int
	}
	for at, want := range map[time.Time]string{{}: `would make nil, in the field "Closed"`, noon: `"Count":1}`} {
		expectPart(t, storedAfter(t, stepping(func(s *state) { s.Closed, s.Count = &at, s.Count+1 }), "{}"), want)
	}
}

func TestUnknownFieldGetsOneWarningInEachVersion(t *testing.T) {
	type state struct {
		Takings int
		Holds   map[string]struct{ Seat int }
		Loose   map[string]any
		Own     renamed
	}
	const fields = `"Takings":0,"revenue":500,"Holds":{"secret":{"Seat":1,"by":"secret"},"b":{"Seat":2,"by":1}},"Loose":{"a":{"b":1}},"Own":{"old":1}}`
	handlers := stepping(func(*state) {})
	logged := logOfTwoSteps(t, handlers, `{"__hedgerow_version":1,`+fields)
	expect(t, []int{logged.count("\n"), logged.count("DroppedFields"), logged.count("field=revenue"), logged.count("field=Holds.*.by")}, "[2 2 1 1]")
	expect(t, logged.count("secret"), 0)

	handlers.Version, handlers.Migrate = 2, shows.Migrate
	expect(t, logOfTwoSteps(t, handlers, `{"__hedgerow_version":2,`+fields).count("DroppedFields"), 2)
}

func TestStoredValueThatTheTypeMisreadsFailsTheStepUnlessItOnlyLacksPrecision(t *testing.T) {
	type state struct {
		Count  int
		Pair   [2]int
		Weight float32
		Names  []string
		ByID   map[int]int
	}
	for stored, field := range map[string]string{`{"Count":null}`: "Count", `{"Pair":[1]}`: "Pair", `{"ByID":{"7":1,"07":2}}`: "ByID"} {
		expectPart(t, storedAfter(t, stepping(func(*state) {}), stored), `in the field "`+field+`": correct the type`)
	}
	for stored, field := range map[string]string{`{"Weight":16777217.5}`: "Weight", `{"Names":["\ud83d"]}`: "Names.*"} {
		logged := logOfTwoSteps(t, stepping(func(*state) {}), stored)
		expect(t, []int{logged.count("\n"), logged.count("reads as another"), logged.count("field=" + field)}, "[1 1 1]")
	}
	expect(t, logOfTwoSteps(t, stepping(func(*state) {}), `{"Weight":0.1,"Names":null}`).count("\n"), 0)
}

func TestAbsentNestedFieldGetsItsInitialValue(t *testing.T) {
	type price struct{ Cents int }
	type limits struct {
		PerDay, Used int
		Burst        int `json:",omitempty"`
		ByUser       map[string]int
		Price        *price
	}
	type state struct{ Limits limits }
	initial := limits{PerDay: 100, Burst: 5, ByUser: map[string]int{"ann": 1}, Price: &price{Cents: 900}}
	using := stepping(func(s *state) { s.Limits.Used += s.Limits.PerDay + s.Limits.Burst + s.Limits.Price.Cents })
	using.Initial.Limits = initial
	const old = `{"Limits":{"Used":1,"ByUser":{},"Price":{}}}`
	var after state
	expect(t, json.Unmarshal([]byte(storedAfter(t, using, old)), &after), nil)
	// An omitted zero and a deleted entry of a map must not turn into their initial values.
	expect(t, []int{after.Limits.Used, len(after.Limits.ByUser)}, "[1001 0]")
	expect(t, logOfTwoSteps(t, using, old).count("\n"), 0)

	clearing := stepping(func(s *state) { s.Limits.PerDay = 0 })
	clearing.Initial.Limits = initial
	expectPart(t, storedAfter(t, clearing, old), `"PerDay":0`)
}

func TestAbsentFieldOfAMapEntryGetsItsValueFromTheInitialEntry(t *testing.T) {
	type plan struct{ Seats, Cents int }
	type state struct {
		Plans    map[string]plan
		ByRegion map[int]map[string]*plan
		Seen     string
	}
	using := stepping(func(s *state) { s.Seen = fmt.Sprint(s.Plans, *s.ByRegion[1]["pro"]) })
	using.Initial.Plans = map[string]plan{"pro": {Seats: 5, Cents: 900}, "deleted": {Cents: 1}}
	using.Initial.ByRegion = map[int]map[string]*plan{1: {"pro": {Cents: 700}}}
	const old = `{"Plans":{"pro":{"Seats":2},"own":{"Seats":3}},"ByRegion":{"1":{"pro":{"Seats":4}}}}`
	expectPart(t, storedAfter(t, using, old), `"Seen":"map[own:{3 0} pro:{2 900}] {4 700}"`)
}

func TestWarningsOfOnePrefixAreBounded(t *testing.T) {
	fields := map[string]int{}
	for i := range 300 {
		fields[fmt.Sprint("f", i)] = i
	}
	expect(t, logOfTwoSteps(t, stepping(func(*struct{}) {}), string(must(json.Marshal(fields)))).count("\n"), 100)
}

func TestMovedObjectKeepsItsUnknownFieldOrFailsTheStep(t *testing.T) {
	type hold struct{ Seat int }
	type state struct {
		Held, Sold   map[string]hold
		Queue, Done  []hold
		Leader, Last *hold
	}
	const stored = `{"Held":{"a":{"Seat":1,"x":1}},"Sold":{},"Queue":[{"Seat":2,"x":1}],"Done":null,"Leader":{"Seat":3,"x":1},"Last":{"Seat":4}}`
	for _, each := range []struct {
		want   string
		change func(*state)
	}{
		{`"Held":{"b":{"Seat":1,"x":1}}`, func(s *state) { s.Held = map[string]hold{"b": {1}} }},
		{`"Done":[{"Seat":2,"x":1}]`, func(s *state) { s.Queue, s.Done = []hold{}, []hold{{2}} }},
		{`"Sold":{"a":{"Seat":2,"x":1}}`, func(s *state) { s.Queue, s.Sold["a"] = nil, hold{2} }},
		// The step may have moved the leader, or have changed the seat of the last.
		{`in the field "Leader.x"`, func(s *state) { s.Leader, s.Last = nil, &hold{3} }},
		// A removal is no loss, also beside a new object that has nothing in common with the removed one.
		{`"Held":{},"Sold":{"a":{"Seat":9}}`, func(s *state) { s.Sold["a"] = hold{9}; delete(s.Held, "a") }},
		{`"Leader":null,"Last":{"Seat":5}`, func(s *state) { s.Held, s.Queue, s.Leader, s.Last.Seat = nil, []hold{}, nil, 5 }},
	} {
		expectPart(t, storedAfter(t, stepping(each.change), stored), each.want)
	}
}

// The conversion of a key's state, as far as it is Go's own. test/client-rules has the rules of all clients.

package hedgerow_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hedgerow/internal/statejson"
)

// afterStep returns the JSON that a step stores, "unchanged", or its error. An empty stored
// text is the initial state.
func afterStep[T any](initial T, stored string, step func(*T)) string {
	codec, err := statejson.New(initial)
	if err != nil {
		return "refused: " + err.Error()
	}
	if stored == "" {
		stored = codec.Initial()
	}
	loaded, err := codec.Load(stored)
	if err != nil {
		return "not loaded: " + err.Error()
	}
	step(loaded.State)
	switch change, err := loaded.Change(); {
	case err != nil:
		return "not stored: " + err.Error()
	case change == "":
		return "unchanged"
	default:
		return change
	}
}

func expectStart(t *testing.T, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, want) || strings.Contains(got, "secret") {
		t.Fatalf("got %s, want a text that begins with %s, and has no stored value", got, want)
	}
}

func refusalOf[T any](initial T) string { return afterStep(initial, "", func(*T) {}) }

func TestZeroedOptionalFieldDoesNotComeBack(t *testing.T) {
	type Extra struct{ Level int }
	type state struct {
		Lives  int            `json:"lives,omitempty"`
		ID     int64          `json:"id,omitempty,string"`
		Since  time.Time      `json:"since,omitzero"`
		Owner  *string        `json:"owner,omitempty"`
		Scores map[string]int `json:"scores,omitempty"`
		Note   string         `json:"note,omitempty"`
		*Extra
	}
	owner := "x"
	initial := state{3, 7, time.Unix(0, 0).UTC(), &owner, map[string]int{"a": 1}, "", &Extra{2}}
	const zeroed = `{"lives":0,"id":"0","since":"0001-01-01T00:00:00Z","owner":null,"scores":null,"Level":null`
	expect(t, afterStep(initial, "", func(s *state) { *s = state{} }), zeroed+"}")
	expect(t, afterStep(initial, `{"note":"n","later":1}`, func(s *state) { *s = state{} }), zeroed+`,"later":1}`)
	expect(t, afterStep(initial, zeroed+"}", func(s *state) {
		expect(t, []any{s.Lives, s.ID, s.Since.IsZero(), s.Owner, len(s.Scores), s.Level}, "[0 0 true <nil> 0 0]")
	}), "unchanged")
}

func TestEmptyMapOfTheInitialStateCanBeWrittenDespiteOmitempty(t *testing.T) {
	type state struct {
		Scores map[string]int `json:"scores,omitempty"`
	}
	for _, stored := range []string{"", "{}"} {
		expect(t, afterStep(state{map[string]int{}}, stored, func(s *state) { s.Scores["a"]++ }), `{"scores":{"a":1}}`)
	}
	expect(t, afterStep(state{map[string]int{}}, `{"scores":{"a":1}}`, func(s *state) { clear(s.Scores) }), `{"scores":{}}`)
}

func TestUnknownFieldsAreKeptInMapsPointersAndZeroedStructs(t *testing.T) {
	type part struct {
		N int `json:"n,omitempty"`
	}
	type state struct {
		ByName  map[string]part `json:"byName"`
		Pointer *part           `json:"pointer"`
		Part    part            `json:"part,omitzero"`
	}
	const stored = `{"byName":{"a":{"n":1,"x":1},"b":{"x":2}},"pointer":{"n":1,"x":3},"part":{"n":1,"x":4}}`
	expect(t, afterStep(state{}, stored, func(s *state) { s.ByName["a"], s.ByName["b"], s.Pointer.N, s.Part.N = part{}, part{5}, 6, 0 }),
		`{"byName":{"a":{"x":1},"b":{"n":5,"x":2}},"pointer":{"n":6,"x":3},"part":{"x":4}}`)
	expect(t, afterStep(state{}, stored, func(s *state) { delete(s.ByName, "a"); s.Pointer = nil }),
		`{"byName":{"b":{"x":2}},"pointer":null,"part":{"n":1,"x":4}}`)
	expect(t, afterStep(state{}, `{"part":{"x":4}}`, func(s *state) { s.Part.N = 1 }), `{"byName":null,"pointer":null,"part":{"n":1,"x":4}}`)
}

func TestElementOfAListKeepsUnknownFieldsOrFailsTheStep(t *testing.T) {
	type element struct{ N int }
	type state struct{ Lists map[string][]element }
	of := func(elements string) string { return `{"Lists":{"secret":[` + elements + `]}}` }
	const one, two, again = `{"N":1,"x":"a"}`, `{"N":2,"x":"b"}`, `{"N":1,"x":"c"}`
	const loss = `not stored: has no place for the stored value in the field "Lists.*.*.x"`
	for _, each := range []struct {
		list []element
		want string
	}{
		{[]element{{0}, {1}, {2}, {1}, {3}}, of(`{"N":0},` + one + "," + two + "," + again + `,{"N":3}`)},
		{[]element{{2}, {1}, {1}}, of(two + "," + one + "," + again)},
		{[]element{{1}, {1}}, of(one + "," + again)},
		{[]element{}, of("")},
		{[]element{{5}, {2}, {1}}, loss},
		{[]element{{1}, {2}, {1}, {1}}, of(one + "," + two + "," + again + `,{"N":1}`)},
		// Either of two equal elements may have stayed, and any of three may be new.
		{[]element{{1}}, loss},
		{[]element{{1}, {1}, {2}, {1}}, loss},
	} {
		got, _, _ := strings.Cut(afterStep(state{}, of(one+","+two+","+again), func(s *state) { s.Lists["secret"] = each.list }), ": give")
		expect(t, got, each.want)
	}
	const middle = `{"N":1,"x":"b"}`
	changeEnds := func(s *state) { s.Lists["secret"][0].N, s.Lists["secret"][2].N = 5, 5 }
	expectStart(t, afterStep(state{}, of(one+","+middle+","+again), changeEnds), loss)
}

func TestNameInAnotherCaseIsNeitherReadNorLost(t *testing.T) {
	type part struct {
		N int `json:"n,omitempty"`
	}
	type state struct {
		Count int
		Parts []part
		Part  part
	}
	const stored = `{"Count":1,"count":"many","Parts":[{"N":5}],"Part":{"n":2,"N":3}}`
	expect(t, afterStep(state{}, stored, func(s *state) {
		expect(t, *s, state{1, []part{{0}}, part{2}})
		s.Count, s.Part.N = 2, 0
	}), `{"Count":2,"Parts":[{"N":5}],"Part":{"N":3},"count":"many"}`)
}

func TestStoredTextOfAnyFormIsUnderstood(t *testing.T) {
	type state struct{ A, B int }
	const stored = ` { "A" : 1, "\u0041": 2, "x\"]}" : [ "\\", {"y": [ ] }, -1.0e3, true ], "": {} } `
	expect(t, afterStep(state{}, stored, func(s *state) { s.B = s.A }), `{"\u0041":2,"B":2,"x\"]}":["\\",{"y":[]},-1.0e3,true],"":{}}`)
	type page struct{ HTML string }
	expect(t, afterStep(page{}, "", func(p *page) { p.HTML = "<é\ufffd>" }), "{\"HTML\":\"<é\ufffd>\"}")
}

func TestFieldsAreThoseOfEncodingJSON(t *testing.T) {
	type deep struct{ Hidden, Promoted int }
	type left struct {
		deep
		Both   int
		Tagged int `json:"Won"`
	}
	type right struct{ Both, Won int }
	type Named struct{ N int }
	type state struct {
		left
		right
		Named   `json:"named"`
		Hidden  int
		Ignored func() `json:"-"`
		//lint:ignore SA5008 the tag names the field "-"
		Dash int `json:"-,"`
		//lint:ignore SA5008 each release of Go has its own name for this field
		Invalid int `json:"a\\b"`
	}
	want := state{left: left{deep: deep{Promoted: 1}, Tagged: 2}, Named: Named{3}, Hidden: 4, Dash: 5, Invalid: 6}
	stored := strings.TrimSuffix(string(must(json.Marshal(want))), "}") + `,"Both":7,"Ignored":8}`
	expect(t, afterStep(state{}, stored, func(s *state) { expect(t, *s, want); s.Promoted = 9 }), strings.Replace(stored, "1", "9", 1))
	expectStart(t, afterStep(state{}, "", func(s *state) { s.right.Both = 1 }), `not stored: has a value that JSON would drop in the field "Both"`)
}

func TestLargeIntegersStayExactOrFailTheStep(t *testing.T) {
	type element struct {
		N     int
		ID    int64
		Loose any
	}
	type state struct {
		List  []element
		Loose map[string]any
		Float float64
	}
	const stored = `{"List":[{"N":0,"ID":9007199254740993,"Loose":[-9007199254740993,2]}],"Loose":{"a":1},"Float":100000000000000000000}`
	expect(t, afterStep(state{}, stored, func(s *state) {
		loose := s.List[0].Loose.([]any)
		expect(t, fmt.Sprintf("%T %T %T", loose[0], loose[1], s.Loose["a"]), "json.Number float64 float64")
		s.List[0].N++
	}), strings.Replace(stored, `"N":0`, `"N":1`, 1))
	expectStart(t, afterStep(state{}, `{"Float":9007199254740993}`, func(*state) {}), `not loaded: has an integer that a float would round in the field "Float"`)
}

func TestStateThatIsAMapGetsNoDeletedEntryBack(t *testing.T) {
	type state = map[string]any
	expect(t, afterStep(state{"a": 1}, "", func(s *state) { (*s)["a"] = (*s)["a"].(float64) + 1 }), `{"a":2}`)
	expect(t, afterStep(state{"a": 1}, `{"b": 1.0}`, func(s *state) { (*s)["c"] = []string{"d"} }), `{"b":1.0,"c":["d"]}`)
	expect(t, afterStep(state(nil), "", func(s *state) { (*s)["a"] = nil }), `{"a":null}`)
	expect(t, afterStep(state{"a": 1}, "", func(s *state) { *s = nil }), `{}`)
}

func TestStoredValueThatDoesNotFitFailsWithoutBeingQuoted(t *testing.T) {
	type state struct {
		Board  [2]int
		Part   struct{ Small int8 }
		Time   time.Time
		Quoted int `json:",string"`
	}
	for stored, want := range map[string]string{
		`{"Board":[1,2,3]}`:           `has more than 2 elements in the field "Board"`,
		`{"Part":{"Small":300}}`:      `has a JSON number in the field "Part.Small", which does not fit the type int8: put a valid state`,
		`{"Part":{"Small":"secret"}}`: `has a JSON string in the field "Part.Small"`,
		`{"Time":"secret"}`:           "has a time that is not",
		`{"Quoted":"secret"}`:         "has a ",
	} {
		expectStart(t, afterStep(state{}, stored, func(*state) {}), "not loaded: "+want)
	}
	expectStart(t, afterStep(state{}, `{"Board":[1]}`, func(s *state) { s.Board[1] = 2 }), `{"Board":[1,2],`)
}

// oneWay has an encoding that it cannot decode.
type oneWay int

func (o oneWay) MarshalText() ([]byte, error) { return []byte("text"), nil }

func TestStateThatWouldNotComeBackFailsAndNamesItsField(t *testing.T) {
	type link struct{ Next *link }
	type plain struct {
		Names  map[string][]string
		Ratios []float32
		Link   *link
	}
	for want, step := range map[string]func(*plain){
		`has +Inf in the field "Ratios.1"`:                                     func(s *plain) { s.Ratios = []float32{0, float32(math.Inf(1))} },
		`has a string that is not UTF-8 in the field "Names.a.0":`:             func(s *plain) { s.Names = map[string][]string{"a": {"secret\xff"}} },
		`has a string that is not UTF-8 in the field "Names":`:                 func(s *plain) { s.Names = map[string][]string{"secret\xff": nil} },
		`has a cycle, or more than the limit of 100 levels, in the field "Lin`: func(s *plain) { s.Link = &link{}; s.Link.Next = s.Link },
	} {
		expectStart(t, afterStep(plain{}, "", step), "not stored: "+want)
	}
	type state struct {
		Loose  any
		Raw    json.RawMessage
		OneWay []oneWay
		moves  int
	}
	for want, step := range map[string]func(*state){
		`has a value that JSON would drop in the field "moves"`: func(s *state) { s.moves++ },
		"has a []uint8 as any":                   func(s *state) { s.Loose = []byte("secret") },
		"has a time.Time as any":                 func(s *state) { s.Loose = []any{time.Now()} },
		"has the type func()":                    func(s *state) { s.Loose = func() {} },
		"has JSON that is not UTF-8":             func(s *state) { s.Raw = json.RawMessage("\"\xff\"") },
		`has a JSON string in the field "OneWay`: func(s *state) { s.OneWay = []oneWay{1} },
	} {
		expectStart(t, afterStep(state{}, "", step), "not stored: "+want)
	}
}

func TestStateTooDeepToLoadIsNotStored(t *testing.T) {
	type nest []nest
	type state struct{ Nest nest }
	nested := func(levels int) (n nest) {
		for range levels {
			n = nest{n}
		}
		return n
	}
	deepen := func(s *state) { s.Nest = nested(200) }
	expectStart(t, afterStep(state{}, "", deepen), "not stored: is nested too deeply")
	exceedEncoder := func(s *state) { s.Nest = nested(10_000) }
	expectStart(t, afterStep(state{}, "", exceedEncoder), "not stored: has a cycle, or more than the limit of 100 levels")
	widen := func(s *state) { s.Nest = slices.Repeat(nest{nested(90)}, 6) }
	expectStart(t, afterStep(state{}, "", widen), `{"Nest":[[[`)
}

// byPointer converts itself, but only where encoding/json can take its address.
type byPointer struct{ count int }

func (b *byPointer) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]int{"count": b.count})
}

func (b *byPointer) UnmarshalJSON(text []byte) error {
	var fields struct{ Count int }
	err := json.Unmarshal(text, &fields)
	b.count = fields.Count
	return err
}

// onlyDecodes leaves its encoding to encoding/json.
type onlyDecodes struct{ Public, private int }

func (o *onlyDecodes) UnmarshalJSON(text []byte) error {
	type plain onlyDecodes
	return json.Unmarshal(text, (*plain)(o))
}

// stamped has the conversion of its time, which omits Cell.
type stamped struct {
	time.Time
	Cell int
}

// labeled replaces the conversion of its time.
type labeled struct {
	time.Time
	Label string
}

func (l labeled) MarshalJSON() ([]byte, error) { return json.Marshal(l.Label) }

func (l *labeled) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &l.Label) }

// afterSetting is afterStep for a state with this value in its only field.
func afterSetting[T any](value T) string {
	type state struct{ A *T }
	return afterStep(state{}, "", func(s *state) { s.A = &value })
}

func TestValueThatAConversionWouldSkipFailsTheStep(t *testing.T) {
	const dropped = "not stored: has a value that JSON would drop in the field "
	expectStart(t, afterSetting([]stamped{{Cell: 4}}), dropped+`"A.0.Cell": give the embedded Time a name`)
	expectStart(t, afterSetting(onlyDecodes{private: 1}), dropped+`"A.private"`)
	expectStart(t, afterSetting(map[string]byPointer{"a": {1}}), `not stored: has a hedgerow_test.byPointer, whose encoding needs a pointer, in the field "A.a"`)

	expect(t, afterSetting(stamped{}), `{"A":"0001-01-01T00:00:00Z"}`)
	expect(t, afterSetting(labeled{Label: "a"}), `{"A":"a"}`)
	expect(t, afterSetting(onlyDecodes{Public: 1}), `{"A":{"Public":1}}`)
	expect(t, afterSetting([]byPointer{{1}}), `{"A":[{"count":1}]}`)
	expect(t, afterSetting(map[string]*byPointer{"a": {1}}), `{"A":{"a":{"count":1}}}`)
}

func TestTypesOfTheStandardLibraryAreStored(t *testing.T) {
	type state struct {
		Bytes []byte
		Big   *big.Int
		Seen  map[netip.Addr]time.Duration
		cache []int `json:"-"`
		mu    sync.Mutex
	}
	const stored = `{"Bytes":"/w==","Big":1267650600228229401496703205376,"Seen":{"::1":5}}`
	expect(t, afterStep(state{}, "", func(s *state) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.Bytes, s.Big, s.cache = []byte{255}, new(big.Int).Lsh(big.NewInt(1), 100), []int{1}
		s.Seen = map[netip.Addr]time.Duration{netip.IPv6Loopback(): 5}
	}), stored)
	expect(t, afterStep(state{}, stored, func(s *state) { expect(t, s.Big.BitLen(), 101) }), "unchanged")
}

// renamed has its own conversion, which also reads the old name of its field.
type renamed struct{ count int }

func (r renamed) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Count int `json:"count,omitempty"`
	}{r.count})
}

func (r *renamed) UnmarshalJSON(text []byte) error {
	var fields struct{ Count, Old int }
	err := json.Unmarshal(text, &fields)
	if r.count = fields.Count; fields.Old != 0 {
		r.count = fields.Old
	}
	if r.count < 0 {
		return errors.New("the count is negative")
	}
	return err
}

func TestTypeWithItsOwnConversionKeepsOnlyFieldsThatItDoesNotRead(t *testing.T) {
	add := func(r *renamed) { r.count++ }
	expect(t, afterStep(renamed{3}, `{"later":1}`, add), `{"count":4,"later":1}`)
	expect(t, afterStep(renamed{3}, `{"old":7,"later":1}`, add), `{"count":8,"later":1}`)
	expect(t, afterStep(renamed{3}, "", func(r *renamed) { r.count = 0 }), `{"count":null}`)
	expect(t, afterStep(renamed{3}, `{"count":null}`, add), `{"count":1}`)
	expectStart(t, afterStep(renamed{}, "", func(r *renamed) { r.count-- }), "not stored: does not fit its type (the count is negative)")
}

func TestTypeThatJSONCannotStoreIsRefused(t *testing.T) {
	for want, got := range map[string]string{
		"has the type int: use a struct or a map":                        refusalOf(0),
		"has the type []int":                                             refusalOf([]int{}),
		"has the type *struct {}":                                        refusalOf(&struct{}{}),
		"has the type interface {}":                                      refusalOf[any](struct{}{}),
		"is no JSON object":                                              refusalOf(struct{ time.Time }{}),
		"has only unexported fields":                                     refusalOf(struct{ count int }{}),
		`has a value that JSON would drop in the field "b"`:              refusalOf(struct{ A, b int }{b: 1}),
		`has NaN in the field "A"`:                                       refusalOf(struct{ A float64 }{math.NaN()}),
		`has the type error, which JSON cannot restore, in the field "A`: refusalOf(struct{ A []struct{ B error } }{}),
		"has the type chan int":                                          refusalOf(struct{ A map[string]chan int }{}),
		"has the type map[bool]int, which JSON cannot restore: change":   refusalOf(map[bool]int{}),
		`has a JSON string in the field "A"`:                             refusalOf(struct{ A oneWay }{}),
	} {
		expectStart(t, got, "refused: "+want)
	}
	expect(t, refusalOf(struct{}{}), "unchanged")
}

// tree has each kind of container at each depth.
type tree struct {
	N       int             `json:"n,omitempty"`
	Pointer *tree           `json:"pointer,omitempty"`
	List    []tree          `json:"list,omitempty"`
	ByName  map[string]tree `json:"byName,omitempty"`
}

// change makes one random change, but none inside an element of a list.
func (n *tree) change(random *rand.Rand, mayRemove bool) {
	switch name := fmt.Sprint(random.IntN(3)); random.IntN(7) {
	case 0:
		n.N = random.IntN(2)
	case 1:
		n.Pointer = cmp.Or(n.Pointer, &tree{})
		n.Pointer.change(random, mayRemove)
	case 2:
		n.List = slices.Insert(n.List, random.IntN(len(n.List)+1), tree{N: random.IntN(3)})
	case 3:
		slices.Reverse(n.List)
	case 4, 5:
		entry := n.ByName[name]
		entry.change(random, mayRemove)
		if n.ByName == nil {
			n.ByName = map[string]tree{}
		}
		n.ByName[name] = entry
	case 6:
		if mayRemove {
			delete(n.ByName, name)
			n.Pointer, n.List = nil, n.List[min(1, len(n.List)):]
		}
	}
}

func TestRandomChangesAreStoredExactlyAndKeepUnknownFields(t *testing.T) {
	codec, refused := must(statejson.New(tree{})), 0
	for seed := range uint64(500) {
		random, mayRemove, first := rand.New(rand.NewPCG(seed, 0)), seed%2 == 0, tree{}
		for range 30 {
			first.change(random, false)
		}
		// Each struct gets an unknown field, and no map does.
		stored := strings.NewReplacer(`"byName":{`, `"byName":{`, "{}", `{"x":1}`, "{", `{"x":1,`).Replace(string(must(json.Marshal(first))))
		loaded := must(codec.Load(stored))
		for range 5 {
			loaded.State.change(random, mayRemove)
		}
		change, err := loaded.Change()
		if err != nil && mayRemove && strings.Contains(err.Error(), "no place for the stored value") {
			refused++
			continue
		}
		change = cmp.Or(must(change, err), stored)
		var got tree
		expect(t, json.Unmarshal([]byte(change), &got), nil)
		expect(t, string(must(json.Marshal(got))), string(must(json.Marshal(loaded.State))))
		if !mayRemove {
			expect(t, strings.Count(change, `"x"`), strings.Count(stored, `"x"`))
		}
	}
	expect(t, refused < 125, true) // of 250 that remove and add at random
}

type benchmarkMove struct {
	Cell   int    `json:"cell"`
	Player string `json:"player"`
}

type benchmarkGame struct {
	Turn  int             `json:"turn"`
	Moves []benchmarkMove `json:"moves"`
}

// conversions has one step's conversion of a state with 50 moves, and the least that encoding/json needs for it.
func conversions() map[string]func() {
	codec := must(statejson.New(benchmarkGame{}))
	stored := must(json.Marshal(benchmarkGame{1, slices.Repeat([]benchmarkMove{{4, "x"}}, 50)}))
	step := func(text string) func() {
		return func() {
			loaded := must(codec.Load(text))
			loaded.State.Turn++
			must(loaded.Change())
		}
	}
	return map[string]func(){
		"known":   step(string(stored)),
		"unknown": step(`{"later":1,` + string(stored[1:])),
		"bare": func() {
			var game benchmarkGame
			must(0, json.Unmarshal(stored, &game))
			must(json.Marshal(&game))
			must(json.Marshal(&game))
		},
	}
}

func TestStateWithoutUnknownFieldsBuildsNoTree(t *testing.T) {
	// A tree has 3 nodes for each move. The margin covers the race detector, which empties the encoder's pool at random.
	allocations := func(name string) float64 { return testing.AllocsPerRun(100, conversions()[name]) }
	limit := allocations("bare") + 100
	expect(t, []bool{allocations("known") < limit, allocations("unknown") < limit}, "[true false]")
}

func BenchmarkStateConversion(b *testing.B) {
	for name, convert := range conversions() {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				convert()
			}
		})
	}
}

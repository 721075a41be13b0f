// Arguments and results from callers and owners that declare other types.

package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
)

var nameCount atomic.Int64

// newName returns a name that this process has not yet warned of.
func newName() string { return fmt.Sprint("name", nameCount.Add(1)) }

// replying is an owner whose reply is always this JSON.
type replying struct {
	hedgerow.ActorHandle[tally]
	reply string
}

func (r replying) Send(context.Context, []byte) ([]byte, error) { return []byte(r.reply), nil }

// warnedFields returns the log's fields, in order.
func warnedFields(logged *logRecorder) (fields []string) {
	for line := range strings.Lines(logged.text.String()) {
		_, field, _ := strings.Cut(strings.TrimSpace(line), " field=")
		fields = append(fields, field)
	}
	return fields
}

// resultOf returns what two calls make of a reply, and the fields of their warnings.
func resultOf[R any](t *testing.T, reply string) string {
	logged, method := recordDefaultLog(t), hedgerow.Method0[tally, R](newName())
	result, err := method.Call(t.Context(), replying{reply: reply})
	if err != nil {
		expectError(t, err, hedgerow.ErrOutcomeUnknown, "was stored")
		return strings.SplitN(err.Error(), `"`+string(method)+`" `, 2)[1]
	}
	must(method.Call(t.Context(), replying{reply: reply}))
	return fmt.Sprint(result, " ", warnedFields(logged))
}

// argumentOf returns the reply to two echoes of an argument, and the fields of their warnings.
func argumentOf[A any](t *testing.T, argument string) string {
	logged, actor, call := recordDefaultLog(t), offlineEcho[A](t), []byte(`{"method":"echo","args":[`+argument+`],"unset":[]}`)
	must(actor.Send(t.Context(), call))
	return fmt.Sprint(string(must(actor.Send(t.Context(), call))), " ", warnedFields(logged))
}

type cartItem struct {
	Sku      string
	GiftWrap bool `json:",omitempty"`
}

type cart struct{ Items map[string][]cartItem }

func inCart(item string) string { return `{"Items":{"a":[` + item + `]}}` }

func TestNamesOfArgumentsAndResultsIgnoreCase(t *testing.T) {
	const sent = `{"items":{"a":[{"sku":"tea","giftwrap":true}]}}`
	expect(t, argumentOf[cart](t, sent), inCart(`{"Sku":"tea","GiftWrap":true}`)+" []")
	expect(t, resultOf[cart](t, sent), "{map[a:[{tea true}]]} []")
}

func TestOfTwoNamesForOneFieldTheExactOrElseTheLastCounts(t *testing.T) {
	expect(t, resultOf[cartItem](t, `{"Sku":"tea","sku":5}`), "{tea false} [sku]")
	expect(t, resultOf[cartItem](t, `{"SKU":"tea","sku":"rum"}`), "{rum false} [SKU]")
	expect(t, argumentOf[cart](t, `{"Items":{"b":[]},"Items":{}}`), `{"Items":{}} []`)
}

func TestMisspelledFieldIsRefusedInAnArgumentAndLoggedInAResult(t *testing.T) {
	for _, name := range []string{"gift_wrap", "GIFT-WRAP"} {
		sent := inCart(`{"Sku":"tea"},{"` + name + `":true}`)
		expect(t, echoOf[cart](t, sent), `has another spelling of "GiftWrap" in the field "Items.a.1.`+name+`": spell both alike, in Go with a tag`)
		expect(t, resultOf[cart](t, sent), "{map[a:[{tea false} { false}]]} [Items.*.*."+name+" Items.*.*.Sku]")
	}
}

// priced has its own encoding, and the decoding of its fields.
type priced struct{ Cents int }

func (p priced) MarshalJSON() ([]byte, error) { return fmt.Append(nil, p.Cents), nil }

func TestEachUnknownFieldOfAResultGetsOneWarning(t *testing.T) {
	const sent = `{"Items":{"a":[{"color":1},{"color":2,"size":{"x":1}}]},"note":null}`
	const fields = " [Items.*.*.color Items.*.*.Sku Items.*.*.size note]"
	expect(t, resultOf[*cart](t, sent), "&{map[a:[{ false} { false}]]}"+fields)
	expect(t, resultOf[priced](t, `{"amount":5}`), "{0} [amount Cents]")

	logged := recordDefaultLog(t)
	echoOf[cartItem](t, `{"Sku":"","color":null}`)
	expect(t, logged.count(`key=tallies/offline method=echo value="argument 1" field=color`), 1)
}

func TestMissingFieldRefusesAnArgumentAndIsLoggedInAResultUnlessItIsOptional(t *testing.T) {
	type money struct {
		Cents    int
		Currency string    `json:",omitempty"`
		At       time.Time `json:",omitzero"`
		Tax      *int
		Note     any
	}
	const sent = `[{"cents":1},{"Currency":"EUR"},{}]`
	expectStart(t, echoOf[[]money](t, sent), `has no value in the field "1.Cents": send it, or make it optional`)
	expect(t, echoOf[money](t, `{"cents":1}`), `{"Cents":1,"Tax":null,"Note":null}`)
	got := resultOf[[]money](t, sent)
	expect(t, got[strings.LastIndex(got, "["):], "[*.Cents]")
}

func TestValueThatDoesNotFitIsRefusedWithItsPath(t *testing.T) {
	type part struct {
		Point  [2]float64   `json:",omitzero"`
		Small  int8         `json:",omitzero"`
		At     time.Time    `json:",omitzero"`
		Host   netip.Addr   `json:",omitzero"`
		Seats  map[int]bool `json:",omitzero"`
		Quoted float64      `json:",string,omitzero"`
	}
	for member, want := range map[string]string{
		`"Point":[1]`:                    `has fewer than 2 elements in the field "0.Point"`,
		`"Point":[1,2,3]`:                `has more than 2 elements in the field "0.Point"`,
		`"Point":[1,1e999]`:              `has a JSON number in the field "0.Point.1", which does not fit the type float64`,
		`"small":300`:                    `has a JSON number in the field "0.small", which does not fit the type int8`,
		`"small":null`:                   `has null, which does not fit the type int8, in the field "0.small"`,
		`"At":"secret"`:                  `has a time that is not in the form of RFC 3339 in the field "0.At"`,
		`"Host":"x"`:                     `does not fit its type in the field "0.Host" (`,
		`"Seats":{"x":true}`:             `has a key in the field "0.Seats.x", which does not fit the type int`,
		`"Seats":{"1":true,"01":false}`:  `has two names for one key of the type int in the field "0.Seats"`,
		`"Quoted":"null"`:                `has null, which does not fit the type float64, in the field "0.Quoted"`,
		`"Quoted":"9007199254740993"`:    `has an integer that a float would round in the field "0.Quoted"`,
		`"Quoted":"1","Small":"secret"`:  `has a JSON string in the field "0.Small"`,
		`"Point":[1,2],"Quoted":"1e999"`: `has a JSON number in the field "0.Quoted",`,
	} {
		expectStart(t, echoOf[[]part](t, "[{"+member+"}]"), want)
		expectStart(t, resultOf[[]part](t, "[{"+member+"}]"), want)
	}
}

func TestNumberThatLosesDigitsGetsOneWarning(t *testing.T) {
	type numbers struct {
		Short []float32
		Long  float64
		Loose any
	}
	expect(t, argumentOf[numbers](t, `{"Short":[16777217],"Long":1e-400,"Loose":{"a":[0.12345678901234567890123]}}`),
		`{"Short":[16777216],"Long":0,"Loose":{"a":[0.12345678901234568]}} [Short.* Long Loose.*.*]`)
	expect(t, resultOf[numbers](t, `{"Short":[0.1,-2.50,1E3,0.0],"Long":0.30000000000000004,"Loose":9007199254740993}`),
		"{[0.1 -2.5 1000 0] 0.30000000000000004 9007199254740993} []")
}

func TestHalfOfASurrogatePairIsRefusedInAnArgumentAndLoggedInAResult(t *testing.T) {
	for _, half := range []string{`"\ud83d"`, `"\ude00\ud83d"`, `"\ud83d\u0041"`, `"\ud83d\ude00\ud83d\n"`} {
		expectStart(t, echoOf[cartItem](t, `{"Sku":`+half+"}"), `has a string with half of a surrogate pair in the field "Sku"`)
		expectStart(t, echoOf[any](t, `[{`+half+":1}]"), `has a string with half of a surrogate pair in the field "0"`)
		expectStart(t, echoOf[map[string]int](t, `{`+half+":1}"), "has a string with half of a surrogate pair")
	}
	expect(t, resultOf[cartItem](t, `{"Sku":"a\ud83d"}`), "{a\ufffd false} [Sku]")
	expect(t, argumentOf[string](t, `"\ud83d\ude00\\ud83d"`), `"😀\\ud83d" []`)
}

func TestArgumentOrResultWithATimeThatWouldLoseItsZoneIsRefused(t *testing.T) {
	type booking struct{ At []time.Time }
	method := hedgerow.Method1[tally, booking, booking](newName())
	actor := offlineTally(t, method.Handle(func(_ *tally, _ context.Context, _ *hedgerow.Step, b booking) (booking, error) {
		return booking{[]time.Time{b.At[0].In(berlin)}}, nil
	}))
	const problem = `a time that would lose its zone in the field "At.*"`
	expectError(t, errOf(method.Call(t.Context(), actor, booking{[]time.Time{noon.In(berlin)}})), hedgerow.ErrInvalidArgument, problem)
	expectError(t, errOf(method.Call(t.Context(), actor, booking{[]time.Time{noon}})), hedgerow.ErrHandlerFailed, problem)
}

func TestMethodGainsAPointerAsItsLastParameterInARollout(t *testing.T) {
	const (
		before hedgerow.Method1[tally, int, string]       = "add"
		after  hedgerow.Method2[tally, int, *int, string] = "add"
	)
	ctx, logged, limit := t.Context(), recordDefaultLog(t), 7
	oldOwner := offlineTally(t, before.Handle(func(_ *tally, _ context.Context, _ *hedgerow.Step, n int) (string, error) {
		return fmt.Sprint(n), nil
	}))
	newOwner := offlineTally(t, after.Handle(func(_ *tally, _ context.Context, _ *hedgerow.Step, n int, limit *int) (string, error) {
		return fmt.Sprint(n, limit != nil), nil
	}))
	for range 2 {
		expect(t, []string{must(before.Call(ctx, newOwner, 1)), must(after.Call(ctx, oldOwner, 2, nil)), must(after.Call(ctx, newOwner, 3, &limit))}, "[1 false 2 3 true]")
	}
	expect(t, []int{logged.count("\n"), logged.count(`method=add value="argument 2"`)}, "[2 2]")
	expectError(t, errOf(after.Call(ctx, oldOwner, 1, &limit)), hedgerow.ErrInvalidArgument, "give 1, not 2")
	expectError(t, errOf(hedgerow.Method0[tally, string](after).Call(ctx, newOwner)), hedgerow.ErrInvalidArgument, "give 2, not 0")
}

func TestWrappedOrJoinedRejectionStaysOneAndAnotherErrorIsLogged(t *testing.T) {
	code, logged := newName(), recordDefaultLog(t)
	rejection := hedgerow.Reject(code, "full")
	expectRejection := func(err error, warnings int) {
		const method hedgerow.Action0[tally] = "book"
		actor := offlineTally(t, method.Handle(func(*tally, context.Context, *hedgerow.Step) error { return err }))
		expect(t, []any{rejectionOf(method.Call(t.Context(), actor)), logged.count("unexpected EOF"), logged.count("\n")},
			[]any{hedgerow.Rejection{Code: code, Text: "full"}, warnings, warnings})
	}
	expectRejection(fmt.Errorf("booking: %w", rejection), 0)
	expectRejection(errors.Join(nil, fmt.Errorf("booking: %w", rejection), hedgerow.Reject("later", "")), 0)
	expectRejection(errors.Join(io.ErrUnexpectedEOF, rejection), 1)
	expectRejection(errors.Join(rejection, io.ErrUnexpectedEOF), 1)
}

// Old and new code take turns on one state. A step keeps what its type lacks, or fails and stores nothing.

package hedgerow_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

// storedAfter returns the stored JSON after one step, or the step's error.
func storedAfter[T any](t *testing.T, handlers hedgerow.KeyState[T], stored string) string {
	key := hedgerowtest.NewOfflineKey(t, handlers, hedgerowtest.State(json.RawMessage(stored)))
	if _, err := key.Send(nil); err != nil {
		expectError(t, err, hedgerow.ErrHandlerFailed, "")
		expect(t, string(key.JSON()), stored)
		return err.Error()
	}
	return string(key.JSON())
}

func expectPart(t *testing.T, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("got %s, want a text with %s", got, part)
	}
}

func dropping[T any](handlers hedgerow.KeyState[T], names ...string) hedgerow.KeyState[T] {
	handlers.DroppedFields = names
	return handlers
}

type oldLine struct {
	Sku, Currency string
	Quantity      int
}

type oldOrder struct{ Lines, Shipped []oldLine }

const (
	teaLine = `{"Sku":"tea","Currency":"EUR","Quantity":1,"Discount":10}`
	jamLine = `{"Sku":"jam","Currency":"EUR","Quantity":1,"Discount":20}`
)

func orderOf(lines, shipped string) string {
	return `{"Lines":[` + lines + `],"Shipped":[` + shipped + `]}`
}

func TestLineThatStaysKeepsItsUnknownFieldAndARemovedOneIsNoLoss(t *testing.T) {
	twice := func(line string) string { return strings.Replace(line, `"Quantity":1`, `"Quantity":2`, 1) }
	for want, change := range map[string]func(*oldOrder){
		orderOf(twice(teaLine)+","+jamLine, ""): func(o *oldOrder) { o.Lines[0].Quantity = 2 },
		orderOf(twice(jamLine), ""):             func(o *oldOrder) { o.Lines = o.Lines[1:]; o.Lines[0].Quantity = 2 },
		orderOf(teaLine, jamLine):               func(o *oldOrder) { o.Lines, o.Shipped = o.Lines[:1], o.Lines[1:] },
		orderOf(jamLine, ""):                    func(o *oldOrder) { o.Lines = o.Lines[1:] },
		orderOf(jamLine+`,{"Sku":"oil","Currency":"EUR","Quantity":1}`, ""): func(o *oldOrder) {
			o.Lines = append(o.Lines[1:], oldLine{"oil", "EUR", 1})
		},
	} {
		expect(t, storedAfter(t, stepping(change), orderOf(teaLine+","+jamLine, "")), want)
	}
}

func TestLineThatMayBeAChangedCopyFailsTheStepUntilItsFieldIsListed(t *testing.T) {
	for _, change := range []func(*oldOrder){
		func(o *oldOrder) { o.Lines[0].Currency = "USD" },
		func(o *oldOrder) { o.Lines[0].Quantity = 2; slices.Reverse(o.Lines) },
		func(o *oldOrder) { o.Lines[0].Quantity = 2; o.Lines, o.Shipped = o.Lines[1:], o.Lines[:1] },
	} {
		stored := orderOf(teaLine+","+jamLine, "")
		expectPart(t, storedAfter(t, stepping(change), stored), `in the field "Lines.*.Discount": give the objects`)
		expectPart(t, storedAfter(t, dropping(stepping(change), "Discount"), stored), jamLine)
	}
}

func TestElementWithAnIDKeepsItsUnknownFieldAndLongNumber(t *testing.T) {
	type line struct {
		ID     int
		Status string
		Weight float64
	}
	type order struct{ Lines []line }
	const stored = `{"Lines":[{"ID":1,"Status":"open","Weight":0.12345678901234567890123,"Discount":10}]}`
	pay := stepping(func(o *order) { o.Lines[0].Status = "paid" })
	expect(t, storedAfter(t, pay, stored), strings.Replace(stored, "open", "paid", 1))
	expect(t, storedAfter(t, stepping(func(o *order) { o.Lines[0] = line{ID: 2} }), stored), `{"Lines":[{"ID":2,"Status":"","Weight":0}]}`)
	expectPart(t, storedAfter(t, pay, strings.Replace(stored, `"ID":1`, `"ID":0`, 1)), `long number in the field "Lines.*.Weight"`)
}

func TestRenameWithoutAVersionFailsBeforeTheHandlerAndMigrateRepairsIt(t *testing.T) {
	type bill struct{ Amount int }
	var charged []int
	handlers := stepping(func(b *bill) { charged = append(charged, b.Amount) })
	expectPart(t, storedAfter(t, handlers, `{"Cents":500}`), `lacks the field "Amount", and has the unknown field "Cents": after a rename raise Version`)
	handlers.Version, handlers.Migrate = 2, func(old map[string]any, _ int) (map[string]any, error) {
		return map[string]any{"Amount": old["Cents"]}, nil
	}
	storedAfter(t, handlers, `{"Cents":500}`)
	expect(t, charged, "[500]")

	read := stepping(func(*oldOrder) {})
	expectPart(t, storedAfter(t, read, orderOf(`{"Sku":"tea","Currency":"EUR","Count":3}`, "")), `"Lines.*.Quantity", and has the unknown field "Lines.*.Count"`)
	expectPart(t, storedAfter(t, read, `{"Lines":[{"Sku":"tea","Quantity":3}],"Shipped":[],"Currency":"USD"}`), `"Lines.*.Currency", and has the unknown field "Currency"`)
}

func TestAddingAFieldRollingBackAndAddingAnotherNeedsNoVersion(t *testing.T) {
	type first struct {
		Steps  int
		Coupon string `json:",omitempty"`
	}
	type added struct{ Steps, Note int }
	type another struct{ Steps, Tags int }
	rolledBack, second := stepping(func(s *first) { s.Steps++ }), stepping(func(s *another) { s.Steps++ })
	stored := storedAfter(t, rolledBack, storedAfter(t, stepping(func(s *added) { s.Note = 7 }), `{"Steps":0}`))
	expectPart(t, storedAfter(t, second, stored), "list the old name in DroppedFields")
	logged := recordDefaultLog(t)
	stored = storedAfter(t, dropping(second, "Note"), stored)
	expect(t, logged.count("\n"), 0)
	expect(t, storedAfter(t, rolledBack, stored), `{"Steps":3,"Tags":0,"Note":7}`)
}

type paymentEvent struct{ Cents int }

func (paymentEvent) IgnoreUnknownFields() {}

func TestUnknownFieldOfAnArgumentIsRefusedUnlessItIsNullOrTheTypeTakesIt(t *testing.T) {
	type charge struct{ Cents int }
	const sent = `{"Cents":5,"currency":"JPY"}`
	expectPart(t, echoOf[charge](t, sent), `in the field "currency": omit it, add it to the type, or give the type the method IgnoreUnknownFields()`)
	expect(t, echoOf[charge](t, `{"Cents":5,"currency":null}`), `{"Cents":5}`)
	expect(t, argumentOf[*paymentEvent](t, sent), `{"Cents":5} []`)
}

func TestValueHasAtMost100Levels(t *testing.T) {
	const limit = "nested too deeply, the limit is 100 levels"
	nested := func(levels int) string {
		return strings.Repeat("[", levels) + `"\\","[\"{"` + strings.Repeat("]", levels)
	}
	expect(t, echoOf[any](t, nested(100)), nested(100))
	for _, levels := range []int{101, 2_000_000} {
		expectPart(t, echoOf[any](t, nested(levels)), limit)
		expectPart(t, resultOf[any](t, nested(levels)), limit)
	}
	type state struct{ A any }
	deepen := stepping(func(s *state) { s.A = []any{s.A} })
	expect(t, storedAfter(t, deepen, `{"A":`+nested(98)+`}`), `{"A":`+nested(99)+`}`)
	expectPart(t, storedAfter(t, deepen, `{"A":`+nested(99)+`}`), limit)
	expectPart(t, storedAfter(t, stepping(func(*state) {}), `{"A":`+nested(30_000)+`}`), limit)
}

func TestStateThatAnOlderReleaseHasStoredWithMoreLevelsOpensAndChanges(t *testing.T) {
	type state struct {
		A     any
		Steps int
	}
	stored := `{"A":` + strings.Repeat("[", 300) + strings.Repeat("]", 300) + `,"Steps":0}`
	expect(t, storedAfter(t, stepping(func(*state) {}), stored), stored)
	expect(t, storedAfter(t, stepping(func(s *state) { s.Steps++ }), stored), strings.Replace(stored, "0", "1", 1))
}

func TestTimeOfReplacingAllLinesGrowsWithTheirNumber(t *testing.T) {
	type line struct{ ID int }
	type order struct{ Lines []line }
	lines := make([]string, 60_000)
	for i := range lines {
		lines[i] = fmt.Sprintf(`{"ID":%d,"Discount":1}`, i+1)
	}
	renumber := stepping(func(o *order) {
		for i := range o.Lines {
			o.Lines[i].ID *= -1
		}
	})
	start := time.Now()
	expectPart(t, storedAfter(t, renumber, `{"Lines":[`+strings.Join(lines, ",")+`]}`), "shorten its largest field")
	if took := time.Since(start); took > 30*time.Second {
		t.Errorf("the step took %v, as a comparison of all pairs does", took)
	}
}

// Values that a state's type adds to the stored JSON, or cannot hold.

package hedgerow_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

// payment has a constant default, and one that differs each time.
type payment struct{ Currency, ID string }

func (p *payment) UnmarshalJSON(text []byte) error {
	type plain payment
	err := json.Unmarshal(text, (*plain)(p))
	p.Currency, p.ID = cmp.Or(p.Currency, "EUR"), cmp.Or(p.ID, rand.Text())
	return err
}

type invoice struct {
	Payment payment
	Views   int
}

// invoices replies with the payment's id, after it has done what the message says.
var invoices = hedgerow.KeyState[invoice]{
	OnMessage: func(_ context.Context, state *invoice, data []byte, step *hedgerow.Step) ([]byte, error) {
		switch string(data) {
		case "view":
			state.Views++
		case "remind":
			step.SetAlarm(time.Hour)
		case "reject":
			return nil, hedgerow.Reject("no", "")
		case "fail":
			return nil, errors.New("no")
		}
		return []byte(state.Payment.ID), nil
	},
	OnAlarm: func(context.Context, *invoice, *hedgerow.Step) error { return nil },
}

func TestStepStoresADefaultThatWouldDifferNextTime(t *testing.T) {
	const stored = `{"Payment":{"later":1},"Views":0}`
	for _, message := range []string{"", "view"} {
		key := hedgerowtest.NewOfflineKey(t, invoices, hedgerowtest.State(json.RawMessage(stored)))
		expect(t, []any{errOf(key.Send([]byte("reject"))) != nil, errOf(key.Send([]byte("fail"))) != nil, string(key.JSON())}, []any{true, true, stored})
		expect(t, string(must(key.Send([]byte(message)))), string(must(key.Send(nil))))
		expect(t, strings.Contains(string(key.JSON()), `"later":1`), true)
	}

	absent := hedgerowtest.NewOfflineKey(t, invoices)
	must(absent.Send(nil))
	expect(t, absent.JSON() == nil, true)
	expect(t, string(must(absent.Send([]byte("remind")))), string(must(absent.Send(nil))))

	const withID = `{"Payment":{"ID":"7"}}`
	constant := hedgerowtest.NewOfflineKey(t, invoices, hedgerowtest.State(json.RawMessage(withID)))
	expect(t, []string{string(must(constant.Send(nil))), string(constant.JSON())}, []string{"7", withID})
}

func TestStepStoresAMigrationThatWouldDifferNextTime(t *testing.T) {
	type order struct{ ID string }
	var seen []string
	handlers := stepping(func(o *order) { seen = append(seen, o.ID) })
	handlers.Version, handlers.Migrate = 2, func(map[string]any, int) (map[string]any, error) { return map[string]any{"ID": rand.Text()}, nil }
	key := hedgerowtest.NewOfflineKey(t, handlers, hedgerowtest.State(json.RawMessage("{}")))
	must(key.Send(nil))
	must(key.Send(nil))
	expect(t, []string{seen[1], string(key.JSON())}, []string{seen[0], fmt.Sprintf(`{"__hedgerow_version":2,"ID":%q}`, seen[0])})
}

func TestChangedListKeepsTheTextOfItsValuesOrFails(t *testing.T) {
	type reading struct {
		Count, Seen int
		Level       float32
	}
	type state struct {
		Levels   []float32
		Readings []reading
	}
	const stored = `{"Levels":[null,0.123456789012],"Readings":[{"Count":null,"Seen":0,"Level":0.123456789012}]}`
	expect(t, afterStep(state{}, stored, func(s *state) { s.Levels = append(s.Levels, 1) }), strings.Replace(stored, "],", ",1],", 1))
	expectStart(t, afterStep(state{}, stored, func(s *state) { s.Readings[0].Seen++ }), `not stored: has another value than the stored null or long number in the field "Readings.*.Count"`)
}

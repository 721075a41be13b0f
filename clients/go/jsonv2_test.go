//go:build goexperiment.jsonv2

// The tags and methods that encoding/json has since Go 1.27.

package hedgerow_test

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"strconv"
	"testing"
)

type funds struct {
	Balance int `json:"balance"`
}

// money has only the methods of encoding/json/v2.
type money struct{ Cents int }

func (m money) MarshalJSONTo(encoder *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(encoder, map[string]int{"amount": m.Cents})
}

func (m *money) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	var fields map[string]int
	err := jsonv2.UnmarshalDecode(decoder, &fields)
	m.Cents = fields["amount"]
	return err
}

// serial has AppendText in place of MarshalText.
type serial struct{ number int }

func (s serial) AppendText(to []byte) ([]byte, error) { return fmt.Append(to, s.number), nil }

func (s *serial) UnmarshalText(text []byte) (err error) {
	s.number, err = strconv.Atoi(string(text))
	return err
}

func TestStoredValueSurvivesANewFieldBesideTheTagsAndMethodsOfGo127(t *testing.T) {
	type state struct {
		Funds  funds `json:",embed"`
		Money  money
		Serial serial
		Added  int
	}
	add := func(s *state) { s.Funds.Balance += 5; s.Money.Cents += 5; s.Serial.number += 5 }
	expect(t, afterStep(state{}, `{"balance":100,"Money":{"amount":100},"Serial":"100"}`, add),
		`{"balance":105,"Money":{"amount":105},"Serial":"105","Added":0}`)
	expect(t, afterStep(money{}, `{"amount":100,"later":1}`, func(m *money) { m.Cents += 5 }), `{"amount":105,"later":1}`)
}

func TestArgumentsArriveWithTheTagsAndMethodsOfGo127(t *testing.T) {
	type embedding struct {
		Funds *funds          `json:",embed"`
		Rest  json.RawMessage `json:",embed"`
	}
	expect(t, echoOf[embedding](t, `{"balance":100,"other":[1]}`), `{"balance":100,"other":[1]}`)
	expect(t, echoOf[[]money](t, `[{"amount":100}]`), `[{"amount":100}]`)
	expect(t, echoOf[serial](t, `"100"`), `"100"`)
}

func TestEmbeddedMapHasTheMembersThatNoFieldTakes(t *testing.T) {
	type state struct {
		Count int
		Rest  map[string]funds `json:",embed"`
	}
	initial := state{Rest: map[string]funds{"a": {1}}}
	const stored = `{"Count":1,"count":2,"a":{"balance":1,"x":1},"b":{"balance":100,"x":2}}`
	expect(t, afterStep(initial, stored, func(s *state) { delete(s.Rest, "a"); s.Rest["b"] = funds{s.Rest["b"].Balance + 5} }),
		`{"Count":1,"b":{"balance":105,"x":2},"count":2}`)
	expect(t, afterStep(initial, `{}`, func(s *state) { s.Count = 1 + len(s.Rest) }), `{"Count":1}`)
	for _, name := range []string{"Count", "count"} {
		expectStart(t, afterStep(initial, "", func(s *state) { s.Rest[name] = funds{} }),
			fmt.Sprintf("not stored: has an entry of an embedded map with the name of a field, in the field %q", name))
	}

	type loose struct {
		Rest map[string]any `json:",embed"`
	}
	expect(t, afterStep(loose{}, `{"a": 1}`, func(s *loose) { s.Rest["a"] = s.Rest["a"].(float64) + 1 }), `{"a":2}`)
}

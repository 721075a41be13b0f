package stateproperties

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"time"
	_ "time/tzdata"
)

// Stamp has the conversion of its time.
type Stamp struct{ time.Time }

var berlin, _ = time.LoadLocation("Europe/Berlin")

// repeatedHour is the first 02:30 of the night in which Berlin's clocks go back.
var repeatedHour = time.Date(2027, 10, 31, 0, 30, 0, 1, time.UTC)

// samples has values that JSON restores. awkward has some that it may not.
var samples, awkward = []any{
	true, "", "a", "<\"\\\u2028é\ufffd\x00>", "null", -1, math.MaxInt64, int8(-128), uint8(255), uint64(math.MaxUint64), time.Hour,
	float32(0.1), float32(3e20), 0.1, 1e20, 1e300, 5e-324, float64(1 << 53), []byte{}, []byte{0, 255},
	repeatedHour, repeatedHour.In(time.FixedZone("", -9000)), repeatedHour.Local(), netip.IPv6Loopback(),
	json.RawMessage(`{"a":[1]}`), json.Number("12345678901234567890123"), json.Number("1.5"),
}, []any{
	"\xff", math.NaN(), float32(math.Inf(1)), json.RawMessage("{"), json.Number("x"), repeatedHour.AddDate(9000, 0, 0),
	repeatedHour.In(berlin), repeatedHour.Add(time.Hour).In(berlin), repeatedHour.In(time.FixedZone("", 3601)),
}

// randomValue returns the same value for the same seed. Two results share no memory that a step changes.
func randomValue[T any](seed uint64) (value T) {
	fill(reflect.ValueOf(&value).Elem(), rand.New(rand.NewPCG(seed, 1)))
	return value
}

func fill(v reflect.Value, random *rand.Rand) {
	from, fitting := samples, []any{}
	if random.IntN(25) == 0 {
		from = awkward
	}
	for _, sample := range from {
		if reflect.TypeOf(sample).AssignableTo(v.Type()) {
			fitting = append(fitting, sample)
		}
	}
	switch t := v.Type(); {
	case random.IntN(6) == 0: // the zero value
	case len(fitting) > 0:
		v.Set(reflect.ValueOf(fitting[random.IntN(len(fitting))]))
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		fill(v.Elem(), random)
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range random.IntN(3) {
			key, element := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			fill(key, random)
			fill(element, random)
			v.SetMapIndex(key, element)
		}
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		if length := random.IntN(3); t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, length, length))
		}
		for i := range v.Len() {
			fill(v.Index(i), random)
		}
	case t.Kind() == reflect.Struct && t.Field(0).IsExported():
		for i := range v.NumField() {
			fill(v.Field(i), random)
		}
	}
}

package statejson

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// Value converts the arguments or results of actors' methods that have the type T. It follows the rules that [Codec]
// has for the fields of a state, with two differences. It matches names regardless of case. And it refuses some values
// that cause only a warning in a state, such as null for a number. It is safe for concurrent use.
type Value[T any] struct {
	typ      reflect.Type
	traits   traits
	suspects suspectTypes
	// Not nil if JSON cannot hold the type.
	problem error
	// The JSON to send for a nil slice or map, such as [] or {}. Other languages would refuse null for a list or dict.
	empty string
}

var valuesByType sync.Map

// ValueOf returns the converter of a type.
func ValueOf[T any]() *Value[T] {
	t := reflect.TypeFor[T]()
	if known, ok := valuesByType.Load(t); ok {
		return known.(*Value[T])
	}
	v := &Value[T]{typ: t, suspects: suspectTypesOf(t)}
	if found := v.traits.inspect(t, map[reflect.Type]bool{}); found != nil {
		v.problem = found
	}
	switch {
	case convertsItself(t):
	case t.Kind() == reflect.Slice:
		v.empty, _ = encode(reflect.MakeSlice(t, 0, 0).Interface())
	case t.Kind() == reflect.Map:
		v.empty = "{}"
	}
	valuesByType.Store(t, v)
	return v
}

// Type returns T.
func (v *Value[T]) Type() reflect.Type { return v.typ }

// Problem returns the reason why JSON cannot hold the type, such as a field that is a channel, or nil.
func (v *Value[T]) Problem() error { return v.problem }

// Encode returns the value's JSON, and fails if JSON would drop or change a part. A field of the type any may hold a
// struct, which a state forbids, since the receiver decodes the JSON into its own type.
func (v *Value[T]) Encode(value T) (string, error) {
	if v.problem != nil {
		return "", v.problem
	}
	if number, ok := any(value).(int); ok {
		return strconv.Itoa(number), nil
	}
	// Taking the address of value itself would move it to the heap, even in calls that return above.
	addressable := value
	text, err := encode(&addressable)
	if v.traits.needsSearch(text, err) {
		if found := (search{allowsTypesInAny: true}).find(reflect.ValueOf(&addressable)); found != nil {
			return "", found
		}
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot be encoded (%w): give a value that JSON can hold", err)
	case !utf8.ValidString(text):
		return "", errors.New("has JSON that is not UTF-8: give binary data as []byte")
	case isTooDeep(text, 0):
		return "", ErrTooDeep
	case text == "null" && v.empty != "":
		return v.empty, nil
	}
	return text, v.suspects.check(reflect.ValueOf(&addressable).Elem())
}

// Decode converts an argument or a reply. The type must have no [Value.Problem].
func (v *Value[T]) Decode(raw Raw, role Role) (value T, _ []Alteration, _ *DecodeError) {
	if decodeCommonScalar(raw.node.text, &value) {
		return value, nil, nil
	}
	received := reception{role: role}
	known, found := likeEncodingJSON.bind(raw.node, v.typ)
	if found != nil {
		// Leave out found.fix, since bind's advice is meant for a stored state, as in "put a valid state".
		return value, nil, &DecodeError{Problem: found.problem()}
	}
	if found = received.check(raw.node, make([]string, 0, 8)); found != nil {
		return value, nil, &DecodeError{found.problem(), found.fix}
	}
	decoded, err := decode[T](known, v.traits)
	if err != nil {
		return value, nil, &DecodeError{Problem: raw.node.decodingProblem(err)}
	}
	return *decoded, received.alterations, nil
}

// DecodeError says why an argument or a reply does not fit its type.
type DecodeError struct {
	// The text that follows the value's name in an error, such as "has fewer than 3 elements".
	Problem string
	// The advice that follows Problem. It is empty if the only advice is to give a value of the declared type.
	Fix string
}

// decodeCommonScalar is a fast path for an int, and for a string without escapes. It reports whether it has set the
// target.
func decodeCommonScalar(text string, target any) bool {
	switch target := target.(type) {
	case *string:
		if text[0] == '"' && !strings.Contains(text, `\`) {
			*target = text[1 : len(text)-1]
			return true
		}
	case *int:
		if number, err := strconv.Atoi(text); err == nil {
			*target = number
			return true
		}
	}
	return false
}

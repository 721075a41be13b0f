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

// Value converts the arguments or results of one type. It follows the rules for the fields of a state, and also refuses
// null for a value that cannot be nil. It is safe for concurrent use.
type Value[T any] struct {
	typ    reflect.Type
	traits traits
	// Not nil if JSON cannot hold the type.
	problem error
	// The JSON of a nil slice or map. A list or a dict of another language does not take null.
	empty string
}

var valuesByType sync.Map

// ValueOf returns the converter of a type.
func ValueOf[T any]() *Value[T] {
	t := reflect.TypeFor[T]()
	if known, ok := valuesByType.Load(t); ok {
		return known.(*Value[T])
	}
	v := &Value[T]{typ: t}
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

// Problem returns nil unless JSON cannot hold the type.
func (v *Value[T]) Problem() error { return v.problem }

// Encode fails if the value would not come back as it is. An interface may hold any type, since the receiver declares its own.
func (v *Value[T]) Encode(value T) (string, error) {
	if v.problem != nil {
		return "", v.problem
	}
	if number, ok := any(value).(int); ok {
		return strconv.Itoa(number), nil
	}
	addressable := value // only this copy needs the heap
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
	case text == "null" && v.empty != "":
		return v.empty, nil
	}
	return text, nil
}

// Decode converts an argument or a reply. Its error says what does not fit, and has no fix.
func (v *Value[T]) Decode(raw Raw) (value T, err error) {
	if v.problem != nil {
		return value, v.problem
	}
	if decodeCommonScalar(raw.node.text, &value) {
		return value, nil
	}
	known, found := raw.node.bind(v.typ)
	if found == nil {
		found = raw.node.findRefusedNull()
	}
	if found != nil {
		return value, errors.New(found.problem())
	}
	decoded, err := decode[T](known, v.traits)
	if err != nil {
		return value, errors.New(decodingProblem(err))
	}
	return *decoded, nil
}

// decodeCommonScalar spares most arguments the decoder. It reports whether it has set the target.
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

// findRefusedNull follows bind. It returns the first null that encoding/json would read as a zero value.
func (n *node) findRefusedNull() *misfit {
	if n.typ == nil {
		return nil
	}
	if n.text == "null" && !takesNull(n.typ) {
		return &misfit{what: fmt.Sprintf("null, which does not fit the type %v,", n.typ)}
	}
	for _, member := range n.members {
		if found := member.findRefusedNull(); found != nil {
			return found.under(member.name)
		}
	}
	for i, element := range n.elements {
		if found := element.findRefusedNull(); found != nil {
			return found.under(strconv.Itoa(i))
		}
	}
	return nil
}

// takesNull reports whether null is the JSON of a type's zero value.
func takesNull(t reflect.Type) (isNull bool) {
	if !convertsItself(t) {
		kind := t.Kind()
		return kind == reflect.Pointer || kind == reflect.Interface || kind == reflect.Map || kind == reflect.Slice
	}
	defer func() { _ = recover() }() // a method of the user's may refuse the zero value, which is then not null
	text, _ := encode(reflect.New(t).Interface())
	return text == "null"
}

package statejson

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// Maximum characters of a field's path in an error. The keys of a map may be long.
	maxPathLength = 100
	// Maximum depth of the search, in which a pointer and an interface count too. It ends the search in a value that
	// contains itself.
	maxDepth = 1000

	droppedValue = "a value that JSON would drop"
	ignoreFix    = "tag the field `json:\"-\"` if it need not be stored"
)

// misfit is the error for a value or type that JSON would not restore. Its text, such as "has NaN in the field …", is
// meant to follow the name of the state, argument or result.
type misfit struct {
	// The path from the top level to the value, as in "moves.3.score".
	path      string
	what, fix string
}

func (m *misfit) Error() string { return m.problem() + ": " + m.fix }

func (m *misfit) problem() string {
	if m.path == "" {
		return "has " + strings.TrimSuffix(m.what, ",")
	}
	return "has " + m.what + inField(m.path)
}

// inField returns the words ` in the field "PATH"` for an error, or "" for an empty path.
func inField(path string) string {
	if path == "" {
		return ""
	}
	return fmt.Sprintf(" in the field %.*q", maxPathLength, path)
}

// under puts the name of the enclosing field or element before the misfit's path.
func (m *misfit) under(name string) *misfit {
	m.path = joinPath(name, m.path)
	return m
}

func joinPath(outer, inner string) string {
	if outer == "" || inner == "" {
		return outer + inner
	}
	return outer + "." + inner
}

// search walks a value to find a misfit. It is passed by value, so its fields describe the current place in that
// value.
type search struct {
	depth int
	// Whether the value is inside an interface. JSON then restores it as a map, slice, string, number or bool, whatever
	// its type was.
	isInAny bool
	// Whether an interface may hold a struct, or another type that JSON would restore as a different one. That is
	// allowed in arguments and results, since their receiver decodes them into its own types.
	allowsTypesInAny bool
}

// find returns the first value that JSON would refuse, drop or change, or nil.
func (s search) find(v reflect.Value) *misfit {
	if s.depth++; s.depth > maxDepth {
		return &misfit{what: fmt.Sprintf("a cycle, or more than the limit of %d levels,", maxLevels), fix: "refer to other values by their ids"}
	}
	if !v.IsValid() {
		return nil
	}
	if s.isInAny && !s.allowsTypesInAny && losesTypeInAny(v.Type()) {
		return &misfit{what: fmt.Sprintf("a %v as any, which JSON would restore as another type,", v.Type()), fix: "declare its type"}
	}
	if hasEncoder(reflect.PointerTo(v.Type())) {
		return findInEncoder(v)
	}
	if isBytes(v.Type()) {
		return nil
	}
	switch v.Kind() {
	case reflect.Float32, reflect.Float64:
		if number := v.Float(); math.IsNaN(number) || math.IsInf(number, 0) {
			return &misfit{what: fmt.Sprint(number), fix: "store a finite number"}
		}
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return &misfit{what: "a string that is not UTF-8", fix: "store binary data as []byte"}
		}
	case reflect.Interface:
		s.isInAny = true
		return s.find(v.Elem())
	case reflect.Pointer:
		return s.find(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if found := s.find(v.Index(i)); found != nil {
				return found.under(strconv.Itoa(i))
			}
		}
	case reflect.Map:
		return s.findInMap(v)
	case reflect.Struct:
		return s.findInStruct(v)
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return unsupportedType(v.Type())
	}
	return nil
}

func (s search) findInMap(v reflect.Value) *misfit {
	for key, element := range v.Seq2() {
		if found := s.find(key); found != nil && !convertsItself(key.Type()) {
			return found
		}
		if found := s.find(element); found != nil {
			return found.under(fmt.Sprint(key))
		}
	}
	return nil
}

func (s search) findInStruct(v reflect.Value) *misfit {
	fields := fieldsOf(v.Type())
	for _, f := range fields.unstored {
		if value := f.in(v); value.IsValid() && !value.IsZero() {
			return &misfit{path: f.name, what: droppedValue, fix: "export the field under a name of its own, or " + ignoreFix}
		}
	}
	for _, f := range fields.stored {
		if found := s.find(f.in(v)); found != nil {
			return found.under(f.name)
		}
	}
	return findTakenEntry(fields, v)
}

// findTakenEntry looks at fields.rest, a map whose entries JSON inlines into the struct's object. It finds an entry
// that has the name of one of the struct's fields, since the decoder would put the entry's value into that field.
func findTakenEntry(fields *structFields, parent reflect.Value) *misfit {
	if fields.rest == nil {
		return nil
	}
	var names []string
	if rest := reflect.Indirect(fields.rest.in(parent)); rest.Kind() == reflect.Map {
		for key := range rest.Seq() {
			names = append(names, key.String())
		}
	} else if rest.IsValid() {
		for _, member := range cmp.Or(parseValue(rest.Bytes()), &node{}).members {
			names = append(names, member.name)
		}
	}
	for _, name := range names {
		if fields.receiverOf(name) != fields.rest {
			return &misfit{path: name, what: "an entry of an embedded map with the name of a field,", fix: "rename one of them"}
		}
	}
	return nil
}

// findInEncoder checks a value that has its own marshaler for two traps. encoding/json does not call a method with a
// pointer receiver on a map's value. And a marshaler that a struct gets from an embedded field, such as a time.Time,
// drops the struct's other fields.
func findInEncoder(v reflect.Value) *misfit {
	if !v.CanAddr() && !hasEncoder(v.Type()) {
		return &misfit{what: fmt.Sprintf("a %v, whose encoding needs a pointer,", v.Type()), fix: "make the map's values pointers"}
	}
	embedded, found := embeddedEncoder(v.Type())
	if !found || !haveSameEncoding(v, v.FieldByIndex(embedded.Index)) {
		return nil
	}
	for i := range v.NumField() {
		if f := v.Type().Field(i); f.Name != embedded.Name && f.Tag.Get("json") != "-" && !v.Field(i).IsZero() {
			return &misfit{path: f.Name, what: droppedValue, fix: fmt.Sprintf("give the embedded %s a name, or %s", embedded.Name, ignoreFix)}
		}
	}
	return nil
}

// haveSameEncoding reports whether all values have the same JSON. It is false if one of them is unexported or fails
// to encode.
func haveSameEncoding(values ...reflect.Value) bool {
	texts := map[string]bool{}
	for _, v := range values {
		if v.CanAddr() {
			v = v.Addr()
		}
		if !v.CanInterface() {
			return false
		}
		text, err := encode(v.Interface())
		if err != nil {
			return false
		}
		texts[text] = true
	}
	return len(texts) == 1
}

func losesTypeInAny(t reflect.Type) bool {
	return (isBytes(t) || t.Kind() == reflect.Struct || convertsItself(t)) && t != rawType
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

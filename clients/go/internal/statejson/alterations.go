package statejson

import (
	"cmp"
	"reflect"
	"slices"
	"time"
)

var timeType = reflect.TypeFor[time.Time]()

// The values that JSON would change slightly, so that their receiver would get another value.
var (
	lostZone    = misfit{what: "a time that would lose its zone", fix: "use UTC(), and give the zone's name a field of its own"}
	lostPointer = misfit{what: "a pointer to nil, which would become a nil pointer,", fix: "point to an empty value, or drop the pointer"}
	lostZero    = misfit{what: `a pointer to a zero value, which "omitzero" would make nil,`, fix: `use "omitempty", or drop the pointer`}
	lostEntry   = misfit{what: "a map with two keys of the same JSON", fix: "use a string or an integer as the key"}
)

// suspectTypes is the set of types whose values may be or contain one that JSON alters, such as a struct with a
// time.Time. find skips the values of all other types, to save time.
type suspectTypes map[reflect.Type]bool

func suspectTypesOf(state reflect.Type) suspectTypes {
	holders, queue := map[reflect.Type][]reflect.Type{}, []reflect.Type{}
	var collect func(t reflect.Type)
	collect = func(t reflect.Type) {
		if mayBeAltered(t) {
			queue = append(queue, t)
		}
		for _, part := range partsOf(t) {
			if holders[part] = append(holders[part], t); len(holders[part]) == 1 {
				collect(part)
			}
		}
	}
	collect(state)
	s := suspectTypes{}
	for ; len(queue) > 0; queue = queue[1:] {
		if t := queue[0]; !s[t] {
			s[t], queue = true, append(queue, holders[t]...)
		}
	}
	return s
}

// partsOf returns the types of the values that the JSON of a type consists of.
func partsOf(t reflect.Type) (parts []reflect.Type) {
	if convertsItself(t) {
		if embedded, found := embeddedEncoder(t); found {
			return []reflect.Type{embedded.Type}
		}
		return nil
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return []reflect.Type{t.Elem()}
	case reflect.Map:
		return []reflect.Type{t.Key(), t.Elem()}
	case reflect.Struct:
		for _, f := range fieldsOf(t).stored {
			parts = append(parts, f.typ)
		}
	}
	return parts
}

// check fails for a value that JSON would alter. The value must have no cycle.
func (s suspectTypes) check(v reflect.Value) error {
	if found := s.find(v); found != nil {
		return found
	}
	return nil
}

// find returns the first altered value in v, or nil. In its path, a list's elements and a map's entries are "*".
func (s suspectTypes) find(v reflect.Value) *misfit {
	if !v.IsValid() || !s[v.Type()] {
		return nil
	}
	if found := alterationOf(v); found != nil {
		return found
	}
	switch t := v.Type(); {
	case t == timeType:
	case t.Kind() == reflect.Pointer:
		return s.find(v.Elem())
	case convertsItself(t):
		// A struct may have inherited its marshaler from an embedded value, such as a time.Time. Search that value only
		// if the struct has exactly the same JSON. Otherwise the struct has its own marshaler, which may store what the
		// embedded one loses.
		if embedded, embeds := embeddedEncoder(t); embeds && haveSameEncoding(v, v.FieldByIndex(embedded.Index)) {
			return s.find(v.FieldByIndex(embedded.Index))
		}
	case t.Kind() == reflect.Struct:
		for _, f := range fieldsOf(t).stored {
			if f.omitsPointerIn(v) {
				return lostZero.copied().under(f.name)
			}
			if found := s.find(f.in(v)); found != nil {
				return found.under(f.name)
			}
		}
	default:
		for key, element := range v.Seq2() {
			if found := cmp.Or(s.find(key), s.find(element)); found != nil {
				return found.under("*")
			}
		}
	}
	return nil
}

func (m misfit) copied() *misfit { return &m }

// zeroChecker has the method that encoding/json calls for "omitzero". If it returns true, even a pointer that is not
// nil is omitted.
type zeroChecker interface{ IsZero() bool }

func (f field) mayOmitPointer() bool {
	return f.omitsZero && f.typ.Kind() == reflect.Pointer && f.typ.Implements(reflect.TypeFor[zeroChecker]())
}

// omitsPointerIn reports whether JSON omits this field of the struct parent, although the field is a pointer that is
// not nil.
func (f field) omitsPointerIn(parent reflect.Value) bool {
	if !f.mayOmitPointer() {
		return false
	}
	v := f.in(parent)
	return v.IsValid() && v.CanInterface() && !v.IsNil() && v.Interface().(zeroChecker).IsZero()
}

// mayBeAltered reports whether JSON can alter a value of this type itself, or omit one of its pointer fields. It
// ignores alterations inside the type's fields and elements.
func mayBeAltered(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer:
		return takesNull(t.Elem())
	case reflect.Map:
		return !convertsItself(t) && hasEncoder(t.Key())
	case reflect.Struct:
		return t == timeType || slices.ContainsFunc(fieldsOf(t).stored, field.mayOmitPointer)
	}
	return false
}

// alterationOf returns the error if JSON alters v itself, and otherwise nil. It does not look at v's fields or
// elements.
func alterationOf(v reflect.Value) *misfit {
	switch {
	case !v.CanInterface():
	case v.Type() == timeType && losesZone(v.Interface().(time.Time)):
		return lostZone.copied()
	case v.Kind() == reflect.Pointer && !v.IsNil() && v.Elem().IsZero() && mayBeAltered(v.Type()):
		return lostPointer.copied()
	case v.Kind() == reflect.Map && mayBeAltered(v.Type()) && hasKeysOfOneText(v):
		return lostEntry.copied()
	}
	return nil
}

// losesZone reports whether a time returns from JSON in another zone. RFC 3339 keeps only an offset in hours and
// minutes, so a zone such as Europe/Berlin loses its summer time. Local is exempt, since the decoder restores it.
func losesZone(t time.Time) bool {
	if _, offset := t.Zone(); offset%60 != 0 {
		return true
	}
	start, end := t.ZoneBounds()
	return t.Location() != time.Local && !(start.IsZero() && end.IsZero())
}

// hasKeysOfOneText reports whether two keys of a map have the same JSON, such as one instant in UTC and in another
// zone with the offset 0.
func hasKeysOfOneText(v reflect.Value) bool {
	keys := reflect.MakeMap(reflect.MapOf(v.Type().Key(), reflect.TypeFor[bool]()))
	for key := range v.Seq() {
		keys.SetMapIndex(key, reflect.ValueOf(true))
	}
	text, err := encode(keys.Interface())
	return err == nil && len(parse(text).members) < v.Len()
}

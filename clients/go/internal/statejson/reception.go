package statejson

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
)

// Role says whether a received value is an argument, a result or a stored state. That decides what happens to a
// suspicious part, such as an unknown field. An argument is refused, since its method has not run yet. A result gets
// a warning, since the method's changes are already stored. A state fails its step only for a value that does
// not fit its type, since an error stops every call of its key.
type Role int

const (
	Argument Role = iota
	Result
	storedState
)

const (
	optionalFix = "send it, or make it optional with a pointer, omitempty or omitzero"
	unknownFix  = "omit it, add it to the type, or give the type the method IgnoreUnknownFields()"

	droppedField = "a received value has a field that its type lacks, so the field is dropped: add it to the type, or correct its name"
	missingField = "a received value lacks a field, so the field is zero: " + optionalFix
	lostDigits   = "a received number has more digits than its type holds, so it is rounded: use float64 or json.Number"
	lostHalfPair = "a received string has half of a surrogate pair, which becomes U+FFFD: send whole characters"
	misreadValue = "a stored state has a value that its type reads as another, such as null for a number or too short a list: correct the type or the state"

	// Maximum warnings that are collected for one received value, which may have any number of unknown fields.
	maxAlterations = 100
)

// Alteration is a part of a received or stored value that its Go type reads as a slightly different one.
type Alteration struct {
	// The path to the value, such as "holds.*.until". A list's elements and a map's entries are "*".
	Path string
	// The problem and its fix.
	Warning string
}

func appendOnce(found []Alteration, names []string, warning string) []Alteration {
	if alteration := (Alteration{pathOfNames(names), warning}); !slices.Contains(found, alteration) {
		return append(found, alteration)
	}
	return found
}

// pathOfNames joins the names with dots. It skips empty names, which belong to maps that JSON inlines into their struct
// (field.isRest).
func pathOfNames(names []string) (path string) {
	for _, name := range names {
		path = joinPath(path, name)
	}
	return fmt.Sprintf("%.*s", maxPathLength, path)
}

// unknownFieldIgnorer is a struct that takes fields that it lacks, as an argument or a result.
type unknownFieldIgnorer interface{ IgnoreUnknownFields() }

func ignoresUnknownFields(t reflect.Type) bool {
	return reflect.PointerTo(withoutPointers(t)).Implements(reflect.TypeFor[unknownFieldIgnorer]())
}

// reception finds what encoding/json would silently change in a received value, such as null for a number. binding.bind
// must have set the Go types in the value's nodes.
type reception struct {
	role        Role
	alterations []Alteration
	// For a stored state: the first value that does not fit its type.
	unfit *misfit
}

// check returns the first reason to refuse the value, or nil, and adds lesser problems to r.alterations. names is the
// path to the value, with "*" for a list's element or a map's entry.
func (r *reception) check(n *node, names []string) *misfit {
	t := withoutPointers(n.typ)
	switch {
	case r.role == storedState && n.text == "null" && mayStoreNull(n):
		return nil
	case n.unquoted() == "null" && !takesNull(n.typ):
		return r.refuse(names, fmt.Sprintf("null, which does not fit the type %v,", n.typ))
	case !n.hasBoundParts:
		return r.checkScalars(n, t, names)
	case t.Kind() == reflect.Array && len(n.elements) < t.Len():
		return r.refuse(names, fmt.Sprintf("fewer than %d elements", t.Len()))
	case t.Kind() == reflect.Map && (t.Key().Kind() != reflect.String || decodesItself(t.Key())):
		if count, err := countKeys(t, n.members...); err == nil && count < len(n.members) {
			return r.refuse(names, fmt.Sprintf("two names for one key of the type %v", t.Key()))
		}
	}
	for _, member := range n.members {
		if found := r.checkMember(n, member, names); found != nil {
			return found.under(member.name)
		}
	}
	for i, element := range n.elements {
		if found := r.check(element, append(names, "*")); found != nil {
			return found.under(strconv.Itoa(i))
		}
	}
	if t.Kind() == reflect.Struct && r.role != storedState { // a state may have been stored before the type got a field
		return r.checkMissingFields(n, fieldsOf(t), names)
	}
	return nil
}

// checkMissingFields refuses an argument that lacks a required field, and notes each one that a result lacks. It skips a
// field that is only misspelled, since the misspelled member gets its own warning.
func (r *reception) checkMissingFields(object *node, fields *structFields, names []string) *misfit {
	for i := range fields.stored {
		f := &fields.stored[i]
		if f.mayBeAbsent() || object.member(f.name) != nil {
			continue
		}
		isOfField := func(member *node) bool { return member.field == f }
		isMisspelled := func(member *node) bool { return member.field == nil && isSpellingOf(member.name, f) }
		if slices.ContainsFunc(object.members, isOfField) || slices.ContainsFunc(object.members, isMisspelled) {
			continue
		}
		if r.role == Argument {
			return &misfit{path: f.name, what: "no value", fix: optionalFix}
		}
		r.note(append(names, f.name), missingField)
	}
	return nil
}

func (r *reception) refuse(names []string, what string) *misfit {
	if r.role != storedState {
		return &misfit{what: what}
	}
	if r.note(names, misreadValue); r.unfit == nil {
		r.unfit = &misfit{pathOfNames(names), what, "correct the type, or " + storedFix}
	}
	return nil
}

// mayStoreNull reports whether the type's own state may have null here: for a field behind an embedded pointer that is
// nil, or for a type with its own JSON methods.
func mayStoreNull(n *node) bool {
	return n.field != nil && n.field.isBehindPointer || n.typ != timeType && convertsItself(n.typ)
}

func (r *reception) checkMember(object, member *node, names []string) *misfit {
	if member.isEntry() {
		if found := r.checkString(member.quotedName, append(names, "*")); found != nil {
			return found
		}
		return r.check(member, append(names, "*"))
	}
	if member.field != nil {
		return r.check(member, append(names, member.name))
	}
	if r.role == Argument {
		if meant := missingFieldLike(member.name, object); meant != nil {
			return &misfit{what: fmt.Sprintf("another spelling of %q", meant.name), fix: "spell both alike, in Go with a tag"}
		}
	}
	switch {
	case r.role == storedState: // a state's unknown fields are not dropped: they stay in the stored JSON
	case ignoresUnknownFields(object.typ):
	case r.role == Argument && member.text != "null": // null has no value to lose, and stands for an unused new field
		return &misfit{what: "a value that its type lacks", fix: unknownFix}
	default:
		r.note(append(names, member.name), droppedField)
	}
	return nil
}

// missingFieldLike returns the field that an unknown name probably means: one that the object lacks, and that has a
// similar spelling. It returns nil if there is none.
func missingFieldLike(name string, object *node) *field {
	fields := fieldsOf(withoutPointers(object.typ))
	for i := range fields.stored {
		f := &fields.stored[i]
		isOfField := func(member *node) bool { return member.field == f }
		if isSpellingOf(name, f) && !slices.ContainsFunc(object.members, isOfField) {
			return f
		}
	}
	return nil
}

// isSpellingOf reports whether the name equals the field's name except for case, "_" and "-". It is false if either
// begins with "_", since a name such as MongoDB's "_id" is no misspelling of "id".
func isSpellingOf(name string, f *field) bool {
	return !strings.HasPrefix(name, "_") && !strings.HasPrefix(f.name, "_") &&
		strings.EqualFold(withoutSeparators(name), withoutSeparators(f.name))
}

var withoutSeparators = strings.NewReplacer("_", "", "-", "").Replace

// checkScalars looks for numbers that lose digits, and for strings with a lone surrogate. n is a scalar, or any JSON
// for a field of the type any. t is its type without pointers.
func (r *reception) checkScalars(n *node, t reflect.Type, names []string) *misfit {
	switch kind := t.Kind(); {
	case decodesItself(t):
	case kind == reflect.Float32 || kind == reflect.Float64:
		if losesDigits(n.unquoted(), t.Bits()) {
			r.note(names, lostDigits)
		}
	case n.text[0] == '"':
		return r.checkString(n.text, names)
	case kind == reflect.Interface:
		if losesDigits(n.text, 64) && !isUnsafeInteger(n.text) {
			r.note(names, lostDigits)
		}
		for _, member := range n.members {
			if found := r.checkString(member.quotedName, append(names, "*")); found != nil {
				return found
			}
			if found := r.checkScalars(member, t, append(names, "*")); found != nil {
				return found.under(member.name)
			}
		}
		for i, element := range n.elements {
			if found := r.checkScalars(element, t, append(names, "*")); found != nil {
				return found.under(strconv.Itoa(i))
			}
		}
	}
	return nil
}

func (r *reception) checkString(quoted string, names []string) *misfit {
	if !hasHalfPair(quoted) {
		return nil
	}
	if r.role == Argument {
		return &misfit{what: "a string with half of a surrogate pair", fix: "send whole characters"}
	}
	r.note(names, lostHalfPair)
	return nil
}

// hasHalfPair reports whether a JSON string has a lone surrogate, as after JavaScript has cut an emoji in two.
func hasHalfPair(quoted string) bool {
	for rest := quoted; ; {
		_, escaped, found := strings.Cut(rest, `\`)
		if !found {
			return false
		}
		if rest = escaped[1:]; escaped[0] != 'u' || !utf16.IsSurrogate(hexRune(rest)) {
			continue
		}
		second, isEscaped := strings.CutPrefix(rest[4:], `\u`)
		if !isEscaped || utf16.DecodeRune(hexRune(rest), hexRune(second)) == '\ufffd' {
			return true
		}
		rest = second
	}
}

// hexRune returns the rune for the four hexadecimal digits with which the text must begin.
func hexRune(text string) rune {
	code, _ := strconv.ParseUint(text[:4], 16, 16)
	return rune(code)
}

func (r *reception) note(names []string, warning string) {
	if r.role == storedState {
		warning = misreadValue
	}
	if len(r.alterations) < maxAlterations {
		r.alterations = appendOnce(r.alterations, names, warning)
	}
}

// takesNull reports whether null is the JSON of a type's zero value.
func takesNull(t reflect.Type) (isNull bool) {
	if !convertsItself(t) {
		kind := t.Kind()
		return kind == reflect.Pointer || kind == reflect.Interface || kind == reflect.Map || kind == reflect.Slice
	}
	defer func() { _ = recover() }() // the type's own marshaler may panic for the zero value: the result is then false
	text, _ := encode(reflect.New(t).Interface())
	return text == "null"
}

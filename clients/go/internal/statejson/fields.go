package statejson

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// field is a field of a struct, or of a struct that it embeds.
type field struct {
	// The name in JSON.
	name string
	// The argument of FieldByIndex.
	index []int
	typ   reflect.Type
	// Whether the name comes from a tag.
	isTagged bool
	// The option "string".
	isQuoted bool
	// The option "omitempty" or "omitzero".
	isOptional bool
	// The option "omitzero".
	omitsZero bool
	// Whether the way to the field leads through an embedded pointer.
	isBehindPointer bool
}

// structFields has the fields of a struct as encoding/json sees them, without those that have the tag "-".
type structFields struct {
	stored []field
	// The unexported fields, and those that another field of the same name hides.
	unstored []field
}

var fieldsByType sync.Map

func fieldsOf(t reflect.Type) *structFields {
	if known, ok := fieldsByType.Load(t); ok {
		return known.(*structFields)
	}
	var all, fields structFields
	all.collect(t, field{}, nil)
	fields.unstored = all.unstored
	for _, f := range all.stored {
		if slices.ContainsFunc(all.stored, f.isHiddenBy) {
			fields.unstored = append(fields.unstored, f)
		} else {
			fields.stored = append(fields.stored, f)
		}
	}
	fieldsByType.Store(t, &fields)
	return &fields
}

// typeOf returns nil unless a stored field has exactly this name.
func (s *structFields) typeOf(name string) reflect.Type {
	for _, f := range s.stored {
		if f.name == name {
			return f.typ
		}
	}
	return nil
}

// collect adds the fields of t. embedding is the field that embeds t, and outer has the structs around t.
func (s *structFields) collect(t reflect.Type, embedding field, outer []reflect.Type) {
	if slices.Contains(outer, t) {
		return
	}
	for i := range t.NumField() {
		declared := t.Field(i)
		tag := declared.Tag.Get("json")
		if tag == "-" {
			continue
		}
		name, options := parseTag(tag)
		f := field{
			name: cmp.Or(name, declared.Name), index: slices.Concat(embedding.index, []int{i}), typ: declared.Type,
			isTagged: name != "", isQuoted: slices.Contains(options, "string"), isBehindPointer: embedding.isBehindPointer,
			isOptional: slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero"),
			omitsZero:  slices.Contains(options, "omitzero"),
		}
		target := f.typ
		if target.Kind() == reflect.Pointer {
			target = target.Elem()
		}
		embedsStruct := declared.Anonymous && target.Kind() == reflect.Struct
		switch {
		case embedsStruct && !f.isTagged:
			f.isBehindPointer = f.isBehindPointer || target != f.typ
			s.collect(target, f, append(slices.Clip(outer), t))
		case embedsStruct || declared.IsExported():
			s.stored = append(s.stored, f)
		default:
			s.unstored = append(s.unstored, f)
		}
	}
}

// parseTag returns an empty name in place of one that encoding/json ignores.
func parseTag(tag string) (name string, options []string) {
	parts := strings.Split(tag, ",")
	isInvalid := func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", c)
	}
	if strings.ContainsFunc(parts[0], isInvalid) {
		return "", parts[1:]
	}
	return parts[0], parts[1:]
}

// isHiddenBy follows encoding/json: the shallower field wins, then the tagged one. Equal fields hide each other.
func (f field) isHiddenBy(other field) bool {
	if other.name != f.name || slices.Equal(other.index, f.index) {
		return false
	}
	if len(other.index) != len(f.index) {
		return len(other.index) < len(f.index)
	}
	return other.isTagged || !f.isTagged
}

// in returns the field's value in a struct. It is invalid behind an embedded pointer that is nil.
func (f field) in(parent reflect.Value) reflect.Value {
	value, _ := parent.FieldByIndexErr(f.index)
	return value
}

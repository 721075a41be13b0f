// Package statejson converts the stored states of actors, and the arguments and results of their methods, between JSON
// and Go types. It adds three things to encoding/json. A field that a stored state lacks gets its initial value. A
// stored field that the Go type lacks is kept. And a value that JSON would change causes an error or a warning.
//
// The text of each error is meant to follow the state's name, as in "is no JSON object: …". It quotes no stored value,
// since that may be secret.
package statejson

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// Codec converts the states of one type. It is safe for concurrent use.
type Codec[T any] struct {
	traits   traits
	suspects suspectTypes
	initial  string
	// The members of the initial state that a stored state gets if it lacks them. There are none if T is a map, since
	// an entry that a step has deleted must not come back.
	defaults []*node
	// The fields that have an initial value, and that encoding/json may omit, as with "omitempty". They are always
	// written. Otherwise a field that a step sets to zero would be absent, and get its initial value again.
	explicit []field
	// The names of the stored fields that T no longer has on purpose.
	dropped []string
}

// New returns the codec for the type of an initial state. It fails if JSON cannot store that type or value. dropped has
// the names of the fields that the type no longer has on purpose.
func New[T any](initial T, dropped ...string) (*Codec[T], error) {
	c, t := &Codec[T]{dropped: slices.Clone(dropped)}, reflect.TypeFor[T]()
	if t.Kind() != reflect.Struct && t.Kind() != reflect.Map {
		return nil, fmt.Errorf("has the type %v: use a struct or a map", t)
	}
	if found := c.traits.inspect(t, map[reflect.Type]bool{}); found != nil {
		return nil, found
	}
	hasFields := t.Kind() == reflect.Struct && !convertsItself(t)
	if hasFields && len(fieldsOf(t).stored) == 0 && len(fieldsOf(t).unstored) > 0 {
		return nil, errors.New("has only unexported fields, which JSON does not store: begin their names with a capital letter")
	}
	if hasFields && fieldsOf(t).byName[versionField] != nil {
		return nil, errOwnVersion
	}
	c.suspects = suspectTypesOf(t)
	text, err := c.Encode(&initial)
	if err != nil {
		return nil, err
	}
	if t.Kind() == reflect.Struct {
		c.explicit = explicitFields(reflect.ValueOf(initial), parse(text))
		text = c.withExplicitFields(text, reflect.ValueOf(&initial).Elem())
		isEntry := func(member *node) bool { return hasFields && fieldsOf(t).byName[member.name] == nil }
		c.defaults = slices.DeleteFunc(parse(text).members, isEntry)
	}
	c.initial = text
	return c, c.checkDecodes(text)
}

func explicitFields(initial reflect.Value, encoded *node) (explicit []field) {
	if convertsItself(initial.Type()) {
		for _, member := range encoded.members {
			explicit = append(explicit, field{name: member.name})
		}
		return explicit
	}
	for _, f := range fieldsOf(initial.Type()).stored {
		value := f.in(initial)
		// An empty map in the initial state counts as a default, although "omitempty" omits it. The handler would otherwise
		// get a nil map, and could not write to it.
		hasDefault := encoded.member(f.name) != nil || (value.IsValid() && !value.IsZero())
		if hasDefault && !f.isRest && (f.isOptional || f.isBehindPointer) {
			explicit = append(explicit, f)
		}
	}
	return explicit
}

// Initial returns the JSON of the initial state.
func (c *Codec[T]) Initial() string { return c.initial }

// Encode returns a state's JSON, which is an object. It fails if decoding that JSON would not restore the state.
func (c *Codec[T]) Encode(state *T) (string, error) { return c.encodeAfter("", state) }

// encodeAfter is Encode for a state that replaces the JSON before. If the last release has stored that with more levels
// than the limit, its actor must go on, so only the decoder's own limit applies.
func (c *Codec[T]) encodeAfter(before string, state *T) (string, error) {
	text, err := c.marshal(state)
	if c.traits.needsSearch(text, err) {
		if found := (search{}).find(reflect.ValueOf(state)); found != nil {
			return "", found
		}
	}
	switch {
	case err != nil:
		return "", err
	case hasVersionField(text):
		return "", errOwnVersion
	case isTooDeep(text, 0) && !(isTooDeep(before, 0) && json.Valid([]byte(text))):
		return "", ErrTooDeep
	}
	return text, c.suspects.check(reflect.ValueOf(state).Elem())
}

// needsSearch reports whether a value must be searched for parts that JSON would not restore. text and err are the
// results of encoding it.
func (r traits) needsSearch(text string, err error) bool {
	// encoding/json silently writes U+FFFD for invalid UTF-8, so that character may be the sign of a changed string.
	mayBeReplaced := strings.Contains(text, `\ufffd`) || strings.Contains(text, "\ufffd")
	return err != nil || mayBeReplaced || r.hasAny || r.hasUnstored
}

// marshal is like Encode, but does not search the state for values that JSON would drop or change.
func (c *Codec[T]) marshal(state *T) (string, error) {
	text, err := encode(state)
	value := reflect.ValueOf(state).Elem()
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot be encoded (%w): store a value that JSON can hold", err)
	case text == "null" && value.Kind() == reflect.Map:
		return "{}", nil
	case text[0] != '{':
		return "", errors.New("is no JSON object: make it a field of a struct")
	case !utf8.ValidString(text): // a json.RawMessage can have such bytes
		return "", errors.New("has JSON that is not UTF-8: store binary data as []byte")
	}
	return c.withExplicitFields(text, value), nil
}

func (c *Codec[T]) withExplicitFields(text string, state reflect.Value) string {
	if len(c.explicit) == 0 {
		return text
	}
	encoded := parse(text)
	for _, f := range c.explicit {
		if encoded.member(f.name) == nil {
			text = withMember(text, quote(f.name)+":"+omittedText(f, state))
		}
	}
	return text
}

// omittedText returns the JSON for a field that encoding/json has omitted. If the field cannot be read or encoded, it
// returns null, which decodes to the zero value.
func omittedText(f field, state reflect.Value) string {
	if f.index == nil {
		return "null"
	}
	value := f.in(state)
	if !value.IsValid() || !value.CanInterface() {
		return "null"
	}
	text, err := encode(value.Addr().Interface())
	if err != nil {
		return "null"
	}
	isScalar := value.Kind() == reflect.String || value.Kind() == reflect.Bool || value.CanInt() || value.CanUint() || value.CanFloat()
	if f.isQuoted && isScalar && !convertsItself(f.typ) {
		return quote(text)
	}
	return text
}

// decode unmarshals the text. In a value of the type any, an integer that a float64 could round stays a json.Number.
func decode[T any](text string, of traits) (*T, error) {
	state := new(T)
	if !of.hasAny {
		return state, json.Unmarshal([]byte(text), state)
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(state); err != nil {
		return nil, err
	}
	restoreFloats(reflect.ValueOf(state))
	return state, nil
}

// checkDecodes fails for a state that no later step could load.
func (c *Codec[T]) checkDecodes(text string) error {
	if _, err := decode[T](text, c.traits); err != nil {
		return fmt.Errorf("%s: let the type decode what it encodes", (&undecodable{err: err}).problem())
	}
	return nil
}

// LargestField returns the name of the longest member in a state's JSON. The JSON must have at least one member.
func LargestField(text string) string {
	size := func(member *node) int { return len(member.quotedName) + len(member.text) }
	largest := slices.MaxFunc(parse(text).members, func(a, b *node) int { return cmp.Compare(size(a), size(b)) })
	return fmt.Sprintf("%.*s", maxPathLength, largest.name)
}

// encode is json.Marshal without the escapes for HTML, which would make a state up to six times as large.
func encode(value any) (string, error) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return strings.TrimSuffix(text.String(), "\n"), err
}

func quote(text string) string {
	quoted, _ := encode(text) // each string has an encoding
	return quoted
}

// withMember appends a member to an object.
func withMember(object, member string) string {
	if object == "{}" {
		return "{" + member + "}"
	}
	return object[:len(object)-1] + "," + member + "}"
}

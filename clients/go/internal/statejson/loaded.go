package statejson

import (
	"errors"
	"fmt"
	"reflect"
)

const absentNestedField = "a stored state lacks a nested field, which does not get its value from Initial: declare Version and Migrate"

var errNoObject = errors.New("is no JSON object: " + storedFix)

// Loaded is a decoded state for one step, with the data from which [Loaded.Change] finds the step's changes.
type Loaded[T any] struct {
	// The step changes this value, which shares no memory with another state.
	State *T

	codec *Codec[T]
	// The encoding of State before the step.
	before string
	// The parsed stored JSON. It is nil if its text equals the field before, since it then has no fields that T lacks.
	stored *node
	// Whether CompareWith has found that two loads of the same stored JSON give different values.
	varies bool
}

// Load decodes a stored state. It fails if the text is no JSON object, or does not fit the type.
func (c *Codec[T]) Load(text string) (Loaded[T], error) {
	// The fast path: if the state encodes back to the stored text, as most do, no field is absent or unknown.
	if state, err := decode[T](text, c.traits); err == nil {
		if before, err := c.marshal(state); err == nil && before == text {
			return Loaded[T]{State: state, codec: c, before: before}, nil
		}
	}
	stored := parseObject(text)
	if stored == nil {
		return Loaded[T]{}, errNoObject
	}
	known, found := byExactName.bind(stored, reflect.TypeFor[T]())
	if found != nil {
		return Loaded[T]{}, found
	}
	for _, initial := range c.defaults {
		if stored.member(initial.name) == nil {
			known = withMember(known, initial.withText(initial.text))
		}
	}
	state, err := decode[T](known, c.traits)
	if err != nil {
		return Loaded[T]{}, fmt.Errorf("%s: %s", stored.decodingProblem(err), storedFix)
	}
	before, err := c.marshal(state)
	return Loaded[T]{State: state, codec: c, before: before, stored: stored}, err
}

// MayVary reports whether two loads of this stored state could differ, since a method of the type, such as
// UnmarshalJSON, may have filled in a default like a random id.
func (l Loaded[T]) MayVary() bool { return l.stored != nil && l.codec.traits.mayNotDecode }

// CompareWith reports whether a second load of the same stored state differs, as with a random default. The
// differences then count as changes of the step and are stored, so the next step sees the same values.
func (l *Loaded[T]) CompareWith(second Loaded[T]) (varies bool) {
	l.varies, l.before = l.before != second.before, second.before
	return l.varies
}

// Undeclared returns the paths of the stored fields that the type lacks, in the form of [Change.Lost].
func (l Loaded[T]) Undeclared() []string {
	if l.stored == nil {
		return nil
	}
	return appendUndeclared(nil, l.stored, "")
}

// Misreadings returns the stored values that decoding has changed, such as a null that became 0. They stay stored as
// they are until a step changes them. It also returns the nested fields that the stored state lacks, and that were
// loaded as zero although the initial state has another value for them.
func (l Loaded[T]) Misreadings() []Alteration {
	if l.stored == nil {
		return nil
	}
	received := reception{role: storedState}
	// For a stored state, check only notes alterations, and always returns nil.
	received.check(l.stored, make([]string, 0, 8))
	found, loaded := received.alterations, parse(l.before)
	for _, initial := range l.codec.defaults {
		found = appendAbsent(found, l.stored.member(initial.name), loaded.member(initial.name), initial, []string{initial.name})
	}
	return found
}

// appendAbsent adds a warning for each nested field that the stored state lacks, and that was loaded with another value
// than its initial one. stored, loaded and initial are the values at the path names in the stored JSON, in the encoding
// of the loaded state, and in the initial state. stored and loaded may be nil.
func appendAbsent(found []Alteration, stored, loaded, initial *node, names []string) []Alteration {
	if !stored.isObject() {
		return found
	}
	for _, field := range initial.members {
		path, value := append(names, field.name), loaded.member(field.name)
		if own := stored.member(field.name); own != nil {
			found = appendAbsent(found, own, value, field, path)
		} else if value != nil && value.text != field.text { // value is nil for a map's entry, or a field that JSON omits
			found = appendOnce(found, path, absentNestedField)
		}
	}
	return found
}

// Change is the result of a step that has changed its state.
type Change struct {
	// The JSON to store.
	Text string
	// Paths of the stored fields that the type lacks, and that Text no longer has, such as "moves.*.time".
	Lost []string
	// Paths of the stored values that Text replaces with what the Go type has made of them: a null with the zero value,
	// or a number with one of fewer digits.
	Rounded []string
}

// Change returns the JSON to store, or nil if the step has not changed State. It fails if decoding that JSON would not
// restore State.
func (l Loaded[T]) Change() (*Change, error) {
	after, err := l.codec.Encode(l.State)
	if err != nil || after == l.before && !l.varies {
		return nil, err
	}
	if l.codec.traits.mayNotDecode {
		if err := l.codec.checkDecodes(after); err != nil {
			return nil, err
		}
	}
	if l.stored == nil {
		return &Change{Text: after}, nil
	}
	var m merger
	before := parse(l.before)
	merged := m.merge(l.stored, before, parse(after), "")
	if merged != after && !l.codec.loadsAs(merged, after) {
		// The merge has kept a stored field that T lacks, and that would undo the step's change at the next load, as
		// when UnmarshalJSON still reads a field's old name. So the state is stored without the fields that T lacks.
		m.noteLost(l.stored, before, "")
		merged = after
	}
	return &Change{Text: merged, Lost: m.lost(), Rounded: m.rounded}, nil
}

// loadsAs reports whether the JSON texts text and encoding load as the same state. encoding comes from [Codec.Encode].
func (c *Codec[T]) loadsAs(text, encoding string) bool {
	loaded, err := c.Load(text)
	if err != nil {
		return false
	}
	if loaded.before == encoding {
		return true
	}
	expected, err := c.Load(encoding)
	return err == nil && loaded.before == expected.before
}

package statejson

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// maxProbedNames limits the unknown fields for which a step finds out whether the type reads them. Each costs a decoding.
const maxProbedNames = 100

// unreadableError returns the error for a stored state that parseObject has refused.
func unreadableError(text string) error {
	if isTooDeep(text, 0) {
		return fmt.Errorf("%w, and %s", ErrTooDeep, storedFix)
	}
	return errors.New("is no JSON object: " + storedFix)
}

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
		return Loaded[T]{}, unreadableError(text)
	}
	known, found := byExactName.bind(stored, reflect.TypeFor[T]())
	if found != nil {
		return Loaded[T]{}, found
	}
	known = withNestedDefaults(parse(known), parse(c.initial), reflect.TypeFor[T]())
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

// Undeclared returns the paths of the stored fields that the type lacks and has not dropped, such as
// "moves.*.time".
func (l Loaded[T]) Undeclared() []string {
	if l.stored == nil {
		return nil
	}
	return appendUndeclared(nil, l.codec.dropped, l.stored, "")
}

// Misreadings returns the stored values that decoding has changed, such as a null that became 0. They stay stored as
// they are until a step changes them.
//
// unfit is not nil if a step must not run with one of these values, such as the 0 for a null.
func (l Loaded[T]) Misreadings() (found []Alteration, unfit error) {
	if l.stored == nil {
		return nil, nil
	}
	received := reception{role: storedState}
	// For a stored state, check only notes alterations, and always returns nil.
	received.check(l.stored, make([]string, 0, 8))
	if received.unfit != nil {
		return received.alterations, received.unfit
	}
	return received.alterations, nil
}

// Change returns the JSON to store, or "" if the step has not changed State. It fails if decoding that JSON would not
// restore State, or if a stored value would be lost by accident.
func (l Loaded[T]) Change() (string, error) {
	after, err := l.codec.encodeAfter(l.before, l.State)
	if err != nil || after == l.before && !l.varies {
		return "", err
	}
	if l.codec.traits.mayNotDecode {
		if err := l.codec.checkDecodes(after); err != nil {
			return "", err
		}
	}
	if l.stored == nil {
		return after, nil
	}
	merged, err := mergeState(l.stored, parse(l.before), parse(after), reflect.TypeFor[T](), l.codec.dropped)
	if err != nil || merged == after || l.codec.loadsAs(merged, after) {
		return merged, err
	}
	return l.codec.withoutReadFields(parse(merged), parse(after))
}

// withoutReadFields removes the kept fields that would undo the step's change at the next load. The type still reads
// such a field, as UnmarshalJSON may read an old name. So its value is in the state under the new name, and is not lost.
func (c *Codec[T]) withoutReadFields(merged, after *node) (string, error) {
	var names, read []string
	withOnly(merged, after, func(name string) bool {
		if len(names) < maxProbedNames && !slices.Contains(names, name) {
			names = append(names, name)
		}
		return false
	})
	for _, probed := range names {
		if !c.loadsAs(withOnly(merged, after, func(name string) bool { return name == probed }), after.text) {
			read = append(read, probed)
		}
	}
	isKept := func(name string) bool { return !slices.Contains(read, name) && !slices.Contains(c.dropped, name) }
	if text := withOnly(merged, after, isKept); c.loadsAs(text, after.text) {
		return text, nil
	}
	const fix = "remove them with Migrate, or list their names in DroppedFields"
	return "", fmt.Errorf("would be undone by the stored fields %.200q, which its type lacks: %s", names[:min(len(names), 5)], fix)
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

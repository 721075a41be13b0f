package statejson

import (
	"errors"
	"fmt"
	"reflect"
)

var errNoObject = errors.New("is no JSON object: " + storedFix)

// Loaded is the state of one step.
type Loaded[T any] struct {
	// The step changes this value, which shares no memory with another state.
	State *T

	codec *Codec[T]
	// The encoding of State before the step.
	before string
	// The stored JSON. nil if it equals before, so there is nothing to keep.
	stored *node
}

// Load decodes a stored state. It fails if the text is no JSON object, or does not fit the type.
func (c *Codec[T]) Load(text string) (Loaded[T], error) {
	// Most states were written by this type. Then no field is absent or unknown, and nothing needs a tree.
	if loaded, err := c.loadKnown(text); err == nil && loaded.before == text {
		return loaded, nil
	}
	stored := parseObject(text)
	if stored == nil {
		return Loaded[T]{}, errNoObject
	}
	known, found := stored.bind(reflect.TypeFor[T]())
	if found != nil {
		return Loaded[T]{}, found
	}
	for _, initial := range c.defaults {
		if stored.member(initial.name) == nil {
			known = withMember(known, initial.withText(initial.text))
		}
	}
	loaded, err := c.loadKnown(known)
	loaded.stored = stored
	return loaded, err
}

func (c *Codec[T]) loadKnown(text string) (Loaded[T], error) {
	state, err := decode[T](text, c.traits)
	if err != nil {
		return Loaded[T]{}, fmt.Errorf("%s: %s", decodingProblem(err), storedFix)
	}
	before, err := c.marshal(state)
	return Loaded[T]{State: state, codec: c, before: before}, err
}

// Undeclared returns the paths of the stored fields that the type lacks, in the form of [Change.Lost].
func (l Loaded[T]) Undeclared() []string {
	if l.stored == nil {
		return nil
	}
	return appendUndeclared(nil, l.stored, "")
}

// Change is the result of a step that has changed its state.
type Change struct {
	// The JSON to store.
	Text string
	// Paths of the stored fields that the type lacks, and that Text no longer has, such as "moves.*.time".
	Lost []string
}

// Change returns nil if the step has not changed State. It fails if State would not come back as it is.
func (l Loaded[T]) Change() (*Change, error) {
	after, err := l.codec.Encode(l.State)
	if err != nil || after == l.before {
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
		// A kept field would undo the step's change, as if UnmarshalJSON reads a field's old name.
		m.noteLost(l.stored, before, "")
		merged = after
	}
	return &Change{Text: merged, Lost: m.lost()}, nil
}

// loadsAs reports whether a text gives the next step the same state as the type's own encoding does.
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

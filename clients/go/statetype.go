package hedgerow

import (
	"errors"
	"fmt"

	"hedgerow/internal/statejson"
)

const maxStateVersion = 999_999_999

// MigrateFunc returns a state of the version from as one of the current version. It may change and return its argument:
//
//	func migrate(show map[string]any, from int) (map[string]any, error) {
//		if from < 2 {
//			show["takings"] = show["revenue"]
//			delete(show, "revenue")
//		}
//		return show, nil
//	}
//
// It must be pure: each step, read and watch calls it, until a step changes the state. A number is a float64, or a
// json.Number if it is an integer from 2^53 on, or if a float64 would round it. An error or a panic fails the step.
type MigrateFunc func(state map[string]any, from int) (map[string]any, error)

// stateType reads the stored states of one prefix, in any version up to its own.
type stateType[T any] struct {
	codec    *statejson.Codec[T]
	versions statejson.Versions
	// The initial state as it is stored.
	initial string
}

// newStateType checks the fields of a KeyState or Actor, which what names in errors.
func newStateType[T any](what string, initial T, version int, migrate MigrateFunc) (*stateType[T], *Error) {
	switch {
	case version < 0 || version > maxStateVersion:
		return nil, usageError("%s.Version is %d: give 1 to %d", what, version, maxStateVersion)
	case version > 1 && migrate == nil:
		return nil, usageError("%s.Version is %d without Migrate: add a function that converts the earlier versions", what, version)
	case version <= 1 && migrate != nil:
		return nil, usageError("%s.Migrate has no effect in version 1: set Version to 2, or drop it", what)
	}
	s := &stateType[T]{versions: statejson.Versions{Current: version, Migrate: migrate}}
	var err error
	if s.codec, err = statejson.New(initial); err == nil {
		s.initial = s.versions.Stamp(s.codec.Initial())
		err = checkStateSize(s.initial)
	}
	if err != nil {
		return nil, usageError("%s.Initial %v", what, err)
	}
	return s, nil
}

// load migrates and decodes a stored state. nil is the initial state. reader names the owner of the type in an error.
func (s *stateType[T]) load(key string, stored *string, reader string) (loaded statejson.Loaded[T], _ *Error) {
	text := s.codec.Initial()
	var err error
	if stored != nil {
		text, err = s.versions.Upgrade(*stored)
	}
	if err == nil {
		loaded, err = s.codec.Load(text)
	}
	if err == nil {
		return loaded, nil
	}
	if newer := (*statejson.NewerError)(nil); errors.As(err, &newer) {
		const problem = "the state of %q has version %d, but %s has version %d: roll out the service of version %[2]d"
		return loaded, newError(ErrNoHandler, nil, problem, key, newer.Stored, reader, newer.Current)
	}
	return loaded, newError(ErrHandlerFailed, nil, "the stored state of %q %v", key, err)
}

// checkStateSize returns an error that continues a sentence about the state.
func checkStateSize(text string) error {
	if len(text) <= maxStateBytes {
		return nil
	}
	return fmt.Errorf("is %d bytes, the limit is %d: shorten its largest field, %q", len(text), maxStateBytes, statejson.LargestField(text))
}

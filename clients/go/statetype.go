package hedgerow

import (
	"errors"
	"fmt"

	"hedgerow/internal/statejson"
)

const maxStateVersion = 999_999_999

// MigrateFunc converts a state that was stored with the older version from, and returns it in the current version. It
// may change and return its argument:
//
//	func migrate(show map[string]any, from int) (map[string]any, error) {
//		if revenue, found := show["revenue"]; from < 2 && found {
//			show["takings"] = revenue
//			delete(show, "revenue")
//		}
//		return show, nil
//	}
//
// The function must be pure: it is called each time the old state is loaded, for a handler, a read or a watch, until a
// handler changes the state, which is then stored in the current version. A number is a float64, or a json.Number if it
// is an integer from 2^53 on, or if a float64 would round it. After an error or a panic the handler does not run, and
// its call fails.
//
// Old code cannot read a migrated state. To go back from version 2, deploy the old code as version 3, with a Migrate that
// undoes the change.
type MigrateFunc func(state map[string]any, from int) (map[string]any, error)

// stateType reads the stored states of one prefix, in any version up to its own.
type stateType[T any] struct {
	codec    *statejson.Codec[T]
	versions statejson.Versions
	// The initial state as it is stored.
	initial string
}

// newStateType validates the Initial, Version and Migrate of a KeyState or Actor. The parameter what names that
// KeyState or Actor in errors.
func newStateType[T any](what string, initial T, version int, migrate MigrateFunc, dropped []string) (*stateType[T], *Error) {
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
	if s.codec, err = statejson.New(initial, dropped...); err == nil {
		s.initial = s.versions.Stamp(s.codec.Initial())
		err = checkStateSize(s.initial)
	}
	if err != nil {
		return nil, usageError("%s.Initial %v", what, err)
	}
	return s, nil
}

// load migrates and decodes a stored state, or returns the initial state if stored is nil. reader, such as "this
// process's Actor", names the code that is too old in the error for a state of a later version.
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
		return loaded, newError(ErrNoHandler, nil, "the state of %q %s", key, newer.Problem(reader))
	}
	return loaded, newError(ErrHandlerFailed, nil, "the stored state of %q %v", key, err)
}

// findVaryingDefaults reports whether Migrate or the type's own decoder fills in a value that differs each time, such
// as a random id. It finds out by loading the state a second time. Such a value then counts as a change and is stored,
// or each call of a handler would see another one. If the handler has changed the state (isChanged), the result of
// Migrate is stored anyway, and needs no check.
func (s *stateType[T]) findVaryingDefaults(loaded *statejson.Loaded[T], stored *string, isChanged bool) bool {
	if !loaded.MayVary() && (isChanged || stored == nil || !s.versions.Migrates(*stored)) {
		return false
	}
	second, failure := s.load("", stored, "")
	return failure == nil && loaded.CompareWith(second) // if the failure recurs, the state's next load reports it
}

// checkStateSize fails for a state above maxStateBytes. The error's text is meant to follow the name of the state.
func checkStateSize(text string) error {
	if len(text) <= maxStateBytes {
		return nil
	}
	return fmt.Errorf("is %d bytes, the limit is %d: shorten its largest field, %q", len(text), maxStateBytes, statejson.LargestField(text))
}

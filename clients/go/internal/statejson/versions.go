package statejson

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// versionField is the name of the top-level member that holds a stored state's version. A state of version 1 lacks it.
const versionField = "__hedgerow_version"

const versionStart = `{"` + versionField + `":`

var errOwnVersion = errors.New("has the field " + versionField + ", which is reserved: rename the field, and declare a Version")

// Versions converts between two forms of a state's JSON. The stored form may have an older version, and has
// versionField from version 2 on. The form that the Go type reads and writes has the current version, and no
// versionField.
type Versions struct {
	// The version of the state's type. The zero value means version 1.
	Current int
	// Converts a state of an earlier version. It is required if Current is above 1.
	Migrate func(state map[string]any, from int) (map[string]any, error)
}

// NewerError is the error of [Versions.Upgrade] for a state of a later version.
type NewerError struct{ Stored, Current int }

func (e *NewerError) Error() string {
	return e.Problem("its type")
}

// Problem returns the text that follows the state's name in an error. reader names the code that is too old, such as
// "its owner's handler".
func (e *NewerError) Problem(reader string) string {
	const fix = "roll out the service of version %[1]d, or to go back, the old code as version %[4]d with a migrate that undoes the change"
	return fmt.Sprintf("has version %d, but %s has version %d: "+fix, e.Stored, reader, e.Current, e.Stored+1)
}

// Stamp adds the version to a state's JSON.
func (v Versions) Stamp(text string) string {
	switch {
	case v.Current <= 1:
		return text
	case text == "{}":
		return versionStart + strconv.Itoa(v.Current) + "}"
	}
	return versionStart + strconv.Itoa(v.Current) + "," + text[1:]
}

// Migrates reports whether [Versions.Upgrade] calls Migrate for a stored state.
func (v Versions) Migrates(stored string) bool {
	if v.Current <= 1 {
		return false
	}
	_, version := splitVersion(stored)
	return version < v.Current
}

// Upgrade returns a stored state as the JSON of the current version.
func (v Versions) Upgrade(stored string) (string, error) {
	text, version := splitVersion(stored)
	switch current := max(v.Current, 1); {
	case version == current:
		return text, nil
	case version > current:
		return "", &NewerError{version, current}
	}
	if parseObject(text) == nil {
		return "", unreadableError(text)
	}
	migrated, err := v.migrate(text, version)
	if err != nil {
		return "", fmt.Errorf("cannot be migrated from version %d to %d (%v): correct Migrate, or put the state with its %s", version, v.Current, err, versionField)
	}
	return migrated, nil
}

func (v Versions) migrate(text string, from int) (string, error) {
	var state map[string]any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&state); err != nil {
		return "", err
	}
	withFloats(state, isChangedByFloat)
	// splitVersion has removed versionField, unless the stored JSON writes that name with escapes.
	delete(state, versionField)
	state, err := v.Migrate(state, from)
	if err != nil {
		return "", err
	}
	if state == nil {
		return "", errors.New("it has returned a nil map")
	}
	if _, found := state[versionField]; found {
		return "", errors.New("it has set the reserved field " + versionField)
	}
	return encode(state)
}

// splitVersion returns a stored state without versionField, and its version. The version is 1 if that field is absent,
// or is not an integer above 1.
func splitVersion(stored string) (text string, version int) {
	if !strings.Contains(stored, versionField) {
		return stored, 1
	}
	// The fast path: Stamp writes the version first, so it can be cut off without parsing the state.
	if after, found := strings.CutPrefix(stored, versionStart); found && !strings.Contains(after, versionField) {
		digits, rest, _ := strings.Cut(after, ",")
		if version, err := strconv.Atoi(digits); err == nil && version > 1 && digits[0] > '0' && strings.HasPrefix(rest, `"`) {
			return "{" + rest, version
		}
	}
	object := parseObject(stored)
	if object.member(versionField) == nil {
		return stored, 1
	}
	var members []string
	for _, member := range object.members {
		if member.name != versionField {
			members = append(members, member.withText(member.text))
		}
	}
	number, err := strconv.ParseFloat(object.member(versionField).text, 64)
	if err != nil || number != math.Trunc(number) || number < 1 {
		return objectOf(members), 1
	}
	return objectOf(members), int(min(number, math.MaxInt32))
}

// hasVersionField reports whether a JSON object, which must have no white space, has versionField at its top level.
func hasVersionField(text string) bool {
	return strings.Contains(text, versionField) && parse(text).member(versionField) != nil
}

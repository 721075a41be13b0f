package statejson

import (
	"fmt"
	"reflect"
	"slices"
)

// CheckNoRename fails if the step would get a zero or initial value in place of one that is stored under another name.
// The sign is a missing field and an unknown one that are in the same object, or have the same name. A reader does not
// call it, since its type may declare only the fields that it needs.
func (l Loaded[T]) CheckNoRename() error {
	if len(l.Undeclared()) == 0 {
		return nil
	}
	gaps := fieldGaps{dropped: l.codec.dropped, missing: map[string]string{}}
	if err := gaps.search(l.stored, parse(l.before), ""); err != nil {
		return err
	}
	for _, unknown := range gaps.unknown {
		if missing, found := gaps.missing[unknown.name]; found {
			return renameError(missing, unknown.path)
		}
	}
	return nil
}

// fieldGaps has the differences between the names in a stored state and those that its type declares.
type fieldGaps struct {
	dropped []string
	// The paths of the missing fields, by their names.
	missing map[string]string
	unknown []struct{ name, path string }
}

// search fails for an object with a missing and an unknown field. loaded is the encoding of the loaded state, so a field
// that the type omits, as with "omitempty", is not missing.
func (g *fieldGaps) search(stored, loaded *node, path string) error {
	if !stored.hasBoundParts || loaded == nil {
		return nil
	}
	for i := range min(len(stored.elements), len(loaded.elements)) {
		if err := g.search(stored.elements[i], loaded.elements[i], joinPath(path, "*")); err != nil {
			return err
		}
	}
	missing := ""
	for _, member := range loaded.members {
		if withoutPointers(stored.typ).Kind() == reflect.Struct && stored.member(member.name) == nil {
			if g.missing[member.name] = joinPath(path, member.name); missing == "" {
				missing = g.missing[member.name]
			}
		}
	}
	for _, member := range stored.members {
		switch {
		case member.field != nil:
			if err := g.search(member, loaded.member(member.name), pathOf(member, path)); err != nil {
				return err
			}
		case slices.Contains(g.dropped, member.name):
		case missing != "":
			return renameError(missing, pathOf(member, path))
		default:
			g.unknown = append(g.unknown, struct{ name, path string }{member.name, pathOf(member, path)})
		}
	}
	return nil
}

func renameError(missing, unknown string) error {
	const fix = "after a rename raise Version and Migrate, or after a removal list the old name in DroppedFields"
	return fmt.Errorf("lacks the field %.*q, and has the unknown field %.*q: %s", maxPathLength, missing, maxPathLength, unknown, fix)
}

package statejson

import (
	"reflect"
	"slices"
)

// losses finds the stored values that a handler's call (a step) would lose by accident: fields that the state's Go type
// lacks, and values that it holds only roughly, such as a long number. In a path, a list's elements and a map's entries
// are "*". In this file, stored is a stored value, and before is its Go type's encoding before the step.
type losses struct {
	// The names of the unknown fields that may be lost.
	dropped []string
	// The first loss, or nil.
	first *misfit
	// The values that the step has removed, and that differ from their stored form.
	removed []removal
	// The values that the step has added, and the objects that it has changed. Either may be a removed value in a new
	// place.
	added, changed []*node
}

type removal struct {
	stored, before *node
	path           string
	// The marks that all remaining elements of its list have.
	common []string
}

// typedText identifies a value that a step has moved without changing it.
type typedText struct {
	typ  reflect.Type
	text string
}

func typedTextOf(typ reflect.Type, text string) typedText {
	if typ != nil {
		typ = withoutPointers(typ)
	}
	return typedText{typ, text}
}

func (l *losses) noteLost(stored, before *node, path string) {
	if l.first == nil {
		l.first = l.lossIn(stored, before, path)
	}
}

func (l *losses) noteRemoved(removed removal) {
	if removed.before != nil && removed.stored.text != removed.before.text {
		l.removed = append(l.removed, removed)
	}
}

// lossIn returns the first stored value that before lacks or has only roughly, or nil.
func (l *losses) lossIn(stored, before *node, path string) *misfit {
	const keep = `give the objects of its list or map a field "id", `
	if before != nil && stored.text == before.text {
		return nil
	}
	if before != nil && (stored.text == "null" && stored.typ != nil || isRoundedTo(stored.text, before.text)) {
		return &misfit{path, "another value than the stored null or long number", keep + "or use a pointer or a wider type"}
	}
	for _, member := range stored.members {
		if seen := before.member(member.name); seen != nil || member.typ != nil {
			if found := l.lossIn(member, seen, pathOf(member, path)); found != nil {
				return found
			}
		} else if !slices.Contains(l.dropped, member.name) {
			fix := keep + "add the field to the type, or to lose it, list its name in DroppedFields"
			return &misfit{pathOf(member, path), "no place for the stored value", fix}
		}
	}
	for i, element := range stored.elements {
		if before != nil && i < len(before.elements) {
			if found := l.lossIn(element, before.elements[i], joinPath(path, "*")); found != nil {
				return found
			}
		}
	}
	return nil
}

// findMoved returns the stored JSON of each removed object that the step has added elsewhere unchanged. It notes a loss
// if a new object of the same type may be a changed copy of a removed one. Otherwise the step has removed the object on
// purpose, and its fields go with it. The new state must be bound to its type.
func (l *losses) findMoved() map[typedText]string {
	addedTexts, changedTexts, addedMarks := map[typedText]bool{}, map[typedText]bool{}, map[reflect.Type]*markIndex{}
	var collect func(n *node)
	collect = func(n *node) {
		if key := typedTextOf(n.typ, n.text); n.isObject() {
			if addedTexts[key] = true; addedMarks[key.typ] == nil {
				addedMarks[key.typ] = newMarkIndex()
			}
			addedMarks[key.typ].add(marksOf(n))
		}
		for _, part := range slices.Concat(n.members, n.elements) {
			collect(part)
		}
	}
	for _, n := range l.added {
		collect(n)
	}
	for _, n := range l.changed {
		changedTexts[typedTextOf(n.typ, n.text)] = true
	}
	moved := map[typedText]string{}
	for queue := l.removed; len(queue) > 0; queue = queue[1:] {
		r := queue[0]
		if r.before == nil || r.stored.text == r.before.text {
			continue
		}
		key, old := typedTextOf(r.stored.typ, r.before.text), marksOf(r.before)
		switch other, isTaken := moved[key]; {
		case addedTexts[key] && (!isTaken || other == r.stored.text):
			moved[key] = r.stored.text
		case addedTexts[key], changedTexts[key], addedMarks[key.typ].mayHaveCopyOf(old, r.common):
			l.noteLost(r.stored, r.before, r.path)
		default:
			for _, member := range r.stored.members {
				queue = append(queue, removal{member, r.before.member(member.name), pathOf(member, r.path), nil})
			}
			for i := range min(len(r.stored.elements), len(r.before.elements)) {
				queue = append(queue, removal{r.stored.elements[i], r.before.elements[i], joinPath(r.path, "*"), nil})
			}
		}
	}
	return moved
}

// appendUndeclared appends the paths of the stored fields that their Go struct lacks, except the dropped names.
// binding.bind must have set the types in stored. It skips types with their own JSON methods, which may read any field.
func appendUndeclared(paths, dropped []string, stored *node, path string) []string {
	if len(stored.members)+len(stored.elements) == 0 || stored.typ == nil {
		return paths
	}
	if t := withoutPointers(stored.typ); t.Kind() == reflect.Interface || convertsItself(t) {
		return paths
	}
	for _, member := range stored.members {
		if memberPath := pathOf(member, path); member.typ != nil {
			paths = appendUndeclared(paths, dropped, member, memberPath)
		} else if !slices.Contains(paths, memberPath) && !slices.Contains(dropped, member.name) {
			paths = append(paths, memberPath)
		}
	}
	for _, element := range stored.elements {
		paths = appendUndeclared(paths, dropped, element, joinPath(path, "*"))
	}
	return paths
}

// pathOf returns the path of a member, given the path of its object. A map's key becomes "*", since it is the user's
// data, and paths are logged.
func pathOf(member *node, path string) string {
	if member.isEntry() {
		return joinPath(path, "*")
	}
	return joinPath(path, member.name)
}

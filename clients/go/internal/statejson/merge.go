package statejson

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// merger applies the changes of a handler's call (a step) to the stored JSON, and keeps the rest of that JSON, such as
// fields that the Go type lacks. Its methods take three forms of one value: stored is the stored JSON, and before and
// after are the Go value's encodings before and after the step.
type merger struct {
	losses
	// The stored JSON of the objects that the step has moved to another list, map or field.
	moved map[typedText]string
}

// mergeState returns the JSON to store for a state of this type. It fails if the step would lose a stored value by
// accident.
func mergeState(stored, before, after *node, t reflect.Type, dropped []string) (string, error) {
	m := merger{losses: losses{dropped: dropped}}
	merged := m.merge(stored, before, after, "")
	if len(m.removed) > 0 {
		// The new state is an encoding of its type, so it fits. The call only sets the types in after.
		_, _ = byExactName.bind(after, t)
		if moved := m.findMoved(); len(moved) > 0 {
			merged = (&merger{moved: moved}).merge(stored, before, after, "")
		}
	}
	if m.first != nil {
		return "", m.first
	}
	return merged, nil
}

// merge returns the JSON to store for one value. before is nil if the encoding before the step omitted the value.
func (m *merger) merge(stored, before, after *node, path string) string {
	switch {
	case before != nil && before.text == after.text:
		return stored.text
	case stored.isObject() && after.isObject() && (path == "" || !marksOf(stored).hasOtherID(marksOf(after))):
		m.changed = append(m.changed, after)
		return m.mergeObjects(stored, before, after, path)
	case stored.isList() && before.isList() && after.isList() && len(stored.elements) <= len(before.elements):
		return m.mergeLists(stored.elements, before.elements, after.elements, joinPath(path, "*"))
	}
	m.noteRemoved(removal{stored, before, path, nil})
	return m.add(after)
}

// add returns the JSON to store for a value that has no stored form in its own place.
func (m *merger) add(after *node) string {
	if m.moved == nil {
		m.added = append(m.added, after)
		return after.text
	}
	if stored, found := m.moved[typedTextOf(after.typ, after.text)]; found {
		return stored
	}
	return after.rebuilt(func(_ int, part *node) string { return m.add(part) })
}

// mergeObjects merges the members of after with their stored forms, and keeps the stored members that the type lacks.
// A member that is in before but not in after is dropped: the step has removed it, or zeroed it under "omitempty".
func (m *merger) mergeObjects(stored, before, after *node, path string) string {
	var members []string
	for _, member := range after.members {
		if old := stored.member(member.name); old != nil {
			members = append(members, old.withText(m.merge(old, before.member(member.name), member, pathOf(old, path))))
		} else {
			members = append(members, member.withText(m.add(member)))
		}
	}
	for _, old := range stored.members {
		seen := before.member(old.name)
		switch {
		case after.member(old.name) != nil:
		case seen == nil:
			members = append(members, old.withText(old.text))
		case !old.isEntry() && old.typ != nil && old.typ.Kind() == reflect.Struct && old.isObject():
			// A field of a struct type is never really removed: the step has zeroed it, and "omitzero" has omitted it.
			// So keep the stored members inside it that its type lacks.
			if rest := m.mergeObjects(old, seen, &node{}, pathOf(old, path)); rest != "{}" {
				members = append(members, old.withText(rest))
			}
		default:
			m.noteRemoved(removal{old, seen, pathOf(old, path), nil})
		}
	}
	return objectOf(members)
}

// mergeLists gives each unchanged element its stored text, even if it has moved within the list. A changed element
// is merged with its stored form if its marks show which that is.
func (m *merger) mergeLists(stored, before, after []*node, path string) string {
	origins := originsOf(before, after)
	if isChangedInPlace(origins, before, after) {
		for i := range origins {
			if origins[i] >= 0 {
				origins[i] = i
			}
		}
	} else {
		forgetAmbiguous(origins, stored, before, after)
	}
	m.pairChanged(origins, stored, before, after, path)
	elements := make([]string, len(after))
	for i, element := range after {
		switch origin := origins[i]; {
		case origin < 0 || origin >= len(stored):
			elements[i] = m.add(element)
		case element.isObject() || element.isList() || stored[origin].typ != nil:
			elements[i] = m.merge(stored[origin], before[origin], element, path)
		default:
			elements[i] = element.text
		}
	}
	return listOf(elements)
}

// unpaired is an element that a step has removed from a list, or added to it. A changed element looks like both.
type unpaired struct {
	*node
	marks
	index int
	// The number of elements before it that the list has both before and after the step.
	gap int
}

func unpairedIn(elements []*node, isPaired func(index int) bool) (found []unpaired) {
	for i, element := range elements {
		if !isPaired(i) {
			found = append(found, unpaired{element, marksOf(element), i, i - len(found)})
		}
	}
	return found
}

// identity is equal for an element before and after a change: its id, or else its place and its texts. It is "" if
// nothing shows which element this is.
func (u unpaired) identity() string {
	if u.id == "" && (u.isList() || len(u.texts) > 0) {
		return "@" + strconv.Itoa(u.gap) + strings.Join(u.texts, ",")
	}
	return u.id
}

// pairChanged sets the origins of the changed elements. It notes a loss if a new element has taken the place of a stored
// one, and may or may not be that element after a change.
func (m *merger) pairChanged(origins []int, stored, before, after []*node, path string) {
	isKept := make([]bool, len(before))
	var kept []*node
	for _, origin := range origins {
		if origin >= 0 {
			isKept[origin], kept = true, append(kept, before[origin])
		}
	}
	removed := unpairedIn(before[:len(stored)], func(i int) bool { return isKept[i] })
	if len(removed) == 0 {
		return
	}
	added := unpairedIn(after, func(i int) bool { return origins[i] >= 0 })
	byIdentity := map[string][]int{}
	for i, old := range removed {
		if marksOf(stored[old.index]).id == "" {
			// The type's decoder has made up the id, so a second load has another one.
			old.id, removed[i].id = "", ""
		}
		if identity := old.identity(); identity != "" {
			byIdentity[identity] = append(byIdentity[identity], old.index)
		}
	}
	for _, element := range added {
		alike := byIdentity[element.identity()]
		if _, isInPlace := slices.BinarySearch(alike, element.index); isInPlace && len(before) == len(after) {
			alike = []int{element.index}
		}
		if len(alike) == 1 && !isKept[alike[0]] {
			origins[element.index], isKept[alike[0]] = alike[0], true
		}
	}
	common, others := commonMarks(kept), successorsOf(added, origins)
	for _, old := range removed {
		if isKept[old.index] || stored[old.index].text == old.text {
			continue
		}
		if others.mayReplace(old) {
			m.noteLost(stored[old.index], old.node, path)
		} else {
			m.noteRemoved(removal{stored[old.index], old.node, path, common})
		}
	}
}

// successors has the added elements of a list that have no origin.
type successors struct {
	gaps   map[int]bool
	places map[place]bool
	texts  map[string]bool
}

// place is the gap of an element, and its id or "".
type place struct {
	gap int
	id  string
}

func successorsOf(added []unpaired, origins []int) successors {
	s := successors{map[int]bool{}, map[place]bool{}, map[string]bool{}}
	for _, element := range added {
		if origins[element.index] < 0 {
			s.gaps[element.gap], s.places[place{element.gap, element.id}], s.texts[element.text] = true, true, true
		}
	}
	return s
}

// mayReplace reports whether an element equals old, or has its place and no other id.
func (s successors) mayReplace(old unpaired) bool {
	isInItsPlace := old.id == "" && s.gaps[old.gap] || s.places[place{old.gap, old.id}] || s.places[place{old.gap, ""}]
	return isInItsPlace && (old.isObject() || old.isList()) || s.texts[old.text]
}

// withOnly returns the JSON of after, with the scalars of merged, and with those of its further members that isKept
// accepts.
func withOnly(merged, after *node, isKept func(name string) bool) string {
	switch {
	case merged.isList() && after.isList() && len(merged.elements) == len(after.elements):
		return after.rebuilt(func(i int, element *node) string { return withOnly(merged.elements[i], element, isKept) })
	case merged.isObject() && after.isObject():
		text := after.rebuilt(func(_ int, member *node) string { return withOnly(merged.member(member.name), member, isKept) })
		for _, member := range merged.members {
			if after.member(member.name) == nil && isKept(member.name) {
				text = withMember(text, member.withText(member.text))
			}
		}
		return text
	case merged == nil || merged.isList() || merged.isObject() || after.isList() || after.isObject():
		return after.text
	}
	return merged.text
}

// originsOf returns for each element of after its origin: the index of an equal element in before, or -1. It uses each
// index once. It first pairs the elements in the common prefix and suffix of the two lists, and then the remaining
// equal elements in their order.
func originsOf(before, after []*node) []int {
	origins := make([]int, len(after))
	start, beforeEnd, afterEnd := 0, len(before), len(after)
	for start < min(beforeEnd, afterEnd) && before[start].text == after[start].text {
		origins[start] = start
		start++
	}
	for start < min(beforeEnd, afterEnd) && before[beforeEnd-1].text == after[afterEnd-1].text {
		beforeEnd, afterEnd = beforeEnd-1, afterEnd-1
		origins[afterEnd] = beforeEnd
	}
	unused := map[string][]int{}
	for i := start; i < beforeEnd; i++ {
		unused[before[i].text] = append(unused[before[i].text], i)
	}
	for i := start; i < afterEnd; i++ {
		origins[i] = -1
		if positions := unused[after[i].text]; len(positions) > 0 {
			origins[i], unused[after[i].text] = positions[0], positions[1:]
		}
	}
	return origins
}

// isChangedInPlace reports whether a list has kept its length, and each unchanged element its position.
func isChangedInPlace(origins []int, before, after []*node) bool {
	if len(before) != len(after) {
		return false
	}
	for i, origin := range origins {
		if origin >= 0 && before[i].text != after[i].text {
			return false
		}
	}
	return true
}

// forgetAmbiguous sets an element's origin to -1 where it would be a guess. Say two stored elements differ only in
// fields that the Go type lacks, and the step removes one: nothing shows which is left, and a wrong guess would give it
// the other's fields. If the step has only appended, all origins stay.
func forgetAmbiguous(origins []int, stored, before, after []*node) {
	isEqual := func(a, b *node) bool { return a.text == b.text }
	if len(after) >= len(before) && slices.EqualFunc(before, after[:len(before)], isEqual) {
		return
	}
	storedText, differs, growth := map[string]string{}, map[string]bool{}, map[string]int{}
	for i, element := range stored {
		known := before[i].text
		if other, found := storedText[known]; found && other != element.text {
			differs[known] = true
		}
		storedText[known] = element.text
	}
	for _, element := range before {
		growth[element.text]--
	}
	for _, element := range after {
		growth[element.text]++
	}
	for i, element := range after {
		if differs[element.text] && growth[element.text] != 0 {
			origins[i] = -1
		}
	}
}

package statejson

import (
	"slices"
	"strings"
)

// marks has the values that say which thing an object is, such as one line of an order before and after a step. Empty
// values, such as "" and 0, do not count. The other clients have the same rules, which src/portable/values/DESIGN.md explains.
type marks struct {
	// The JSON of the field id, or "".
	id string
	// The texts and the references to other things, each as "name":value.
	texts []string
	// Like texts, but the numbers if there is no text.
	values []string
}

func marksOf(object *node) (m marks) {
	for _, member := range object.members {
		if member.isObject() || member.isList() || slices.Contains([]string{`""`, "0", "false", "null"}, member.text) {
			continue
		}
		name, mark := member.name, member.withText(member.text)
		if strings.EqualFold(strings.TrimPrefix(name, "_"), "id") {
			m.id = member.text
		}
		if member.text[0] == '"' || strings.HasSuffix(name, "_id") || strings.HasSuffix(name, "Id") || strings.HasSuffix(name, "ID") {
			m.texts = append(m.texts, mark)
		}
		m.values = append(m.values, mark)
	}
	if len(m.texts) > 0 {
		m.values = m.texts
	}
	return m
}

func (m marks) hasOtherID(other marks) bool { return m.id != "" && other.id != "" && m.id != other.id }

// markIndex has the marks of many objects, so a search need not compare each pair.
type markIndex struct{ ids, values, valuesWithoutID map[string]bool }

func newMarkIndex() *markIndex {
	return &markIndex{map[string]bool{}, map[string]bool{}, map[string]bool{}}
}

func (x *markIndex) add(m marks) {
	x.ids[m.id] = true
	for _, value := range m.values {
		x.values[value] = true
		if m.id == "" {
			x.valuesWithoutID[value] = true
		}
	}
}

// mayHaveCopyOf reports whether an object has the same id. Where one of two has no id, a shared value that is not among
// the common ones counts. x may be nil.
func (x *markIndex) mayHaveCopyOf(old marks, common []string) bool {
	if x == nil {
		return false
	}
	values := x.values
	if old.id != "" {
		values = x.valuesWithoutID
	}
	isShared := func(value string) bool { return values[value] && !slices.Contains(common, value) }
	return old.id != "" && x.ids[old.id] || slices.ContainsFunc(old.values, isShared)
}

// commonMarks returns the values that all these objects have, such as one currency. They do not tell one from another.
func commonMarks(objects []*node) (common []string) {
	for i, object := range objects {
		values := marksOf(object).values
		if i == 0 {
			common = values
		} else if common = slices.DeleteFunc(common, func(mark string) bool { return !slices.Contains(values, mark) }); len(common) == 0 {
			break
		}
	}
	return common
}

package statejson

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
)

// maxScannedMembers is the number of members up to which an object is searched linearly. For so few, building a map
// would take more time than it saves.
const maxScannedMembers = 8

// node is a parsed JSON value that keeps its text, and the order of its members. The method binding.bind later matches
// it to a Go type.
type node struct {
	// The value's JSON, without white space.
	text     string
	elements []*node
	members  []*node
	// An index of the members. It is nil for an object with at most maxScannedMembers.
	byName map[string]*node

	// For a member of an object: its name, and that name as it is written in the JSON, with quotes and escapes.
	name, quotedName string
	// The Go type into which the value decodes, set by bind. It is nil for a member that matches no field, and for the
	// values inside an any, or inside a type with its own method for decoding.
	typ reflect.Type
	// The struct field into which this member decodes, set by bind, or nil. The entries of a map share a made-up field
	// whose isRest is true, which marks them for isEntry.
	field *field
	// Whether bind has also set the types of the value's members or elements.
	hasBoundParts bool
}

// parseObject returns nil unless the text is a JSON object.
func parseObject(text string) *node {
	if value := parseValue([]byte(text)); value.isObject() {
		return value
	}
	return nil
}

// parseValue returns nil unless the data is JSON.
func parseValue(data []byte) *node {
	var compact bytes.Buffer
	if json.Compact(&compact, data) != nil {
		return nil
	}
	return parse(compact.String())
}

// parse returns the value at the start of a valid JSON text without white space.
func parse(text string) *node {
	if text[0] != '{' && text[0] != '[' {
		return &node{text: text[:scalarLength(text)]}
	}
	n, end := &node{}, 1
	for text[end] != '}' && text[end] != ']' {
		if text[end] == ',' {
			end++
		}
		if text[0] == '[' {
			element := parse(text[end:])
			n.elements, end = append(n.elements, element), end+len(element.text)
			continue
		}
		quotedName := text[end : end+scalarLength(text[end:])]
		end += len(quotedName) + len(":")
		member := parse(text[end:])
		member.quotedName, member.name, end = quotedName, unquote(quotedName), end+len(member.text)
		n.add(member)
	}
	n.text = text[:end+1]
	return n
}

func scalarLength(text string) int {
	if text[0] != '"' {
		if end := strings.IndexAny(text, ",]}"); end >= 0 {
			return end
		}
		return len(text)
	}
	end := 1
	for ; text[end] != '"'; end++ {
		if text[end] == '\\' {
			end++
		}
	}
	return end + 1
}

func unquote(quoted string) string {
	name := quoted[1 : len(quoted)-1]
	if strings.Contains(name, `\`) {
		_ = json.Unmarshal([]byte(quoted), &name) // the text is valid
	}
	return name
}

// add adds a member. If two members have the same name, the last one counts, as in the clients for Python and Node.
func (n *node) add(member *node) {
	if earlier := n.member(member.name); earlier != nil {
		*earlier = *member
		return
	}
	if n.members = append(n.members, member); len(n.members) <= maxScannedMembers {
		return
	}
	if n.byName == nil {
		n.byName = map[string]*node{}
	}
	for _, each := range n.members[len(n.byName):] {
		n.byName[each.name] = each
	}
}

// member returns the member with this name. It returns nil if there is none, or if n is nil.
func (n *node) member(name string) *node {
	if n == nil {
		return nil
	}
	if n.byName != nil {
		return n.byName[name]
	}
	for _, member := range n.members {
		if member.name == name {
			return member
		}
	}
	return nil
}

func (n *node) isObject() bool { return n != nil && n.text[0] == '{' }

func (n *node) isList() bool { return n != nil && n.text[0] == '[' }

// isEntry reports whether this member decodes into a map. Its name is then the user's data, and not that of a field.
func (n *node) isEntry() bool { return n.field != nil && n.field.isRest }

// unquoted returns the value's JSON. If the field's tag has the option "string", it returns the JSON inside the string,
// such as 12 for "12".
func (n *node) unquoted() string {
	if n.field == nil || !n.field.isQuoted || n.text[0] != '"' || convertsItself(withoutPointers(n.typ)) {
		return n.text
	}
	return unquote(n.text)
}

func withoutPointers(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// withText returns the JSON of this member, "name":value, with text as its value.
func (n *node) withText(text string) string { return n.quotedName + ":" + text }

// rebuilt returns the JSON of this value, with the result of textOf for each of its members or elements.
func (n *node) rebuilt(textOf func(index int, part *node) string) string {
	var parts []string
	for i, member := range n.members {
		parts = append(parts, member.withText(textOf(i, member)))
	}
	for i, element := range n.elements {
		parts = append(parts, textOf(i, element))
	}
	if len(parts) == 0 {
		return n.text
	}
	return n.text[:1] + strings.Join(parts, ",") + n.text[len(n.text)-1:]
}

func objectOf(members []string) string { return "{" + strings.Join(members, ",") + "}" }

func listOf(elements []string) string { return "[" + strings.Join(elements, ",") + "]" }

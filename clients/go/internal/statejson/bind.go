package statejson

import (
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

const storedFix = "put a valid state, which keeps the key's alarms"

// Python writes 3.0 for a number that other languages write as 3. With more digits, a float may have been rounded.
var wholeFloat = regexp.MustCompile(`^-?\d{1,15}\.0$`)

// binding is a way to give the members of an object to the fields of a struct.
type binding int

const (
	// For states, where a name in another case belongs to another field of other code.
	byExactName binding = iota
	// For arguments and results. It usually ignores case.
	likeEncodingJSON
)

// bind gives a value and its parts their Go types. It returns the JSON for the decoder, which lacks the members without
// a field: encoding/json would take a name that differs only in case. It fails where the decoder would lose data in silence.
func (b binding) bind(n *node, t reflect.Type) (known string, found *misfit) {
	n.typ, t = t, withoutPointers(t)
	switch kind := t.Kind(); {
	case decodesItself(t), b == byExactName && convertsItself(t):
	case kind == reflect.Struct && n.isObject():
		b.assignFields(n, fieldsOf(t))
		return b.bindMembers(n)
	case kind == reflect.Map && n.isObject():
		entries := &field{typ: t, isRest: true}
		for _, member := range n.members {
			member.field = entries
		}
		return b.bindMembers(n)
	case kind == reflect.Array && len(n.elements) > t.Len():
		return "", &misfit{what: fmt.Sprintf("more than %d elements", t.Len()), fix: "make the array longer, or " + storedFix}
	case (kind == reflect.Slice || kind == reflect.Array) && n.isList():
		return b.bindElements(n, t.Elem())
	case (kind == reflect.Float32 || kind == reflect.Float64) && isRoundedByFloat(n.unquoted()):
		return "", &misfit{what: "an integer that a float would round", fix: "give the field the type int64 or json.Number"}
	case reflect.Int <= kind && kind <= reflect.Uint64 && wholeFloat.MatchString(n.text):
		return strings.TrimSuffix(n.text, ".0"), nil
	}
	return n.text, nil
}

// assignFields gives each field at most one member: that with its exact name, or else the last one.
func (b binding) assignFields(object *node, fields *structFields) {
	var inexact map[*field]*node
	for _, member := range object.members {
		if member.field = fields.exact(member.name); member.field != nil || b == byExactName {
			continue
		}
		if f := fields.receiverOf(member.name); f != nil && object.member(f.name) == nil {
			if inexact == nil {
				inexact = map[*field]*node{}
			}
			inexact[f] = member
		}
	}
	for f, member := range inexact {
		member.field = f
	}
}

func (b binding) bindMembers(object *node) (string, *misfit) {
	object.hasBoundParts = true
	known := make([]string, 0, len(object.members))
	for _, member := range object.members {
		if member.field == nil {
			continue
		}
		text, found := b.bind(member, member.field.memberType())
		if found != nil {
			return "", found.under(member.name)
		}
		known = append(known, member.withText(text))
	}
	return objectOf(known), nil
}

func (b binding) bindElements(list *node, elementType reflect.Type) (string, *misfit) {
	list.hasBoundParts = true
	known := make([]string, len(list.elements))
	for i, element := range list.elements {
		var found *misfit
		if known[i], found = b.bind(element, elementType); found != nil {
			return "", found.under(strconv.Itoa(i))
		}
	}
	return listOf(known), nil
}

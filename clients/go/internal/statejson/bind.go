package statejson

import (
	"fmt"
	"reflect"
	"strconv"
)

const storedFix = "put a valid state, or delete the key"

// bind gives a stored value and its parts their Go types. It returns the JSON for the decoder, which lacks the fields
// that the types lack: encoding/json would take a name that differs only in case. It fails where the decoder would lose
// data in silence.
func (n *node) bind(t reflect.Type) (known string, found *misfit) {
	n.typ, t = t, withoutPointers(t)
	switch kind := t.Kind(); {
	case convertsItself(t):
	case kind == reflect.Struct && n.isObject():
		return bindMembers(n.members, fieldsOf(t).exact)
	case kind == reflect.Map && n.isObject():
		entries := &field{typ: t, isRest: true}
		return bindMembers(n.members, func(string) *field { return entries })
	case kind == reflect.Array && len(n.elements) > t.Len():
		return "", &misfit{what: fmt.Sprintf("more than %d elements", t.Len()), fix: "make the array longer, " + storedFix}
	case (kind == reflect.Slice || kind == reflect.Array) && n.isList():
		return n.bindList(t.Elem())
	case (kind == reflect.Float32 || kind == reflect.Float64) && isRoundedByFloat(n.text):
		return "", &misfit{what: "an integer that a float would round", fix: "give the field the type int64 or json.Number"}
	}
	return n.text, nil
}

// bindMembers omits the members that have no field.
func bindMembers(members []*node, fieldOf func(name string) *field) (string, *misfit) {
	var known []string
	for _, member := range members {
		f := fieldOf(member.name)
		if f == nil {
			continue
		}
		member.isEntry = f.isRest
		text, found := member.bind(f.memberType())
		if found != nil {
			return "", found.under(member.name)
		}
		known = append(known, member.withText(text))
	}
	return objectOf(known), nil
}

func (n *node) bindList(elementType reflect.Type) (string, *misfit) {
	known := make([]string, len(n.elements))
	for i, element := range n.elements {
		var found *misfit
		if known[i], found = element.bind(elementType); found != nil {
			return "", found.under(strconv.Itoa(i))
		}
	}
	return listOf(known), nil
}

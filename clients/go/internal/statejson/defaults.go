package statejson

import "reflect"

// withNestedDefaults returns the JSON of a stored value of the type t, in which the nested structs have the fields that
// they lack from the initial value. A field that JSON may omit stays absent, since a step may have set it to zero. So
// does an entry of a map, which a step may have deleted.
func withNestedDefaults(stored, initial *node, t reflect.Type) string {
	if !isPlainStruct(t) {
		return stored.text
	}
	fields := fieldsOf(withoutPointers(t)).byName
	return stored.rebuilt(func(_ int, member *node) string {
		f, own := fields[member.name], initial.member(member.name)
		if f == nil || !own.isObject() || !member.isObject() || !isPlainStruct(f.typ) {
			return member.text
		}
		text := withNestedDefaults(member, own, f.typ)
		for _, each := range own.members {
			nested := fieldsOf(withoutPointers(f.typ)).byName[each.name]
			if nested != nil && !nested.isOptional && !nested.isBehindPointer && member.member(each.name) == nil {
				text = withMember(text, each.withText(each.text))
			}
		}
		return text
	})
}

// isPlainStruct reports whether the members of a type's JSON are the fields of a struct.
func isPlainStruct(t reflect.Type) bool {
	t = withoutPointers(t)
	return t.Kind() == reflect.Struct && !convertsItself(t)
}

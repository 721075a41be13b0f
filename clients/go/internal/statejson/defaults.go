package statejson

import "reflect"

// withNestedDefaults returns the JSON of a stored value of the type t, in which the nested structs have the fields that
// they lack from the initial value. A struct in a map gets them from the initial entry with the same key. A field that
// JSON may omit stays absent, since a step may have set it to zero. So does an entry of a map, which a step may have deleted.
func withNestedDefaults(stored, initial *node, t reflect.Type) string {
	return stored.rebuilt(func(_ int, member *node) string {
		memberType, own := typeOfMember(t, member.name), initial.member(member.name)
		if memberType == nil || !own.isObject() || !member.isObject() {
			return member.text
		}
		text := withNestedDefaults(member, own, memberType)
		for _, each := range own.members {
			nested := structField(memberType, each.name)
			if nested != nil && !nested.isOptional && !nested.isBehindPointer && member.member(each.name) == nil {
				text = withMember(text, each.withText(each.text))
			}
		}
		return text
	})
}

// typeOfMember returns the type of a struct's field or of a map's entry. It returns nil if t has neither.
func typeOfMember(t reflect.Type, name string) reflect.Type {
	if f := structField(t, name); f != nil {
		return f.typ
	}
	if t = withoutPointers(t); t.Kind() == reflect.Map && !convertsItself(t) {
		return t.Elem()
	}
	return nil
}

// structField returns the field with this name. It returns nil unless the members of t's JSON are the fields of a struct.
func structField(t reflect.Type, name string) *field {
	if t = withoutPointers(t); t.Kind() != reflect.Struct || convertsItself(t) {
		return nil
	}
	return fieldsOf(t).byName[name]
}

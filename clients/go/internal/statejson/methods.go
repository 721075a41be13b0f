package statejson

import (
	"encoding"
	"encoding/json"
	"reflect"
	"sync"
)

// conversions says whether a type has its own methods for encoding and for decoding, such as MarshalJSON and
// UnmarshalText.
type conversions struct{ encodes, decodes bool }

var conversionsByType sync.Map

// conversionsOf reports whether t has methods with which encoding/json encodes or decodes it. Methods that only the
// pointer type *t has do not count.
func conversionsOf(t reflect.Type) conversions {
	// json.Number has such methods. They do not change its JSON, so they are ignored.
	if t.NumMethod() == 0 || withoutPointers(t) == reflect.TypeFor[json.Number]() {
		return conversions{}
	}
	if known, ok := conversionsByType.Load(t); ok {
		return known.(conversions)
	}
	found := conversions{
		encodes: implements[json.Marshaler](t) || implements[encoding.TextMarshaler](t) ||
			implements[encoding.TextAppender](t) || takesJSONText(t.MethodByName("MarshalJSONTo")),
		decodes: implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t) ||
			takesJSONText(t.MethodByName("UnmarshalJSONFrom")),
	}
	conversionsByType.Store(t, found)
	return found
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeFor[I]()) }

// takesJSONText reports whether the method's last parameter is from encoding/json/jsontext, as in the marshalers of
// encoding/json/v2. It compares the package's import path as a string, since a build may switch that
// package off.
func takesJSONText(method reflect.Method, exists bool) bool {
	return exists && method.Type.NumIn() > 0 && withoutPointers(method.Type.In(method.Type.NumIn()-1)).PkgPath() == "encoding/json/jsontext"
}

// convertsItself reports whether a type has methods that encoding/json calls, so its fields say nothing about its JSON.
func convertsItself(t reflect.Type) bool { return conversionsOf(reflect.PointerTo(t)) != conversions{} }

func decodesItself(t reflect.Type) bool { return conversionsOf(reflect.PointerTo(t)).decodes }

// hasEncoder reports whether a type has a method that encodes it. The methods of its pointer do not count.
func hasEncoder(t reflect.Type) bool { return conversionsOf(t).encodes }

// embeddedEncoder returns the embedded field from which a struct may have got its encoder, such as a time.Time.
func embeddedEncoder(t reflect.Type) (_ reflect.StructField, found bool) {
	if t.Kind() == reflect.Struct {
		for i := range t.NumField() {
			if f := t.Field(i); f.Anonymous && (hasEncoder(f.Type) || hasEncoder(reflect.PointerTo(f.Type))) {
				return f, true
			}
		}
	}
	return reflect.StructField{}, false
}

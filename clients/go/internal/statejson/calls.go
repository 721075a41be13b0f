package statejson

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"
)

// Raw is a valid JSON value that [Value.Decode] converts.
type Raw struct{ node *node }

// Null returns the JSON value null.
func Null() Raw { return Raw{&node{text: "null"}} }

// IsNull reports whether the value is null.
func (r Raw) IsNull() bool { return r.node.text == "null" }

// EncodeCall returns the message that calls a method, from the JSON of its arguments.
func EncodeCall(method string, args []string) []byte {
	return []byte(`{"method":` + quote(method) + `,"args":` + listOf(args) + "}")
}

// ParseCall returns the method and the arguments in a message of [EncodeCall]. Its error's text is meant to follow the
// words "the message".
func ParseCall(message []byte) (method string, args []Raw, err error) {
	if isTooDeep(message, callLevels) {
		return "", nil, ErrTooDeep
	}
	call := parseValid(message)
	if !call.isObject() {
		return "", nil, errors.New("is no JSON object in UTF-8")
	}
	name, list := call.member("method"), call.member("args")
	switch {
	case name == nil || name.text[0] != '"':
		return "", nil, errors.New(`has no string in the field "method"`)
	case list == nil && !slices.ContainsFunc(call.members, isNamedArgs):
	case !list.isList():
		return "", nil, errors.New(`has no list in the field "args"`)
	default:
		args = make([]Raw, len(list.elements))
		for i, element := range list.elements {
			args[i] = Raw{element}
		}
	}
	return unquote(name.text), args, nil
}

// isNamedArgs matches "args" in any case. A call with "Args" is refused, since it would otherwise run without its
// arguments.
func isNamedArgs(member *node) bool { return strings.EqualFold(member.name, "args") }

// ParseReply parses a reply, and reads an empty one as null. Its error's text is meant to follow the words "the
// reply".
func ParseReply(reply []byte) (Raw, error) {
	if len(reply) == 0 {
		return Null(), nil
	}
	if isTooDeep(reply, 0) {
		return Raw{}, ErrTooDeep
	}
	value := parseValid(reply)
	if value == nil {
		return Raw{}, errors.New("is no JSON in UTF-8")
	}
	return Raw{value}, nil
}

// parseValid returns nil unless the data is JSON in UTF-8.
func parseValid(data []byte) *node {
	if !utf8.Valid(data) {
		return nil
	}
	return parseValue(data)
}

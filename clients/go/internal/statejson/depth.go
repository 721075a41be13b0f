package statejson

import (
	"fmt"
	"strings"
)

// maxLevels is the maximum number of levels of objects and lists in a state, an argument or a result. The clients for
// Python and TypeScript have the same number.
const maxLevels = 100

// callLevels is the number of levels of a call around each argument: its object, and the list "args".
const callLevels = 2

// ErrTooDeep is the error for a value with too many levels. Its text is meant to follow the value's name.
var ErrTooDeep = fmt.Errorf("is nested too deeply, the limit is %d levels: use fewer levels", maxLevels)

// isTooDeep reports whether a JSON text exceeds maxLevels. outerLevels is the number of levels around the values.
func isTooDeep[Text string | []byte](text Text, outerLevels int) bool {
	limit := maxLevels + outerLevels
	if len(text) <= limit {
		return false
	}
	if text, isString := any(text).(string); isString && strings.Count(text, "[")+strings.Count(text, "{") <= limit {
		return false
	}
	levels, isInString := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			isInString = !isInString
		case c == '\\':
			i++
		case isInString:
		case c == ']' || c == '}':
			levels--
		case c == '[' || c == '{':
			if levels++; levels > limit {
				return true
			}
		}
	}
	return false
}

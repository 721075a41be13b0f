package hedgerow

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"hedgerow/internal/statejson"
)

// maxWarnedFields limits the fields that get a warning of one warningTopic. Without it, an object whose names are
// data would flood the log.
const maxWarnedFields = 100

const (
	unknownFieldWarning = "a stored state has a field that its type lacks: add it to the type, or to DroppedFields if you have removed it"
	unreadFieldWarning  = "a read or watch has skipped a stored field that the state's type lacks: add the field to the type, with exactly this name"

	absentArgumentWarning  = "a call lacks an argument, so the method gets nil: update the caller"
	surplusArgumentWarning = "a call has a null argument that the method lacks, so it is dropped: update this service"
)

// fieldWarnings logs each warning once for each subject and field.
type fieldWarnings struct {
	logger *slog.Logger
	warned *warnedFields
}

// warnedFields has the fields that have had a warning.
type warnedFields struct {
	mu     sync.Mutex
	fields map[warningTopic][]string
}

// warningTopic is a warning's text, and the prefix, argument or result that it is about.
type warningTopic struct{ warning, subject string }

// warnedInProcess remembers the warnings that callers and readers of actors have logged. Each prefix's handlers have
// their own record.
var warnedInProcess warnedFields

// callerWarnings returns the warnings of a method's caller. An offline actor has the default logger.
func callerWarnings(callee any) fieldWarnings {
	if handle, ok := callee.(interface{ logger() *slog.Logger }); ok {
		return fieldWarnings{handle.logger(), &warnedInProcess}
	}
	return fieldWarnings{slog.Default(), &warnedInProcess}
}

// warn logs the warning once for each of these fields of a prefix's states. prefix may be empty if w serves only one
// prefix.
func (w fieldWarnings) warn(warning, prefix, key string, fields ...string) {
	for _, field := range fields {
		if w.warned.isFirst(warningTopic{warning, prefix}, field) {
			w.logger.Warn(warning, "key", key, "field", field)
		}
	}
}

func (w fieldWarnings) warnOfAlterations(key string, alterations []statejson.Alteration) {
	for _, each := range alterations {
		w.warn(each.Warning, "", key, each.Path)
	}
}

// callPart is an argument or the result of a call.
type callPart struct {
	key, method string
	// The position of the argument, counted from 1, or 0 for the result.
	argument int
	// The name of the state's type. It keeps apart the warnings for two actors that have a method of the same name.
	actor string
}

func (w fieldWarnings) warnOfCall(part callPart, alterations ...statejson.Alteration) {
	for _, each := range alterations {
		value := "result"
		if part.argument > 0 {
			value = fmt.Sprint("argument ", part.argument)
		}
		if w.warned.isFirst(warningTopic{each.Warning, part.actor + "\n" + part.method + "\n" + value}, each.Path) {
			w.logger.Warn(each.Warning, "key", part.key, "method", part.method, "value", value, "field", each.Path)
		}
	}
}

func (w *warnedFields) isFirst(topic warningTopic, field string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.fields[topic]) == maxWarnedFields || slices.Contains(w.fields[topic], field) {
		return false
	}
	if w.fields == nil {
		w.fields = map[warningTopic][]string{}
	}
	// Clone the name, since a substring would keep its whole message in memory.
	w.fields[topic] = append(w.fields[topic], strings.Clone(field))
	return true
}

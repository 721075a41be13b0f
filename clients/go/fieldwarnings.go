package hedgerow

import (
	"log/slog"
	"slices"
	"sync"

	"hedgerow/internal/statejson"
)

// Maximum fields of one prefix that get one kind of warning. Stored names may be data, so their number has no other limit.
const maxWarnedFields = 100

const (
	lostFieldWarning    = "a step has dropped a stored field that the state's type lacks: add the field to the type"
	unknownFieldWarning = "a stored state has a field that its type lacks: if you have renamed or removed it, declare Version and Migrate"
)

// fieldWarnings logs each warning about the states of one prefix once for each field.
type fieldWarnings struct {
	logger *slog.Logger

	mu sync.Mutex
	// The fields that have had a warning, by its text.
	warned map[string][]string
}

func (w *fieldWarnings) warn(warning, key string, fields ...string) {
	for _, field := range fields {
		if w.isFirst(warning, field) {
			w.logger.Warn(warning, "key", key, "field", field)
		}
	}
}

func (w *fieldWarnings) warnOfAlterations(key string, alterations []statejson.Alteration) {
	for _, each := range alterations {
		w.warn(each.Warning, key, each.Path)
	}
}

func (w *fieldWarnings) isFirst(warning, field string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.warned[warning]) == maxWarnedFields || slices.Contains(w.warned[warning], field) {
		return false
	}
	if warning == unknownFieldWarning && slices.Contains(w.warned[lostFieldWarning], field) {
		return false // that warning has said more
	}
	w.warned[warning] = append(w.warned[warning], field)
	return true
}

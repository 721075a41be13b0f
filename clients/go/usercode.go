package hedgerow

// Calls of the user's functions. A panic stays a panic, but no other end of such a function harms the client.

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
)

var errGoexit = errors.New("the function has called runtime.Goexit, as t.Fatal does: return instead")

// callWatched calls f. If f ends the goroutine by runtime.Goexit, callWatched logs the stack, calls onExit, and does not
// return.
func callWatched(logger *slog.Logger, what string, f, onExit func()) {
	hasReturned := false
	defer func() {
		if hasReturned {
			return
		}
		if value := recover(); value != nil {
			panic(value) // keeps the stack of the first panic
		}
		logger.Error(what+" has not returned", "error", errGoexit, "stack", string(debug.Stack()))
		onExit()
	}()
	f()
	hasReturned = true
}

// callApart calls f in a goroutine of its own, and returns its result. runtime.Goexit is errGoexit.
func callApart(logger *slog.Logger, what string, f func() error) error {
	result := make(chan error, 1)
	go callWatched(logger, what, func() { result <- usableError(f()) }, func() { result <- errGoexit })
	return <-result
}

// notifyApart is callApart for a function without a result.
func notifyApart(logger *slog.Logger, what string, f func()) {
	_ = callApart(logger, what, func() error { f(); return nil }) // callWatched has logged the only error
}

// usableError replaces an error of the user's whose methods panic, as those of a nil pointer do. The client's own call of
// such a method would end the process.
func usableError(err error) (usable error) {
	if err == nil {
		return nil
	}
	defer func() {
		if value := recover(); value != nil {
			usable = fmt.Errorf("the returned %T cannot be read (%v): on success return nil, not a nil pointer", err, value)
		}
	}()
	_, _ = err.Error(), errors.Is(err, errGoexit)
	return err
}

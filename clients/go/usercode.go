package hedgerow

// Calls of the user's functions. Outside a step or callRecovering a panic stays a panic, but no other end of such a
// function harms the client.

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
)

var errGoexit = errors.New("the function has called runtime.Goexit, as t.Fatal does: return instead")

// callDetectingGoexit calls f. If f ends the goroutine by runtime.Goexit, callDetectingGoexit logs the stack, calls
// onExit, and does not return.
func callDetectingGoexit(logger *slog.Logger, what string, f, onExit func()) {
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

// callRecovering returns the result of f. If f panics, it logs the stack, and returns the panic as an error.
func callRecovering(logger *slog.Logger, what string, f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = logPanic(logger, what, value)
		}
	}()
	return usableError(f())
}

// logPanic logs a recovered panic, and returns its error. Only a deferred function still has the panic's stack.
func logPanic(logger *slog.Logger, what string, value any) error {
	logger.Error(what+" has panicked", "error", value, "stack", string(debug.Stack()))
	return fmt.Errorf("panic: %v", value)
}

// callInGoroutine calls f in a goroutine of its own, and returns its result. runtime.Goexit is errGoexit.
func callInGoroutine(logger *slog.Logger, what string, f func() error) error {
	result := make(chan error, 1)
	go callDetectingGoexit(logger, what, func() { result <- usableError(f()) }, func() { result <- errGoexit })
	return <-result
}

// notifyInGoroutine is callInGoroutine for a function without a result.
func notifyInGoroutine(logger *slog.Logger, what string, f func()) {
	_ = callInGoroutine(logger, what, func() error { f(); return nil }) // callDetectingGoexit has logged the only error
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

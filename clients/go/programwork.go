package hedgerow

import (
	"bytes"
	"runtime"
	"runtime/debug"
	"sync"
)

// programWork knows the goroutines that run the jobs, tasks and handlers of a client. Close waits for them, so one that
// calls Close would wait for itself. Close has no context, so only its goroutine tells who has called it.
type programWork struct {
	// A *workCall for each goroutine's id.
	calls sync.Map
}

// workCall is one call of a job, task or handler.
type workCall struct {
	// Called when the work calls Close, before the client begins to close.
	onClose func()
}

// run calls work, and marks the calling goroutine meanwhile.
func (w *programWork) run(work func()) { w.runAs(&workCall{onClose: func() {}}, work) }

func (w *programWork) runAs(call *workCall, work func()) {
	id := goroutineID()
	if _, isNested := w.calls.LoadOrStore(id, call); !isNested {
		defer w.calls.Delete(id)
	}
	work()
}

// on returns the work that the goroutine runs, or nil.
func (w *programWork) on(goroutine string) *workCall {
	found, _ := w.calls.Load(goroutine)
	call, _ := found.(*workCall)
	return call
}

// goroutineID returns the id of the calling goroutine. Its trace begins as "goroutine 7 [running]:".
func goroutineID() string {
	trace := make([]byte, 32)
	id, _, _ := bytes.Cut(bytes.TrimPrefix(trace[:runtime.Stack(trace, false)], []byte("goroutine ")), []byte(" "))
	return string(id)
}

// creatorID returns the id of the goroutine that has started the calling one, or "" if the trace does not name it. In a
// function of context.AfterFunc, that is the goroutine that has canceled the context.
func creatorID() string {
	_, rest, _ := bytes.Cut(debug.Stack(), []byte("\ncreated by "))
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	_, id, _ := bytes.Cut(line, []byte(" in goroutine "))
	return string(id)
}

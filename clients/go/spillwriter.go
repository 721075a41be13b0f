package hedgerow

import (
	"context"
	"runtime"
)

// SpillWriter appends records to a [SpillStore]. It sends them in batches of 1 MB, and fills the next batch meanwhile. It
// is safe for concurrent use.
//
// After a failure, such as [ErrNoSpace], the writer keeps its records. The next call that needs them stored reports the
// failure, and the call after that sends them again. No record is stored twice.
type SpillWriter struct {
	sender *recordSender
}

// Writer returns a new writer, which keeps the store alive until [SpillWriter.Close]. When ctx ends, so does the writer,
// without sending its remaining records. A writer that the program drops is closed some time after its garbage collection.
func (s *SpillStore) Writer(ctx context.Context) *SpillWriter {
	w := &SpillWriter{}
	w.sender = newRecordSender(ctx, s, w)
	return w
}

// Append copies one record into the writer's buffer. It waits only if two batches are full. If it fails, it has not taken
// the record:
//   - [ErrTooLarge]: the record exceeds [SpillStore.MaxRecordBytes].
//   - [ErrNoSpace]: no node has capacity. A later call may succeed.
//   - [ErrOutOfReach]: a node with records of this store does not respond. A later call may succeed.
//   - [ErrDataLost]: such a node is gone. Close the store, and start again.
//   - [ErrNotFound]: the writer is closed, or the store has ended.
func (w *SpillWriter) Append(record []byte) error {
	defer runtime.KeepAlive(w) // a writer whose call waits is not dropped
	return w.sender.append(record)
}

// Flush waits until the store has all records that were appended before. It has the errors of [SpillWriter.Append].
func (w *SpillWriter) Flush() error {
	defer runtime.KeepAlive(w)
	return w.sender.flushOpen()
}

// Close flushes the writer, and ends it even if that fails. The error then says how many records may be missing. To retry
// after a failure, use [SpillWriter.Flush] first. Further calls of Close return the same result.
func (w *SpillWriter) Close() error { return w.sender.closeOnce() }

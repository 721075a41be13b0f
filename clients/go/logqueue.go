package hedgerow

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	// Maximum records that wait for the program's handler.
	maxQueuedRecords = 10_000
	// Maximum time that Close waits for that handler.
	closeLogTimeout = time.Second
)

// Maximum time that a goroutine waits for its record. So with a quick handler the records keep their place among the
// program's, and none is lost at a log.Fatal. Tests raise it.
var recordWait = 50 * time.Millisecond

// logQueue passes the client's records to the program's handler in order, on other goroutines. So a handler that blocks or
// panics cannot stop a renewal.
type logQueue struct {
	program slog.Handler

	mu   sync.Mutex
	wait time.Duration
	// A record leaves when the handler has returned.
	records []*queuedRecord
	dropped int
}

type queuedRecord struct {
	slog.Record
	// Adds the attributes and groups of the record's logger.
	derive  func(slog.Handler) slog.Handler
	handled chan struct{}
}

// logger returns a logger that calls no method of the program's handler.
func (q *logQueue) logger() *slog.Logger {
	return slog.New(queueingHandler{q, func(handler slog.Handler) slog.Handler { return handler }})
}

// add returns how long the caller may wait for the record. That is no time once the handler is behind.
func (q *logQueue) add(record *queuedRecord) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.records) >= maxQueuedRecords {
		q.dropped++
		return 0
	}
	if q.records = append(q.records, record); len(q.records) == 1 {
		go q.handleFirst()
	}
	return q.wait - time.Since(q.records[0].Time)
}

// handleFirst handles one record, and starts the goroutine of the next, also after a panic or runtime.Goexit.
func (q *logQueue) handleFirst() {
	q.mu.Lock()
	record, dropped := q.records[0], q.dropped
	q.dropped = 0
	q.mu.Unlock()
	defer q.removeFirst()
	defer func() {
		if value := recover(); value != nil {
			record.print(slog.Any("handlerPanic", value))
		}
	}()
	if dropped > 0 {
		slog.New(q.program).Warn("log records were dropped, since the logger is too slow: let its handler buffer them", "count", dropped)
	}
	if handler := record.derive(q.program); handler.Enabled(context.Background(), record.Level) {
		_ = handler.Handle(context.Background(), record.Clone()) // slog.Logger ignores this error too
	}
}

func (q *logQueue) removeFirst() {
	q.mu.Lock()
	defer q.mu.Unlock()
	close(q.records[0].handled)
	q.records[0] = nil
	if q.records = q.records[1:]; len(q.records) > 0 {
		go q.handleFirst()
	}
}

// flush waits for the handler. Records that it has not finished in time also go to stderr, since the program may end now.
func (q *logQueue) flush() {
	q.mu.Lock()
	waiting := slices.Clone(q.records)
	q.mu.Unlock()
	if len(waiting) == 0 || awaitFor(closeLogTimeout, waiting[len(waiting)-1].handled) {
		return
	}
	printed := make(chan struct{})
	go func() { // stderr may be what blocks the handler
		defer close(printed)
		for _, record := range waiting {
			if !isClosed(record.handled) {
				record.print()
			}
		}
	}()
	awaitFor(closeLogTimeout, printed)
}

// print writes a warning or an error to stderr.
func (r *queuedRecord) print(attrs ...slog.Attr) {
	if r.Level >= slog.LevelWarn {
		_ = r.derive(slog.NewTextHandler(os.Stderr, nil)).WithAttrs(attrs).Handle(context.Background(), r.Record) // no other output remains
	}
}

// awaitFor returns false if the time ends before the channel closes.
func awaitFor(limit time.Duration, channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	case <-time.After(limit):
		return false
	}
}

type queueingHandler struct {
	queue  *logQueue
	derive func(slog.Handler) slog.Handler
}

// Enabled leaves the decision to the queue's goroutine, since the program's Enabled may share a lock with its Handle.
func (queueingHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h queueingHandler) Handle(_ context.Context, record slog.Record) error {
	queued := &queuedRecord{record.Clone(), h.derive, make(chan struct{})}
	awaitFor(h.queue.add(queued), queued.handled)
	return nil
}

func (h queueingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return queueingHandler{h.queue, func(handler slog.Handler) slog.Handler { return h.derive(handler).WithAttrs(slices.Clone(attrs)) }}
}

func (h queueingHandler) WithGroup(name string) slog.Handler {
	return queueingHandler{h.queue, func(handler slog.Handler) slog.Handler { return h.derive(handler).WithGroup(name) }}
}

package hedgerow

import (
	"cmp"
	"io"
	"sync"
)

// replyQueue passes the replies of a broadcast to their reader. It needs no limit, since each member replies once.
type replyQueue struct {
	mu      sync.Mutex
	changed broadcaster
	replies []Reply
	// nil until the call has ended. Then it is the failure, or io.EOF.
	result error
}

func (q *replyQueue) add(reply Reply) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.replies = append(q.replies, reply)
	q.changed.fire()
}

func (q *replyQueue) end(failure error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.result = cmp.Or(failure, io.EOF)
	q.changed.fire()
}

// take waits for the next reply. After the last one it returns the result.
func (q *replyQueue) take() (reply Reply, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.replies) == 0 {
		if q.result != nil {
			return Reply{}, q.result
		}
		changed := q.changed.next()
		q.mu.Unlock()
		<-changed
		q.mu.Lock()
	}
	reply, q.replies[0], q.replies = q.replies[0], Reply{}, q.replies[1:]
	return reply, nil
}

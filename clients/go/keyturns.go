package hedgerow

import (
	"slices"
	"sync"
)

// keyTurns orders the handlers of each key. Unlike with keyedMutex, a position is taken without waiting for it.
type keyTurns struct {
	mu     sync.Mutex
	queues map[string][]chan struct{}
}

// enqueue returns a channel that closes when all earlier turns of the key have left.
func (t *keyTurns) enqueue(key string) chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queues == nil {
		t.queues = map[string][]chan struct{}{}
	}
	turn := make(chan struct{})
	t.queues[key] = append(t.queues[key], turn)
	if len(t.queues[key]) == 1 {
		close(turn)
	}
	return turn
}

// leave ends a turn, or the wait for it.
func (t *keyTurns) leave(key string, turn chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	position := slices.Index(t.queues[key], turn)
	queue := slices.Delete(t.queues[key], position, position+1)
	if len(queue) == 0 {
		delete(t.queues, key)
		return
	}
	t.queues[key] = queue
	if position == 0 {
		close(queue[0])
	}
}

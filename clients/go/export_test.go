package hedgerow

import (
	"log/slog"
	"net/http"
	"time"
)

func (c *Client) eachQueue(visit func(*callQueue)) {
	for _, endpoint := range c.endpoints {
		sharing := endpoint.api.(*sharingAPI)
		for _, q := range []*callQueue{sharing.reads, sharing.watchReads, sharing.writes, sharing.claims, sharing.actors} {
			q.mu.Lock()
			visit(q)
			q.mu.Unlock()
		}
	}
}

// TakeSlots makes calls queue as behind requests that become late by this time. With 0 the queues leave.
func (c *Client) TakeSlots(late time.Duration) {
	c.eachQueue(func(q *callQueue) {
		for i := range q.slots {
			q.slots[i].sentAt = time.Now().Add(late - q.lateAfter)
		}
		q.flush()
	})
}

func (c *Client) QueuedCalls() (count int) {
	c.eachQueue(func(q *callQueue) { count += len(q.calls) })
	return count
}

// SharesActorCalls reports whether an address has served the empty batch.
func (c *Client) SharesActorCalls() (isProbed bool) {
	c.eachQueue(func(q *callQueue) { isProbed = isProbed || q.isProbed })
	return isProbed
}

func ShardOf(key string, shards uint32) uint32 { return uint32(shardOf(key, shards)) }

// Suspend lets the time of all grants pass while no timer is due, as a suspend of the machine does.
func (n *AttachedNode) Suspend() {
	n.grants.mu.Lock()
	defer n.grants.mu.Unlock()
	n.grants.table.leaderUntil, n.grants.table.shardsUntil = time.Now(), time.Now()
}

// ReplaceTransport is like Config.Transport, but calls still share requests.
func (c *Client) ReplaceTransport(transport http.RoundTripper) {
	for _, endpoint := range c.endpoints {
		endpoint.transport = transport
	}
}

// RecordBlock makes the client believe that a block of this duration has just ended.
func (c *Client) RecordBlock(duration time.Duration) {
	c.blocks.mu.Lock()
	defer c.blocks.mu.Unlock()
	c.blocks.blocks = append(c.blocks.blocks, block{duration, time.Now()})
}

// UnreadBytes returns the size of the responses that wait for their consumers.
func (c *Client) UnreadBytes() int {
	c.feedMu.Lock()
	defer c.feedMu.Unlock()
	return c.unread.bytes
}

// CurrentURL returns the address that the next call goes to.
func (c *Client) CurrentURL() string { return c.current.Load().url }

var defaultRecordWait = recordWait

// Tests count records right after their cause, and a busy machine can delay a handler.
func init() { recordWait = time.Minute }

// UseDefaultRecordWait is for a test whose log handler blocks.
func (c *Client) UseDefaultRecordWait() {
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	c.log.wait = defaultRecordWait
}

func (c *Client) Logger() *slog.Logger { return c.logger }

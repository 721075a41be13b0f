package hedgerow

import (
	"time"

	pb "hedgerow/hedgerowv1"
)

// grantSubject is what a grant is for: the number of a shard, or the leadership.
type grantSubject int64

const (
	leadership grantSubject = -1
	// Subject of every key in a cluster without shards. It is never granted.
	noShard grantSubject = -2
)

func shardOf(key string, shards uint32) grantSubject {
	if shards == 0 {
		return noShard
	}
	return grantSubject(xxh64([]byte(key)) % uint64(shards))
}

// grantTable decides which grants of one attachment the process holds, and until when. Only the newest response counts,
// its leases count from when its request was sent, and a lost token never returns. It has no lock and no timer. The zero
// value holds nothing.
type grantTable struct {
	// Sequence of the last applied response, and the tokens that it listed.
	applied uint64
	listed  map[grantSubject]string
	// The listed tokens that are not lost.
	held                     map[grantSubject]string
	leaderUntil, shardsUntil time.Time
	// Start of both leases.
	sentAt time.Time
}

// apply applies the response to a request that was sent at sentAt. A subject with a new token is both lost and gained.
func (t *grantTable) apply(sequence uint64, sentAt time.Time, response *pb.RenewAttachmentResponse) (lost, gained []grantSubject) {
	if sequence <= t.applied {
		return nil, nil
	}
	listed := map[grantSubject]string{}
	for shard, token := range response.GetHeld().GetShardTokens() {
		listed[grantSubject(shard)] = token
	}
	if token := response.GetHeld().GetLeaderToken(); token != "" {
		listed[leadership] = token
	}
	held := map[grantSubject]string{}
	for subject, token := range t.held {
		if listed[subject] == token && !t.isOver(subject) {
			held[subject] = token
		} else {
			lost = append(lost, subject)
		}
	}
	t.sentAt = sentAt
	t.leaderUntil = sentAt.Add(response.GetLeaderLease().AsDuration())
	t.shardsUntil = sentAt.Add(response.GetShardsLease().AsDuration())
	for subject, token := range listed {
		if t.listed[subject] != token && !t.isOver(subject) {
			held[subject] = token
			gained = append(gained, subject)
		}
	}
	t.applied, t.listed, t.held = sequence, listed, held
	return lost, gained
}

// expire removes the grants whose time is over.
func (t *grantTable) expire() (lost []grantSubject) {
	for subject := range t.held {
		if t.isOver(subject) {
			t.lose(subject)
			lost = append(lost, subject)
		}
	}
	return lost
}

// lose removes a grant. Its token stays listed, so it never returns.
func (t *grantTable) lose(subject grantSubject) { delete(t.held, subject) }

func (t *grantTable) isOver(subject grantSubject) bool { return hasPassed(t.deadline(subject)) }

func (t *grantTable) deadline(subject grantSubject) time.Time {
	if subject == leadership {
		return t.leaderUntil
	}
	return t.shardsUntil
}

func (t *grantTable) shortestLease(subjects []grantSubject) time.Duration {
	var lease time.Duration = never
	for _, subject := range subjects {
		lease = min(lease, t.deadline(subject).Sub(t.sentAt))
	}
	return lease
}

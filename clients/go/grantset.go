package hedgerow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Maximum time for which work delays the confirmation that its grant has ended. The next holder waits that long.
const lostWorkTimeout = time.Second

// Maximum time for which the work on gained keys waits for their observers. An observer may be waiting for that work.
const observerTimeout = time.Second

// grantSet has the grants of an attached process, across its attachments. It follows its grantTable: it ends the work of
// lost grants, notifies the observers, and lists the grants in use. It never calls the user's code under its lock.
type grantSet struct {
	// Called when the grants in use have changed.
	onChange func()
	// Called under the lock with the grants whose time is over, and their shortest lease. Returns the reason of their loss.
	onExpiry func([]grantSubject, time.Duration) string
	// Runs the observers.
	notifications *serialQueue

	mu       sync.Mutex
	settings *pb.AttachResponse
	table    grantTable
	state    grantSetState
	held     map[grantSubject]*attachedGrant
	// Lost grants that still have users. No subject is both held and ending.
	ending map[grantSubject]*attachedGrant
	// For each shard: closes when the observers have seen its last loss.
	lossObserved map[grantSubject]chan struct{}
	observers    []*ownedObserver
	// Fires when a grant is gained.
	gained broadcaster
	// Calls expireLocked, for work that only waits.
	timer *time.Timer
}

// grantSetState says whether a grantSet gains the grants of a response.
type grantSetState uint8

const (
	// The attachment runs.
	grantsOpen grantSetState = iota
	// The attachment has ended. The set gains nothing until the next one begins.
	grantsDropped
	// The process closes. The set never gains a grant again.
	grantsClosed
)

type ownedObserver struct {
	ctx    context.Context
	notify func(OwnedChange)
}

func newGrantSet(onChange func(), onExpiry func([]grantSubject, time.Duration) string, notifications *serialQueue) *grantSet {
	return &grantSet{
		onChange: onChange, onExpiry: onExpiry, notifications: notifications, held: map[grantSubject]*attachedGrant{},
		ending: map[grantSubject]*attachedGrant{}, lossObserved: map[grantSubject]chan struct{}{},
	}
}

// begin starts an attachment. The previous one must have been dropped.
func (s *grantSet) begin(settings *pb.AttachResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settings, s.table = settings, grantTable{}
	if s.state == grantsDropped {
		s.state = grantsOpen
	}
}

// attached returns the node's response to the last Attach, or nil.
func (s *grantSet) attached() *pb.AttachResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settings
}

// hasApplied reports whether the response with this sequence, or a later one, has been applied.
func (s *grantSet) hasApplied(sequence uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table.applied >= sequence
}

// apply loses and gains grants by the response to a renewal that was sent at sentAt.
func (s *grantSet) apply(sequence uint64, sentAt time.Time, response *pb.RenewAttachmentResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked()
	lost, gained := s.table.apply(sequence, sentAt, response)
	if s.state == grantsOpen {
		s.loseLocked(lost, s.lostErrorLocked("the node has withdrawn it"))
		s.gainLocked(gained)
		s.expireLocked()
	}
}

// drop loses all grants of an attachment that has ended, and returns when their work has ended or had its time.
func (s *grantSet) drop(reason *Error) {
	s.mu.Lock()
	s.expireLocked() // logs the grants whose time was over first, as after a block
	s.dropLocked(s.lostErrorLocked(reason.Message))
	ending := slices.Collect(maps.Values(s.ending))
	s.mu.Unlock()
	for _, g := range ending {
		<-g.confirmed
	}
}

// close loses all grants, and gains none later.
func (s *grantSet) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = grantsClosed
	s.dropLocked(func(grantSubject) error { return closedError() })
}

// inUse returns the fields of a renewal that confirm the end of grants, and whether a task keeps failing under the
// leadership among them.
func (s *grantSet) inUse() (applied uint64, grants *pb.Grants, leaderKeepsFailing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked()
	grants = &pb.Grants{ShardTokens: make(map[uint32]string, len(s.held))}
	for _, used := range []map[grantSubject]*attachedGrant{s.held, s.ending} {
		for subject, g := range used {
			if subject == leadership {
				grants.LeaderToken = g.held.Token
			} else {
				grants.ShardTokens[uint32(subject)] = g.held.Token
			}
		}
	}
	if g := s.held[leadership]; g != nil {
		leaderKeepsFailing = slices.ContainsFunc(g.tasks, (*heldTask).keepsFailing)
	}
	return s.table.applied, grants, leaderKeepsFailing
}

// subjectFunc chooses a subject by the number of shards, which may change with each attachment.
type subjectFunc func(shards uint32) grantSubject

func theLeadership(uint32) grantSubject { return leadership }

func theShardOf(key string) subjectFunc {
	return func(shards uint32) grantSubject { return shardOf(key, shards) }
}

// find returns a grant that is held and usable, or nil.
func (s *grantSet) find(subject subjectFunc) *attachedGrant {
	s.mu.Lock()
	defer s.mu.Unlock()
	if g := s.findLocked(subject(s.settings.GetShards())); g != nil && isClosed(g.usable) {
		return g
	}
	return nil
}

// findFence returns the held grant with this lock's name and token, or nil.
func (s *grantSet) findFence(name, token string) *attachedGrant {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.held {
		if g.held.Name == name && g.held.Token == token {
			return g
		}
	}
	return nil
}

// use returns a held grant, which stays in use until its leave. Without one it returns a channel that closes at the
// next gain.
func (s *grantSet) use(subject subjectFunc) (*attachedGrant, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.findLocked(subject(s.settings.GetShards()))
	if g == nil {
		return nil, s.gained.next()
	}
	g.users++
	return g, nil
}

// useToken is like use, for the grant with this token. It returns nil if that grant is not held.
func (s *grantSet) useToken(subject subjectFunc, token string) *attachedGrant {
	g, _ := s.use(subject)
	if g != nil && g.held.Token != token {
		g.leave()
		return nil
	}
	return g
}

// observe calls notify with the shards that are held now, if any, and with each change until ctx ends.
func (s *grantSet) observe(ctx context.Context, notify func(OwnedChange)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked()
	observer := &ownedObserver{ctx, notify}
	s.observers = slices.DeleteFunc(slices.Clone(s.observers), func(each *ownedObserver) bool { return each.ctx.Err() != nil })
	s.observers = append(s.observers, observer)
	if held := s.keysLocked(slices.Collect(maps.Keys(s.held))); len(held.subjects) > 0 {
		s.notifications.add(func() { notifyOwned([]*ownedObserver{observer}, OwnedChange{Gained: held}) })
	}
}

// findLocked returns the held grant, or nil. It first loses a grant whose time is over.
func (s *grantSet) findLocked(subject grantSubject) *attachedGrant {
	if s.held[subject] != nil && s.table.isOver(subject) {
		s.expireLocked()
	}
	return s.held[subject]
}

// expireLocked loses the grants whose time is over, and sets the timer for its next call.
func (s *grantSet) expireLocked() {
	if s.timer != nil {
		s.timer.Stop()
	}
	if s.state != grantsOpen {
		return
	}
	if expired := s.table.expire(); len(expired) > 0 {
		s.loseLocked(expired, s.lostErrorLocked(s.onExpiry(expired, s.table.shortestLease(expired))))
	}
	if len(s.held) == 0 {
		return
	}
	pause := maxCheckInterval
	for subject := range s.held {
		pause = min(pause, time.Until(s.table.deadline(subject)))
	}
	s.timer = time.AfterFunc(pause, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.expireLocked()
	})
}

// dropLocked loses all grants, and stops the timer.
func (s *grantSet) dropLocked(reason func(grantSubject) error) {
	if s.state == grantsOpen {
		s.state = grantsDropped
	}
	s.loseLocked(slices.Collect(maps.Keys(s.held)), reason)
	s.expireLocked()
}

func (s *grantSet) gainLocked(subjects []grantSubject) {
	if len(subjects) == 0 {
		return
	}
	for _, subject := range subjects {
		// A request has one token for each subject. The node has ended the previous grant, and must not end the new one.
		if previous := s.ending[subject]; previous != nil {
			s.confirmLocked(previous)
		}
		s.held[subject] = s.newGrantLocked(subject)
	}
	s.notifyGainLocked(subjects)
	s.gained.fire()
	s.onChange()
}

func (s *grantSet) newGrantLocked(subject grantSubject) *attachedGrant {
	g := &attachedGrant{set: s, subject: subject, usable: closedChannel, announced: closedChannel}
	g.held = Held{Name: s.settings.LeaderLock, Token: s.table.held[subject], grant: g}
	if subject != leadership {
		g.held.Name = s.settings.ShardLockPrefix + strconv.Itoa(int(subject))
	}
	if observed := s.lossObserved[subject]; observed != nil {
		g.usable = observed
	}
	g.ctx, g.cancel = context.WithCancelCause(context.Background())
	return g
}

// notifyGainLocked queues the calls of the observers. The handlers and tasks of the gained shards wait for them.
func (s *grantSet) notifyGainLocked(subjects []grantSubject) {
	observers, keys := s.observers, s.keysLocked(subjects)
	if len(observers) == 0 || len(keys.subjects) == 0 {
		return
	}
	notifying, done := context.WithTimeout(context.Background(), observerTimeout)
	for subject := range keys.subjects {
		s.held[subject].announced = notifying.Done()
	}
	s.notifications.add(func() {
		defer done()
		notifyOwned(observers, OwnedChange{Gained: keys})
	})
}

// loseLocked ends the contexts of held grants. A grant with work stays in use until that work has left it, or for
// lostWorkTimeout.
func (s *grantSet) loseLocked(subjects []grantSubject, reason func(grantSubject) error) {
	if len(subjects) == 0 {
		return
	}
	for _, subject := range subjects {
		s.held[subject].cancel(reason(subject))
	}
	s.notifyLossLocked(subjects)
	for _, subject := range subjects {
		g := s.held[subject]
		delete(s.held, subject)
		if g.users > 0 {
			s.ending[subject], g.confirmed = g, make(chan struct{})
			time.AfterFunc(lostWorkTimeout, func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.confirmLocked(g)
			})
		}
	}
	s.onChange()
}

// notifyLossLocked queues the calls of the observers. They count as work under the lost grants, and the next grants of
// these shards wait for them.
func (s *grantSet) notifyLossLocked(subjects []grantSubject) {
	observers, keys := s.observers, s.keysLocked(subjects)
	if len(observers) == 0 || len(keys.subjects) == 0 {
		return
	}
	var lost []*attachedGrant
	observed := make(chan struct{})
	for subject := range keys.subjects {
		s.held[subject].users++
		s.lossObserved[subject] = observed
		lost = append(lost, s.held[subject])
	}
	s.notifications.add(func() {
		notifyOwned(observers, OwnedChange{Lost: keys})
		close(observed)
		for _, g := range lost {
			g.leave()
		}
	})
}

// confirmLocked removes a lost grant from those in use.
func (s *grantSet) confirmLocked(g *attachedGrant) {
	if s.ending[g.subject] == g {
		delete(s.ending, g.subject)
		close(g.confirmed)
		s.onChange()
	}
}

// keysLocked returns the keys of the shards among the subjects.
func (s *grantSet) keysLocked(subjects []grantSubject) KeySet {
	keys := KeySet{shards: s.settings.GetShards(), subjects: map[grantSubject]bool{}}
	for _, subject := range subjects {
		if subject != leadership {
			keys.subjects[subject] = true
		}
	}
	return keys
}

func notifyOwned(observers []*ownedObserver, change OwnedChange) {
	for _, observer := range observers {
		if observer.ctx.Err() == nil {
			observer.notify(change)
		}
	}
}

func (s *grantSet) lostErrorLocked(reason string) func(grantSubject) error {
	return func(subject grantSubject) error {
		what := fmt.Sprint("shard ", subject)
		if subject == leadership {
			what = "the leadership"
		} else if s.settings.GetIsWorker() {
			what = "the worker's lease"
		}
		return newError(ErrClaimLost, nil, "%s is lost: %s", what, reason)
	}
}

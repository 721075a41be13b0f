package hedgerow

import (
	"cmp"
	"log/slog"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Maximum delay of an alarm: 50 years of 365 days. A time since 1970 that is given as a delay exceeds it.
const maxAlarmDelay = 50 * 365 * 24 * 60 * time.Minute

// Step is one call of a handler of a [KeyState]. Its methods take effect with the step's commit, and the last call counts
// for the alarm. Any goroutine may call them until the handler returns. A later call has no effect, and is logged.
type Step struct {
	Key string
	// Number of the attempt of this message or alarm, from 1.
	Attempt int
	// Time of the alarm that was pending when the step began. Zero if there was none, and in OnAlarm.
	AlarmTime time.Time
	// The node whose handler is called. nil for the offline key of a test.
	Node *AttachedNode
	// W3C trace context. Empty if the message is not traced.
	Traceparent, Tracestate string

	logger       *slog.Logger
	lacksOnAlarm bool

	mu       sync.Mutex
	action   stepAction
	delay    time.Duration
	hasEnded bool
	// The first invalid call, which fails the step.
	misuse *Error
}

// stepAction is what a step does besides changing its state.
type stepAction int

const (
	keepsAlarm stepAction = iota
	setsAlarm
	cancelsAlarm
	deletesKey
)

// SetAlarm calls OnAlarm after the delay, in place of a pending alarm. A negative delay is 0.
//
// The step fails if the KeyState has no OnAlarm, after [Step.Delete], and if the delay exceeds 50 years.
func (s *Step) SetAlarm(delay time.Duration) {
	s.record("SetAlarm", func() {
		switch {
		case s.lacksOnAlarm:
			s.misuse = cmp.Or(s.misuse, usageError("SetAlarm: the KeyState has no OnAlarm: add one"))
		case s.action == deletesKey:
			s.misuse = cmp.Or(s.misuse, usageError("SetAlarm: the step has deleted the key: drop one of the two calls"))
		case delay > maxAlarmDelay:
			s.misuse = cmp.Or(s.misuse, usageError("SetAlarm: the delay exceeds 50 years: give a delay, not a time"))
		default:
			s.action, s.delay = setsAlarm, max(0, delay)
		}
	})
}

// CancelAlarm removes the key's alarm.
func (s *Step) CancelAlarm() {
	s.record("CancelAlarm", func() {
		if s.action != deletesKey {
			s.action = cancelsAlarm
		}
	})
}

// Delete deletes the key's state and alarm. The next message begins with the initial state.
func (s *Step) Delete() {
	s.record("Delete", func() { s.action = deletesKey })
}

// record applies the call of a method, unless the step has ended.
func (s *Step) record(method string, apply func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasEnded {
		s.logger.Error(method+" has no effect, since the step has ended: call it before the handler returns", "key", s.Key)
		return
	}
	apply()
}

// end returns the effect of the step's calls, without the state.
func (s *Step) end() (change *pb.StepChange, misuse *Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasEnded = true
	change = &pb.StepChange{CancelAlarm: s.action == cancelsAlarm, Delete: s.action == deletesKey}
	if s.action == setsAlarm {
		delayMs := float64(s.delay) / float64(time.Millisecond)
		change.AlarmInMs = &delayMs
	}
	return change, s.misuse
}

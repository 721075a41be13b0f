package hedgerow

import (
	"cmp"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Maximum delay of an alarm: 50 years of 365 days. A time since 1970 that is given as a delay exceeds it.
const maxAlarmDelay = 50 * 365 * 24 * 60 * time.Minute

// Step is one call of a handler of a [KeyState], or of an [Actor]'s method. Its methods take effect with the step's
// commit, and the last call counts for the alarm. Any goroutine may call them until the handler returns. A later call has
// no effect, and is logged.
type Step struct {
	Key string
	// Number of the attempt of this message or alarm, from 1.
	Attempt int
	// Start of the step by the node's clock, in UTC and whole milliseconds. In OnAlarm it is not before the alarm's time.
	// Use it in place of time.Now, since an offline test can set it.
	Time time.Time
	// Time of the alarm that was pending when the step began. Zero if there was none, and in OnAlarm.
	AlarmTime time.Time
	// The node whose handler is called. nil for the offline key of a test.
	Node *AttachedNode
	// W3C trace context. Empty if the message is not traced.
	Traceparent, Tracestate string

	// The warnings of the step's prefix, and its logger.
	warnings fieldWarnings
	// Names the step's handlers in an error, if they have no OnAlarm. Otherwise it is empty.
	lacksOnAlarm string

	mu     sync.Mutex
	action stepAction
	delay  time.Duration
	// Zero if the alarm was set by a delay.
	alarmAt  time.Time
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
	problem := ""
	if delay > maxAlarmDelay {
		problem = "the delay exceeds 50 years: give a delay, not a time"
	}
	s.setAlarm("SetAlarm", delay, time.Time{}, problem)
}

// SetAlarmAt is like [Step.SetAlarm], for a point in time. A past time is due at once. The time is rounded up to whole
// milliseconds, so the alarm's [Step.Time] is not before it:
//
//	auction.Deadline = step.Time.Add(time.Hour)
//	step.SetAlarmAt(auction.Deadline)
//
// The step also fails for the zero time.
func (s *Step) SetAlarmAt(at time.Time) {
	problem := ""
	if at.IsZero() {
		problem = "the time is zero: give a time, or call CancelAlarm"
	} else if at.Sub(s.Time) > maxAlarmDelay {
		problem = "the time is more than 50 years ahead: give an earlier one"
	}
	at = at.Add(time.Millisecond - 1).Truncate(time.Millisecond)
	s.setAlarm("SetAlarmAt", at.Sub(s.Time), at, problem)
}

// setAlarm fails the step instead, if the method has found a problem in its argument.
func (s *Step) setAlarm(method string, delay time.Duration, at time.Time, problem string) {
	s.record(method, func() {
		switch {
		case s.lacksOnAlarm != "":
			s.misuse = cmp.Or(s.misuse, usageError("%s: %s has no OnAlarm: add one", method, s.lacksOnAlarm))
		case s.action == deletesKey:
			s.misuse = cmp.Or(s.misuse, usageError("%s: the step has deleted the key: drop one of the two calls", method))
		case problem != "":
			s.misuse = cmp.Or(s.misuse, usageError("%s: %s", method, problem))
		default:
			s.action, s.delay, s.alarmAt = setsAlarm, max(0, delay), at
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

// startOf returns the time of a step. A node before release 0.7.0 gives none.
func startOf(input *pb.StepInput) time.Time {
	if input.TimeMs == nil {
		return time.Now().Truncate(time.Millisecond).UTC()
	}
	return time.UnixMilli(int64(*input.TimeMs)).UTC()
}

// record applies the call of a method, unless the step has ended.
func (s *Step) record(method string, apply func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasEnded {
		s.warnings.logger.Error(method+" has no effect, since the step has ended: call it before the handler returns", "key", s.Key)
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
		if !s.alarmAt.IsZero() {
			atMs := float64(s.alarmAt.UnixMilli())
			change.AlarmAtMs = &atMs
		}
	}
	return change, s.misuse
}

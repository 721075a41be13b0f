package hedgerow

import (
	"cmp"
	"slices"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

const unknownAlarmProblem = "%s: no alarm has the name %.80q: correct it, or add it to Alarms"

// Step is one call of a handler of a [KeyState], or of an [Actor]'s method. Its methods take effect only when the
// handler has succeeded, and its changes are stored. If it sets or cancels an alarm several times, the last call
// counts. Any goroutine may call the methods until the handler returns. A later call has no effect, and is logged.
type Step struct {
	Key string
	// Number of the attempt of this message or alarm, from 1.
	Attempt int
	// Start of the step by the node's clock, in UTC and whole milliseconds. In an alarm's handler it is not before that alarm's time.
	// Use it in place of time.Now, since an offline test can set it.
	Time time.Time
	// Time of the alarm that was pending when the step began. Zero if there was none, and in OnAlarm. For a named
	// alarm, call [Alarm.Time].
	AlarmTime time.Time
	// The node that has delivered the message or alarm. It is nil in an OfflineKey or OfflineActor of hedgerowtest.
	// A method of a Pure actor fails if it uses the node, also offline, and even if it ignores the error.
	Node *AttachedNode
	// W3C trace context. Empty if the message is not traced.
	Traceparent, Tracestate string

	// Logs the warnings about fields of states and arguments, each once. All steps of the same handlers share it.
	warnings fieldWarnings
	// Empty if the handlers have an OnAlarm. Otherwise it is "the actor" or "the KeyState", for the error of SetAlarm.
	lacksOnAlarm string
	// The named alarms that the step's handlers declare, and the times of the key's named alarms that are pending.
	declaredAlarms     []*pb.NamedAlarmHandler
	namedTimes         []*pb.NamedAlarmTime
	declaredActivities []*declaredActivity

	mu sync.Mutex
	// The change of the alarm without a name.
	alarm alarmChange
	// One change for each named alarm that the step has set or canceled.
	namedChanges []*pb.NamedAlarmChange
	activities   activityChanges
	deletesKey   bool
	hasEnded     bool
	// The error for the handler's first invalid call of a method, such as SetAlarm after Delete. It fails the step.
	misuse *Error
}

// SetAlarm makes the node call OnAlarm after the delay. It replaces the key's pending alarm, but no named alarm. A
// negative delay counts as 0. A delay of 0 also ends the pause before a failing alarm's retry, which [Step.SetAlarmAt] with
// a past time keeps.
//
// The step fails if its handlers have no OnAlarm, if it has called [Step.Delete], or if the delay exceeds 50 years.
func (s *Step) SetAlarm(delay time.Duration) { s.setAlarm("SetAlarm", alarmAfter(delay)) }

// SetAlarmAt is like [Step.SetAlarm], for a point in time. A past time is due at once. The time is rounded up to whole
// milliseconds, so the alarm's [Step.Time] is not before it:
//
//	auction.Deadline = step.Time.Add(time.Hour)
//	step.SetAlarmAt(auction.Deadline)
//
// The step also fails for the zero time.
func (s *Step) SetAlarmAt(at time.Time) { s.setAlarm("SetAlarmAt", alarmAt(at, s.Time, "CancelAlarm")) }

// CancelAlarm removes the key's alarm. Named alarms stay.
func (s *Step) CancelAlarm() {
	s.record("CancelAlarm", func() { s.alarm = alarmChange{action: cancelsAlarm} })
}

// Delete deletes the key's state and all its alarms, and cancels its activities without OnDone or OnFailed. The next
// message begins with the initial state. So if a cleanup must follow, start it as an [Activity], and call Delete in its
// OnDone.
func (s *Step) Delete() {
	s.record("Delete", func() { s.deletesKey = true })
}

func (s *Step) setAlarm(method string, change alarmChange) {
	s.record(method, func() {
		switch {
		case s.lacksOnAlarm != "" && len(s.declaredAlarms) > 0:
			s.fail("%s: %s has no OnAlarm: add one, or set a named alarm", method, s.lacksOnAlarm)
		case s.lacksOnAlarm != "":
			s.fail("%s: %s has no OnAlarm: add one", method, s.lacksOnAlarm)
		case s.checkSetting(method, change):
			s.alarm = change
		}
	})
}

func (s *Step) setNamedAlarm(method, name string, change alarmChange) {
	s.record(method, func() {
		if !declaresAlarm(s.declaredAlarms, name) {
			s.fail(unknownAlarmProblem, method, name)
		} else if s.checkSetting(method, change) {
			s.changeNamedAlarm(name, change)
		}
	})
}

// changeNamedAlarm replaces an earlier change of the name.
func (s *Step) changeNamedAlarm(name string, change alarmChange) {
	named := &pb.NamedAlarmChange{Name: name}
	named.AlarmInMs, named.AlarmAtMs, named.CancelAlarm = change.fields()
	if i := slices.IndexFunc(s.namedChanges, func(each *pb.NamedAlarmChange) bool { return each.Name == name }); i >= 0 {
		s.namedChanges[i] = named
	} else {
		s.namedChanges = append(s.namedChanges, named)
	}
}

// checkSetting reports whether the step may set an alarm with this change. If the step has deleted the key, or the
// change has an invalid time, it fails the step.
func (s *Step) checkSetting(method string, change alarmChange) bool {
	switch {
	case s.deletesKey:
		s.fail("%s: the step has deleted the key: drop one of the two calls", method)
	case change.problem != "":
		s.fail("%s: %s", method, change.problem)
	default:
		return true
	}
	return false
}

// checkAlarmName reports whether the step may cancel or read the alarm with this name, and fails the step if not. The
// name need not be declared any more. But the handlers must have some Alarms, since the node does not load the key's
// named alarms otherwise.
func (s *Step) checkAlarmName(method, name string) bool {
	isUsable := len(s.declaredAlarms) > 0 && alarmNamePattern.MatchString(name)
	if !isUsable {
		s.fail(unknownAlarmProblem, method, name)
	}
	return isUsable
}

func (s *Step) fail(format string, args ...any) {
	s.misuse = cmp.Or(s.misuse, usageError(format, args...))
}

// startOf returns the step's time by the node's clock, or by the local one if the input has none.
func startOf(input *pb.StepInput) time.Time {
	if input.TimeMs == nil {
		return time.Now().Truncate(time.Millisecond).UTC()
	}
	return time.UnixMilli(int64(*input.TimeMs)).UTC()
}

// record runs apply under s.mu. If the step has ended, it instead logs that the handler has called method too late.
func (s *Step) record(method string, apply func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasEnded {
		s.warnings.logger.Error(method+" has no effect, since the step has ended: call it before the handler returns", "key", s.Key)
		return
	}
	apply()
}

// end ends the step. It returns the changes of alarms and activities or the deletion that the handler has asked for, and
// the error of its first invalid call. The caller adds the new state to the change.
func (s *Step) end() (change *pb.StepChange, misuse *Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasEnded = true
	change = &pb.StepChange{Delete: s.deletesKey}
	if s.deletesKey {
		return change, s.misuse
	}
	change.AlarmInMs, change.AlarmAtMs, change.CancelAlarm = s.alarm.fields()
	s.activities.addTo(change)
	if len(s.namedChanges) > 0 {
		change.NamedAlarms = &pb.NamedAlarmChanges{Changes: s.namedChanges}
	}
	return change, s.misuse
}

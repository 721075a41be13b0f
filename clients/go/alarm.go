package hedgerow

import (
	"context"
	"time"
)

// Alarm is the name of a further alarm, for the keys whose state has the type T. Each name has its own time, handler and
// attempts, so an alarm that fails delays no other. Declare it as a constant, and list it in [ActorHandlers.Alarms] or
// [KeyState.Alarms]:
//
//	const Charge hedgerow.Alarm[Subscription] = "charge"
//
//	Alarms: hedgerow.Alarms[Subscription]{Charge.Handle((*Subscription).charge)}
//
//	Charge.Set(step, 14*24*time.Hour)
//
// A name has up to 64 letters, digits, "_" and "-", and begins with a letter. Due alarms fire by time, then name. A key
// runs one step at a time, so an alarm that hangs delays the others.
//
// A pending alarm waits while its name has no handler. To rename an alarm, keep the old name with a handler that sets the new
// one, and cancel the old name wherever you set or cancel the new one. A handler that does nothing drops the pending work.
type Alarm[T any] string

// Alarms has the handlers of up to 16 named alarms. [Alarm.Handle] makes one. All nodes need release 0.8.0 or later.
type Alarms[T any] []AlarmHandler[T]

// AlarmHandler is the implementation of one named alarm.
type AlarmHandler[T any] struct {
	name string
	run  func(*T, context.Context, *Step) error
	// The optional arguments of Handle.
	policies []AlarmPolicy
}

// AlarmPolicy says how a named alarm is retried. It is not stored, so a rollout changes it for pending alarms too. Times
// are rounded up to whole milliseconds, and are at most 24 days.
type AlarmPolicy struct {
	// Attempts in all, including the first. Default: no limit. After ten failures an alarm is shown as failed, even if it
	// goes on. An attempt that a crash interrupts is retried even beyond the limit.
	Attempts int
	// Pause after the first failed attempt. It doubles after each further one. Default: 1 second, or LongestPause if less.
	FirstPause time.Duration
	// Maximum of the pause. Default: 10 minutes, or FirstPause if more.
	LongestPause time.Duration
	// Time after which the handler's context ends, and the attempt has failed. Default: 30 seconds.
	Timeout time.Duration
}

// Handle returns the alarm's implementation, with at most one policy. f is usually a method of the state. It runs at least
// once, and again after an error or a rejection.
func (a Alarm[T]) Handle(f func(state *T, ctx context.Context, step *Step) error, policy ...AlarmPolicy) AlarmHandler[T] {
	return AlarmHandler[T]{name: string(a), run: f, policies: policy}
}

// Set fires the alarm after the delay, in place of its pending time. A negative delay is 0. An alarm that is being retried
// keeps its back-off if the new time is due.
//
// The step fails if its Alarms lack the name, after [Step.Delete], and if the delay exceeds 50 years.
func (a Alarm[T]) Set(step *Step, delay time.Duration) {
	step.setNamedAlarm("Alarm.Set", string(a), alarmAfter(delay))
}

// SetAt is like [Alarm.Set], for a point in time as in [Step.SetAlarmAt].
func (a Alarm[T]) SetAt(step *Step, at time.Time) {
	step.setNamedAlarm("Alarm.SetAt", string(a), alarmAt(at, step.Time, "Cancel"))
}

// Cancel removes the alarm. It also takes a name that the step's Alarms no longer have. The step fails if it has no Alarms.
func (a Alarm[T]) Cancel(step *Step) {
	const method = "Alarm.Cancel"
	step.record(method, func() {
		if step.checkAlarmName(method, string(a)) {
			step.changeNamedAlarm(string(a), alarmChange{action: cancelsAlarm})
		}
	})
}

// Time returns the time that the alarm had when the step began, in UTC. It is zero if the alarm was not pending, and in the
// alarm's own handler. It takes the same names as [Alarm.Cancel].
func (a Alarm[T]) Time(step *Step) time.Time {
	step.mu.Lock()
	defer step.mu.Unlock()
	step.checkAlarmName("Alarm.Time", string(a))
	for _, pending := range step.namedTimes {
		if pending.Name == string(a) {
			return time.UnixMilli(int64(pending.AtMs)).UTC()
		}
	}
	return time.Time{}
}

package hedgerow

import (
	"context"
	"time"
)

// Alarm is the name of an alarm of the keys whose state has the type T. A key can have such named alarms besides the
// unnamed one of [Step.SetAlarm]. Each name has its own time, handler and retries, so an alarm that fails delays no
// other. Declare the name as a constant, and list it in [ActorHandlers.Alarms] or [KeyState.Alarms]:
//
//	const Charge hedgerow.Alarm[Subscription] = "charge"
//
//	Alarms: hedgerow.Alarms[Subscription]{Charge.Handle((*Subscription).charge)}
//
//	Charge.Set(step, 14*24*time.Hour)
//
// A name has up to 64 letters, digits, "_" and "-", and begins with a letter. Due alarms fire in the order of their
// times, and then of their names. A key runs one handler at a time, so an alarm that hangs delays the key's other
// alarms.
//
// A pending alarm waits while its name has no handler. To rename an alarm, keep the old name with a handler that sets
// the new alarm, and cancel the old name wherever you set or cancel the new one. Do not give the old name an empty
// handler, unless you want the pending alarms to be dropped without their work.
type Alarm[T any] string

// Alarms has the handlers of up to 16 named alarms. [Alarm.Handle] makes one.
type Alarms[T any] []AlarmHandler[T]

// AlarmHandler is the implementation of one named alarm.
type AlarmHandler[T any] struct {
	name string
	run  func(*T, context.Context, *Step) error
	// The optional arguments of Handle.
	policies []AlarmPolicy
}

// AlarmPolicy says how a named alarm is retried. The policy is not stored with the alarm, so deploying a new policy
// also affects the pending alarms. Times are rounded up to whole milliseconds, and are at most 24 days.
type AlarmPolicy struct {
	// Maximum attempts, including the first. Default: no limit. After ten failures the dashboard and `hedgerow alarms`
	// show the alarm as failed, even if its retries continue. An attempt that a crash interrupts is retried even beyond
	// the limit.
	Attempts int
	// Pause after the first failed attempt. It doubles after each further one. Default: 1 second, or LongestPause if less.
	FirstPause time.Duration
	// Maximum of the pause. Default: 10 minutes, or FirstPause if more.
	LongestPause time.Duration
	// Timeout of one attempt. The handler's context then ends, and the attempt counts as failed. Default: 30 seconds.
	Timeout time.Duration
}

// Handle returns the alarm's implementation, with at most one policy. f is usually a method of the state. It runs at least
// once, and again after an error or a rejection.
func (a Alarm[T]) Handle(f func(state *T, ctx context.Context, step *Step) error, policy ...AlarmPolicy) AlarmHandler[T] {
	return AlarmHandler[T]{name: string(a), run: f, policies: policy}
}

// Set makes the alarm fire after the delay, and replaces its pending time. A negative delay counts as 0. If the alarm
// is waiting for a retry, a new time that is already due does not shorten that wait.
//
// The step fails if the name is not in the Alarms of its handlers, if it has called [Step.Delete], or if the delay
// exceeds 50 years.
func (a Alarm[T]) Set(step *Step, delay time.Duration) {
	step.setNamedAlarm("Alarm.Set", string(a), alarmAfter(delay))
}

// SetAt is like [Alarm.Set], for a point in time as in [Step.SetAlarmAt].
func (a Alarm[T]) SetAt(step *Step, at time.Time) {
	step.setNamedAlarm("Alarm.SetAt", string(a), alarmAt(at, step.Time, "Cancel"))
}

// Cancel removes the pending alarm. The name need not be in the handlers' Alarms any more, but the step fails if they
// have no Alarms at all.
func (a Alarm[T]) Cancel(step *Step) {
	const method = "Alarm.Cancel"
	step.record(method, func() {
		if step.checkAlarmName(method, string(a)) {
			step.changeNamedAlarm(string(a), alarmChange{action: cancelsAlarm})
		}
	})
}

// Time returns the time for which the alarm was set when the step began, in UTC. It is zero if the alarm was not
// pending, and in the alarm's own handler. As with [Alarm.Cancel], the name need not be in the handlers' Alarms any
// more.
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

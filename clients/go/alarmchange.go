package hedgerow

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// maxAlarmDelay is 50 years of 365 days. The limit catches a timestamp that is passed as a delay by mistake.
const maxAlarmDelay = 50 * 365 * 24 * 60 * time.Minute

// alarmChange says whether a step sets, cancels or keeps one alarm.
type alarmChange struct {
	action alarmAction
	delay  time.Duration
	// The time at which the alarm fires, or zero if the handler gave a delay instead.
	at time.Time
	// The text of the error if the delay or time is invalid. Otherwise it is empty.
	problem string
}

type alarmAction int

const (
	keepsAlarm alarmAction = iota
	setsAlarm
	cancelsAlarm
)

func alarmAfter(delay time.Duration) alarmChange {
	if delay > maxAlarmDelay {
		return alarmChange{problem: "the delay exceeds 50 years: give a delay, not a time"}
	}
	return alarmChange{action: setsAlarm, delay: max(0, delay)}
}

// alarmAt returns the change that sets an alarm to this time, rounded up to a millisecond. The error for a zero time
// suggests calling cancelMethod.
func alarmAt(at, stepTime time.Time, cancelMethod string) alarmChange {
	if at.IsZero() {
		return alarmChange{problem: "the time is zero: give a time, or call " + cancelMethod}
	}
	if at.Sub(stepTime) > maxAlarmDelay {
		return alarmChange{problem: "the time is more than 50 years ahead: give an earlier one"}
	}
	at = at.Add(time.Millisecond - 1).Truncate(time.Millisecond)
	return alarmChange{action: setsAlarm, delay: max(0, at.Sub(stepTime)), at: at}
}

// fields returns the change as the values of AlarmInMs, AlarmAtMs and CancelAlarm, which both pb.StepChange and
// pb.NamedAlarmChange have.
func (c alarmChange) fields() (inMs, atMs *float64, cancels bool) {
	if c.action == setsAlarm {
		inMs = proto.Float64(float64(c.delay) / float64(time.Millisecond))
	}
	if !c.at.IsZero() {
		atMs = proto.Float64(float64(c.at.UnixMilli()))
	}
	return inMs, atMs, c.action == cancelsAlarm
}

func setsAnyAlarm(change *pb.StepChange) bool {
	sets := func(named *pb.NamedAlarmChange) bool { return named.AlarmInMs != nil }
	return change.AlarmInMs != nil || slices.ContainsFunc(change.NamedAlarms.GetChanges(), sets)
}

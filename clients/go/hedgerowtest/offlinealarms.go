package hedgerowtest

// The alarms of an OfflineKey. The key's time, k.now, is simulated.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// plainAlarm is the name under which k.alarms has the alarm without a name, which Step.SetAlarm sets.
const plainAlarm = ""

type offlineAlarm struct {
	name  string
	delay time.Duration
	time  time.Time
	// The time that a handler gets for this alarm, as in Step.AlarmTime. It equals time, except in a test that does not
	// control the key's time: there it is the real time plus the delay, since the handler may compare it with time.Now.
	reported time.Time
	// Number of failed attempts.
	attempts uint32
	// The time of the retry after the last failed attempt. The alarm is postponed to it only when PassTime calls
	// applyPauses, so a test can also retry at once.
	retryTime time.Time
}

// RingAlarm fires the key's earliest pending alarm, or the first by name if several have that time. It advances the
// key's time to that of the alarm, if that is later. It returns hedgerow.ErrNotFound without an alarm. After
// hedgerow.ErrHandlerFailed the alarm stays, and can fire again at once, unless that was its last attempt.
func (k *OfflineKey[T]) RingAlarm() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.alarms) == 0 {
		return &hedgerow.Error{Code: hedgerow.ErrNotFound, Message: fmt.Sprintf("%q has no alarm: send a message that sets one", k.key)}
	}
	return k.fire(k.alarmsInOrder()[0])
}

// RingNamedAlarm is like [OfflineKey.RingAlarm], for this alarm. Alarms with an earlier time stay pending.
func (k *OfflineKey[T]) RingNamedAlarm(alarm hedgerow.Alarm[T]) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	pending := k.alarms[string(alarm)]
	if pending == nil {
		return &hedgerow.Error{Code: hedgerow.ErrNotFound, Message: fmt.Sprintf("%q has no alarm %q: send a message that sets it", k.key, alarm)}
	}
	return k.fire(pending)
}

// AlarmIn returns the delay with which the key's alarm without a name was set. isSet is false if it is not pending.
func (k *OfflineKey[T]) AlarmIn() (delay time.Duration, isSet bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if alarm := k.alarms[plainAlarm]; alarm != nil {
		return alarm.delay, true
	}
	return 0, false
}

// AlarmTime returns the time of the key's alarm without a name, in UTC. isSet is false if it is not pending.
func (k *OfflineKey[T]) AlarmTime() (at time.Time, isSet bool) { return k.timeOf(plainAlarm) }

// NamedAlarmTime is like [OfflineKey.AlarmTime], for this alarm. The test fails if the handlers' Alarms lack the name.
func (k *OfflineKey[T]) NamedAlarmTime(alarm hedgerow.Alarm[T]) (at time.Time, isSet bool) {
	k.t.Helper()
	if k.declarationOf(string(alarm)) == nil {
		k.t.Errorf("NamedAlarmTime: no alarm has the name %q: correct it, or add it to Alarms", alarm)
	}
	return k.timeOf(string(alarm))
}

func (k *OfflineKey[T]) timeOf(name string) (at time.Time, isSet bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if alarm := k.alarms[name]; alarm != nil {
		return alarm.time.UTC(), true
	}
	return time.Time{}, false
}

// declarationOf returns nil for an undeclared name.
func (k *OfflineKey[T]) declarationOf(name string) *pb.NamedAlarmHandler {
	for _, each := range k.handlers.Declared.NamedAlarms.GetHandlers() {
		if each.Name == name {
			return each
		}
	}
	return nil
}

func (k *OfflineKey[T]) alarmsInOrder() []*offlineAlarm {
	return slices.SortedFunc(maps.Values(k.alarms), func(a, b *offlineAlarm) int {
		return cmp.Or(a.time.Compare(b.time), cmp.Compare(a.name, b.name))
	})
}

// fireDueAlarms gives one attempt to each alarm that is due now, and logs the failures. If one of their handlers makes
// a further alarm due, that alarm does not fire in this call.
func (k *OfflineKey[T]) fireDueAlarms() {
	isLater := func(alarm *offlineAlarm) bool { return alarm.time.After(k.now) }
	for _, due := range slices.DeleteFunc(k.alarmsInOrder(), isLater) {
		alarm := k.alarms[due.name] // the handler of an earlier alarm may have moved or canceled this one
		if alarm == nil || isLater(alarm) {
			continue
		}
		if err := k.fire(alarm); err != nil {
			k.t.Logf("%s", k.describeFailure(alarm, err))
		}
	}
}

func (k *OfflineKey[T]) describeFailure(alarm *offlineAlarm, err error) string {
	return fmt.Sprintf("the due %s has failed: %v", k.titleOf(alarm), err)
}

func (k *OfflineKey[T]) titleOf(alarm *offlineAlarm) string {
	if alarm.name == plainAlarm {
		return fmt.Sprintf("alarm of %q", k.key)
	}
	return fmt.Sprintf("alarm %q of %q", alarm.name, k.key)
}

func (k *OfflineKey[T]) fire(alarm *offlineAlarm) error {
	if alarm.time.After(k.now) {
		k.now = alarm.time
	}
	timeoutMs := k.handlers.Declared.AlarmTimeoutMs
	if alarm.name != plainAlarm {
		timeoutMs = k.declarationOf(alarm.name).GetTimeoutMs()
	}
	timeout := cmp.Or(time.Duration(timeoutMs)*time.Millisecond, alarmTimeout)
	result, err := k.callHandler(context.Background(), timeout, &pb.Delivery{Attempt: alarm.attempts + 1, Step: k.stepInput(alarm)})
	if err != nil {
		k.countFailure(alarm)
		return err
	}
	k.commit(result.Change, alarm)
	return nil
}

// stepInput builds the input of a step as a node would. firing is the alarm that fires, or nil for a message.
func (k *OfflineKey[T]) stepInput(firing *offlineAlarm) *pb.StepInput {
	input := &pb.StepInput{State: k.stored, IsAlarm: firing != nil, NamedAlarms: &pb.NamedAlarmTimes{}}
	if firing != nil && firing.name != plainAlarm {
		input.AlarmName = &firing.name
	}
	for name, alarm := range k.alarms {
		switch {
		case alarm == firing:
		case name == plainAlarm:
			input.AlarmTime = timestamppb.New(alarm.reported)
		default:
			input.NamedAlarms.Times = append(input.NamedAlarms.Times, &pb.NamedAlarmTime{Name: name, AtMs: float64(alarm.reported.UnixMilli())})
		}
	}
	return input
}

// changeAlarms commits the alarms of a step that has succeeded. firing is nil for a message.
func (k *OfflineKey[T]) changeAlarms(change *pb.StepChange, firing *offlineAlarm) {
	if firing != nil {
		delete(k.alarms, firing.name)
	}
	if change.Delete {
		clear(k.alarms)
	}
	k.changeAlarm(&pb.NamedAlarmChange{Name: plainAlarm, AlarmInMs: change.AlarmInMs, AlarmAtMs: change.AlarmAtMs, CancelAlarm: change.CancelAlarm})
	for _, named := range change.NamedAlarms.GetChanges() {
		k.changeAlarm(named)
	}
}

func (k *OfflineKey[T]) changeAlarm(change *pb.NamedAlarmChange) {
	if change.CancelAlarm {
		delete(k.alarms, change.Name)
	}
	if change.AlarmInMs == nil {
		return
	}
	alarm := &offlineAlarm{name: change.Name, delay: time.Duration(math.Round(*change.AlarmInMs * float64(time.Millisecond)))}
	alarm.time = k.now.Add(alarm.delay + time.Millisecond - 1).Truncate(time.Millisecond)
	alarm.reported = alarm.time
	if change.AlarmAtMs == nil && !k.isTimeSet {
		alarm.reported = time.Now().Add(alarm.delay) // for a handler that compares it with time.Now
	}
	// As on a node, a failing alarm that is due at once keeps its count of attempts. A past time also keeps the pause
	// before its retry, and a delay of 0 ends that.
	if before := k.alarms[alarm.name]; before != nil && before.attempts > 0 && alarm.delay == 0 {
		alarm.attempts = before.attempts
		if change.AlarmAtMs != nil {
			// applyPauses has already postponed the alarm to the time of its retry, so it keeps that time.
			if before.time.After(alarm.time) {
				return
			}
			alarm.retryTime = before.retryTime
		}
	}
	k.alarms[alarm.name] = alarm
}

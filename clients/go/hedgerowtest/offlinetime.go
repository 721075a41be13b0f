package hedgerowtest

// The time and the alarm of an OfflineKey.

import (
	"math"
	"time"

	pb "hedgerow/hedgerowv1"
)

type offlineAlarm struct {
	delay time.Duration
	time  time.Time
	// The value of Step.AlarmTime.
	reported time.Time
	attempts uint32
}

// alarmOf returns the alarm that a step has set.
func (k *OfflineKey[T]) alarmOf(change *pb.StepChange) *offlineAlarm {
	alarm := &offlineAlarm{delay: time.Duration(math.Round(*change.AlarmInMs * float64(time.Millisecond)))}
	alarm.time = k.now.Add(alarm.delay + time.Millisecond - 1).Truncate(time.Millisecond)
	alarm.reported = alarm.time
	if change.AlarmAtMs == nil && !k.isTimeSet {
		alarm.reported = time.Now().Add(alarm.delay) // for a handler that compares it with time.Now
	}
	return alarm
}

// AlarmIn returns the delay with which the key's alarm was set. isSet is false if the key has no alarm.
func (k *OfflineKey[T]) AlarmIn() (delay time.Duration, isSet bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.alarm == nil {
		return 0, false
	}
	return k.alarm.delay, true
}

// AlarmTime returns the time of the key's alarm, in UTC. isSet is false if the key has no alarm.
func (k *OfflineKey[T]) AlarmTime() (at time.Time, isSet bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.alarm == nil {
		return time.Time{}, false
	}
	return k.alarm.time.UTC(), true
}

// Time returns the Step.Time of the next step.
func (k *OfflineKey[T]) Time() time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.now.UTC()
}

// SetTime sets Step.Time, in whole milliseconds. It fires no alarm. Until this call or the option [Time], Step.AlarmTime
// counts the delay of Step.SetAlarm from the real time.
func (k *OfflineKey[T]) SetTime(now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.now, k.isTimeSet = now.Truncate(time.Millisecond), true
}

package hedgerowtest

// The time of an OfflineKey.

import "time"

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

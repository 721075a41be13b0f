package hedgerowtest

// The retries of an OfflineKey's alarms.

import (
	"cmp"
	"time"
)

// A real node's defaults for retries.
const (
	defaultFirstPause   = time.Second
	defaultLongestPause = 10 * time.Minute
)

// countFailure counts a failed attempt, and sets the time of the retry. It removes the alarm if that was its last
// attempt.
func (k *OfflineKey[T]) countFailure(alarm *offlineAlarm) {
	declared := k.declarationOf(alarm.name) // nil for the alarm without a name
	first := cmp.Or(time.Duration(declared.GetFirstPauseMs())*time.Millisecond, defaultFirstPause)
	longest := cmp.Or(time.Duration(declared.GetLongestPauseMs())*time.Millisecond, max(defaultLongestPause, first))
	alarm.attempts++
	alarm.retryTime = k.now.Add(pauseAfter(alarm.attempts, first, longest))
	if alarm.attempts == declared.GetAttempts() {
		delete(k.alarms, alarm.name)
	}
}

// pauseAfter returns the pause after this failed attempt, as a node computes it but without jitter.
func pauseAfter(attempt uint32, first, longest time.Duration) time.Duration {
	pause := first
	for ; attempt > 1 && pause < longest; attempt-- {
		pause *= 2
	}
	return min(pause, longest)
}

// applyPauses postpones each alarm whose last attempt has failed to the time of its retry. A node does that at the
// failure. Here only PassTime does it, so RingAlarm can retry an alarm without advancing the time.
func (k *OfflineKey[T]) applyPauses() {
	for _, alarm := range k.alarms {
		if alarm.retryTime.After(alarm.time) {
			alarm.time, alarm.reported = alarm.retryTime, alarm.retryTime
		}
	}
}

package hedgerow

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// Maximum entries in the Alarms of one actor or KeyState.
const maxNamedAlarms = 16

var alarmNamePattern = regexp.MustCompile(`^[A-Za-z][\w-]{0,63}$`)

const alarmNameFix = `give up to 64 letters, digits, "_" and "-", and begin with a letter`

// alarmTable has the validated Alarms of one actor or KeyState.
type alarmTable[T any] struct {
	handlers map[string]func(*T, context.Context, *Step) error
	// The names and policies that the node gets at Attach, or nil without named alarms.
	declared *pb.NamedAlarmHandlers
}

// newAlarmTable validates the Alarms. The parameter what is their name in errors, such as "Actors[0].Alarms".
func newAlarmTable[T any](what string, alarms Alarms[T]) (table alarmTable[T], _ *Error) {
	if len(alarms) == 0 {
		return table, nil
	}
	if len(alarms) > maxNamedAlarms {
		return table, usageError("%s has %d names: give at most %d", what, len(alarms), maxNamedAlarms)
	}
	table = alarmTable[T]{map[string]func(*T, context.Context, *Step) error{}, &pb.NamedAlarmHandlers{}}
	for _, alarm := range alarms {
		switch {
		case !alarmNamePattern.MatchString(alarm.name):
			return table, usageError("%s has the invalid name %.80q: %s", what, alarm.name, alarmNameFix)
		case table.handlers[alarm.name] != nil:
			return table, usageError("%s has the name %q twice: drop one", what, alarm.name)
		case alarm.run == nil:
			return table, usageError("%s: the alarm %q has a nil function: give one to Handle", what, alarm.name)
		case len(alarm.policies) > 1:
			return table, usageError("%s: the alarm %q has %d policies: give one to Handle", what, alarm.name, len(alarm.policies))
		}
		var policy AlarmPolicy
		if len(alarm.policies) == 1 {
			policy = alarm.policies[0]
		}
		if err := policy.check(); err != nil {
			return table, usageError("%s: the alarm %q has %v", what, alarm.name, err)
		}
		table.handlers[alarm.name] = alarm.run
		table.declared.Handlers = append(table.declared.Handlers, policy.declaration(alarm.name))
	}
	return table, nil
}

func declaresAlarm(declared []*pb.NamedAlarmHandler, name string) bool {
	return slices.ContainsFunc(declared, func(each *pb.NamedAlarmHandler) bool { return each.Name == name })
}

// check validates the policy. The text of its error is meant to follow the words `the alarm "NAME" has`.
func (p AlarmPolicy) check() error {
	if p.Attempts < 0 || p.Attempts > math.MaxInt32 {
		return fmt.Errorf("%d Attempts: give 1 to %d, or 0 for no limit", p.Attempts, math.MaxInt32)
	}
	times := []struct {
		field string
		value time.Duration
	}{{"FirstPause", p.FirstPause}, {"LongestPause", p.LongestPause}, {"Timeout", p.Timeout}}
	for _, each := range times {
		if each.value < 0 || each.value > maxAlarmTimeout {
			return fmt.Errorf("a %s of %v: give a positive time of at most 24 days", each.field, each.value)
		}
	}
	if p.LongestPause != 0 && p.FirstPause > p.LongestPause {
		return fmt.Errorf("a FirstPause of %v, which exceeds its LongestPause: correct one of them", p.FirstPause)
	}
	return nil
}

// declaration returns the policy as it is sent to the node. It omits the fields that are zero, so the node applies its
// defaults.
func (p AlarmPolicy) declaration(name string) *pb.NamedAlarmHandler {
	ifSet := func(value uint32) *uint32 {
		if value == 0 {
			return nil
		}
		return proto.Uint32(value)
	}
	return &pb.NamedAlarmHandler{
		Name: name, Attempts: ifSet(uint32(p.Attempts)), TimeoutMs: ifSet(ceilMilliseconds(p.Timeout)),
		FirstPauseMs: ifSet(ceilMilliseconds(p.FirstPause)), LongestPauseMs: ifSet(ceilMilliseconds(p.LongestPause)),
	}
}

// ceilMilliseconds rounds a duration up. The caller limits it to maxAlarmTimeout, so the result does not overflow.
func ceilMilliseconds(duration time.Duration) uint32 {
	return uint32((duration + time.Millisecond - 1) / time.Millisecond)
}

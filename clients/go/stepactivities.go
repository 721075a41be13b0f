package hedgerow

// The activities that a step starts and cancels.

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"uuid"

	pb "hedgerow/hedgerowv1"
)

var activityIDPattern = regexp.MustCompile(`^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$`)

// activityChanges has the starts and cancellations of one step.
type activityChanges struct {
	started []*pb.ActivityStart
	// Total bytes of the inputs in started.
	inputBytes int
	canceled   map[string]bool
}

func (c *activityChanges) addTo(change *pb.StepChange) {
	change.StartedActivities = c.started
	if len(c.canceled) > 0 {
		change.CanceledActivities = slices.Sorted(maps.Keys(c.canceled))
	}
}

// CancelActivity requests the end of the activity with this result of [Activity.Start]. It ignores an empty id, and
// that of an activity that has ended.
//
// No further attempt begins, and the context of a running one ends. If that returns a result all the same, OnDone
// follows. Otherwise OnFailed follows, with [ActivityCanceled].
func (s *Step) CancelActivity(id string) {
	s.record("CancelActivity", func() {
		if !activityIDPattern.MatchString(id) {
			return
		}
		if s.activities.canceled == nil {
			s.activities.canceled = map[string]bool{}
		}
		s.activities.canceled[id] = true
	})
}

// startActivity takes the JSON of the input, or the error of its encoding. It returns "" if it starts nothing.
func (s *Step) startActivity(name, input string, inputErr error) (id string) {
	const method = "Activity.Start"
	s.record(method, func() {
		changes := &s.activities
		switch err := cmp.Or(inputErr, checkActivitySize(input)); {
		case findActivity(s.declaredActivities, name) == nil:
			s.fail("%s: no activity has the name %.80q: correct it, or add it to the actor's Activities", method, name)
		case err != nil:
			s.fail("%s: the input of %q %v", method, name, err)
		case len(changes.started) == maxActorActivities:
			s.fail("%s: an actor may have %d unfinished activities: start more when some have ended", method, maxActorActivities)
		case changes.inputBytes+len(input) > maxStepInputBytes:
			s.fail("%s: the inputs of one step may have %d bytes in all: start the rest in a later step", method, maxStepInputBytes)
		default:
			id = uuid.NewV4().String()
			changes.started = append(changes.started, &pb.ActivityStart{Id: id, Name: name, Input: input})
			changes.inputBytes += len(input)
		}
	})
	return id
}

// needsState reports whether a step must store a state for a key that has none. The node would otherwise drop its alarms
// and activities.
func needsState(change *pb.StepChange) bool {
	return setsAnyAlarm(change) || len(change.StartedActivities) > 0
}

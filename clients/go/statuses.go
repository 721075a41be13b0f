package hedgerow

import pb "hedgerow/hedgerowv1"

// MemberStatus is a member of the cluster. It has the fields Address, Name, State, Incarnation, Release and Passive. Its
// State is one of the constants such as [StateParticipant].
type MemberStatus = pb.MemberStatus

// The values of a [MemberStatus]'s State.
const (
	// The member owns no keys.
	StateViewer = "viewer"
	// The member may own keys.
	StateParticipant = "participant"
	// The member is handing its keys over, and still serves reads.
	StateTerminating = "terminating"
	// The member has not responded recently.
	StateSuspect = "suspect"
)

// ScheduleStatus is a schedule of the cluster. It has the fields Name, Cron, TimeZone, Next, LastSuccess, PausedAt
// and Runs. A time is nil if there is none, and its AsTime returns a [time.Time].
type ScheduleStatus = pb.ScheduleStatus

// RunStatus is an entry of a schedule's history. It has the fields Time, Attempt, Node, Began, Ended, Outcome, Error,
// Manual and Superseded. Its Outcome is empty while the attempt runs, and then one of the constants such as [OutcomeOK].
type RunStatus = pb.RunStatus

// The values of a [RunStatus]'s Outcome.
const (
	// The job has returned nil.
	OutcomeOK = "ok"
	// The job has returned an error.
	OutcomeFailed = "failed"
	// The job has not returned within its [JobTimeout].
	OutcomeTimedOut = "timed_out"
	// The job's process has stopped, crashed or lost the schedule's lock.
	OutcomeInterrupted = "interrupted"
	// All [Attempts] of the run have crashed.
	OutcomeGivenUp = "given_up"
	// The scheduled time was missed, or the schedule was paused.
	OutcomeSkipped = "skipped"
)

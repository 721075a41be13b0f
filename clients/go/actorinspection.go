package hedgerow

import (
	"context"
	"slices"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Maximum queued calls of InspectActor. Only a key's first call can hold up the others.
const maxInspectedCalls = 100

// ActorInfo is one actor as an operator sees it.
type ActorInfo struct {
	Key string
	// The stored JSON. Empty if the key has no state.
	State string
	// Address of the node that owns the key. Empty if it has no owner.
	Owner string
	// The alarm without a name first.
	Alarms []AlarmInfo
	// The unfinished activities, oldest first.
	Activities []ActivityInfo
	// Up to 100 calls: those that wait in their order, and then the rejected ones.
	QueuedCalls        []QueuedCallInfo
	HasMoreQueuedCalls bool
	// Oldest first. There are several only if a handler has outlasted its step.
	Running []StepInfo
	// Addresses of the nodes that have not said which steps they run. Running may lack those.
	UnreportedNodes []string
}

// AlarmInfo is one alarm of an [ActorInfo].
type AlarmInfo struct {
	// Empty for the alarm without a name.
	Name string
	// "pending", "running", "late" if it has been due for 10 seconds, "retrying" after two failures, or "failed" after ten
	// and once it has stopped.
	Phase string
	// Time of the next attempt. Zero if the alarm has stopped.
	Time time.Time
	// Number of attempts that have begun.
	Attempts int
	// The error of the last failed attempt, if any.
	Error string
}

// ActivityInfo is one activity of an [ActorInfo].
type ActivityInfo struct {
	ID, Name string
	// "waiting" for its first attempt, "running", "retrying", "ending" while it waits for OnDone or OnFailed, or "failed"
	// if it needs an operator. Later releases may add phases.
	Phase string
	// Time of the step that has started it.
	StartedAt time.Time
	// While it runs, the start of the attempt. Otherwise the time of the next attempt or step. Zero if there is none.
	Time time.Time
	// Number of attempts that have begun.
	Attempts int
	// The error of the last failed attempt, or of its OnDone or OnFailed, if any.
	Error string
	// Whether its cancellation was requested.
	IsCanceled bool
	// Name of the process that runs the attempt. Empty if none runs, and for a scope that may not write the key.
	Worker string
}

// QueuedCallInfo is one queued call of an [ActorInfo].
type QueuedCallInfo struct {
	ID string
	// The JSON with the method and its arguments.
	Message string
	// "waiting", "running", "late" after 10 seconds, "retrying" after a failure, "failed" after ten, "stopped" after
	// crashes, or "rejected".
	Phase    string
	QueuedAt time.Time
	// Number of failed attempts.
	Attempts int
	// The last error or the rejection, if any.
	Error string
}

// StepInfo is a step that has begun, and has not ended.
type StepInfo struct {
	// "call", "alarm", "queued_call" or "activity_end". Later releases may add kinds.
	Kind string
	// The method, or the alarm's name. Empty if it has none, or if that is not known yet.
	Name string
	// "handler" while it runs. Otherwise it waits for a "worker", a "slot", "memory" or the "database".
	Stage string
	// Name of the process. Empty while none has the step, and for a scope that may not write the key.
	Worker string
	Age    time.Duration
	// Number of direct calls that wait for the step's end.
	WaitingCalls int
	// Whether the handler goes on although its context has ended.
	IsAbandoned bool
}

// InspectActor returns the state, alarms, activities, queued calls and running steps of the actor with this key. It calls no
// handler, and waits for none:
//
//	info, err := cluster.InspectActor(ctx, Subscriptions.Prefix+"ann")
//
// A token with a scope needs "ro" for the key. It fails with [ErrInvalidArgument] for a key that is no actor.
func (c *Client) InspectActor(ctx context.Context, key string) (ActorInfo, error) {
	p := policy{what: "InspectActor", hasDuplicates: true, deadline: time.Now().Add(c.timeout)}
	actor, err := callEndpoints(ctx, c, p, func(ctx context.Context, e *endpoint) (*pb.GetActorResponse, error) {
		return e.actors.GetActor(ctx, &pb.GetActorRequest{Key: key})
	})
	if err != nil {
		return ActorInfo{}, err
	}
	queued, err := callEndpoints(ctx, c, p, func(ctx context.Context, e *endpoint) (*pb.ListQueuedCallsResponse, error) {
		return e.inbox.ListQueuedCalls(ctx, &pb.ListQueuedCallsRequest{Key: key, Limit: maxInspectedCalls})
	})
	if err != nil {
		return ActorInfo{}, err
	}
	info := ActorInfo{Key: key, State: actor.State.GetValue(), Owner: actor.Owner, HasMoreQueuedCalls: queued.Next != ""}
	for _, alarm := range actor.Alarms {
		info.Alarms = append(info.Alarms, alarmInfoOf(alarm))
	}
	for _, activity := range actor.Activities {
		info.Activities = append(info.Activities, activityInfoOf(activity))
	}
	for _, call := range queued.Calls {
		info.QueuedCalls = append(info.QueuedCalls, queuedCallInfoOf(call, actor.Running))
	}
	for _, step := range actor.Running {
		info.Running = append(info.Running, StepInfo{
			Kind: step.Kind, Name: step.Name, Stage: step.Stage, Worker: step.Worker,
			Age: step.Age.AsDuration(), WaitingCalls: int(step.WaitingCalls), IsAbandoned: step.IsAbandoned,
		})
	}
	for _, node := range actor.Unreported {
		info.UnreportedNodes = append(info.UnreportedNodes, node.Address)
	}
	return info, nil
}

// RetryAlarm ends the pause of an alarm that awaits a retry, and gives a failed alarm new attempts. It returns false if the
// alarm has not failed, and so keeps its time. The name is an [Alarm] or a string, and "" for the alarm without a name:
//
//	isRetried, err := cluster.RetryAlarm(ctx, info.Key, info.Alarms[0].Name)
//
// It waits for the actor's running handler, so that handler must not call it. A scope needs "rw" for the key. It fails with
// [ErrNotFound] without such an alarm.
func (c *Client) RetryAlarm[Name ~string](ctx context.Context, key string, name Name) (bool, error) {
	request := &pb.ChangeAlarmRequest{Key: key, Name: string(name), Change: &pb.ChangeAlarmRequest_Retry{Retry: true}}
	p := policy{what: "RetryAlarm", writes: true, atMostOnce: true}
	response, err := callEndpoints(ctx, c, p, func(ctx context.Context, e *endpoint) (*pb.ChangeAlarmResponse, error) {
		return e.actors.ChangeAlarm(ctx, request)
	})
	return response.GetChanged(), err
}

// RetryActivity ends the pause of an activity that awaits a retry, and gives a failed activity new attempts. If it has a
// result, only its OnDone is retried. It returns false if the activity needs no retry, as while it runs:
//
//	isRetried, err := cluster.RetryActivity(ctx, info.Key, info.Activities[0].ID)
//
// A scope needs "rw" for the key. It fails with [ErrNotFound] without such an activity.
func (c *Client) RetryActivity(ctx context.Context, key, id string) (bool, error) {
	return c.changeActivity(ctx, "RetryActivity", &pb.ChangeActivityRequest{Key: key, Id: id, Action: pb.ActivityAction_ACTIVITY_ACTION_RETRY})
}

// CancelActivity cancels an activity like [Step.CancelActivity], and does not wait for its end. It returns false if the
// activity is canceled already, or has a result. Its errors are those of [Client.RetryActivity].
func (c *Client) CancelActivity(ctx context.Context, key, id string) (bool, error) {
	return c.changeActivity(ctx, "CancelActivity", &pb.ChangeActivityRequest{Key: key, Id: id, Action: pb.ActivityAction_ACTIVITY_ACTION_CANCEL})
}

func (c *Client) changeActivity(ctx context.Context, what string, request *pb.ChangeActivityRequest) (bool, error) {
	p := policy{what: what, writes: true, atMostOnce: true}
	response, err := callEndpoints(ctx, c, p, func(ctx context.Context, e *endpoint) (*pb.ChangeActivityResponse, error) {
		return e.actors.ChangeActivity(ctx, request)
	})
	return response.GetChanged(), err
}

// RetryQueuedCall gives a queued call that has an error new attempts at once. A rejected call is queued again, with a new
// id. It returns false if the key has no such call with an error. A scope needs "rw" for the key.
//
//	isRetried, err := cluster.RetryQueuedCall(ctx, info.Key, info.QueuedCalls[0].ID)
func (c *Client) RetryQueuedCall(ctx context.Context, key, id string) (bool, error) {
	if id == "" { // a node would retry all of the key's calls
		return false, usageError("RetryQueuedCall: id is empty: give one of InspectActor")
	}
	p := policy{what: "RetryQueuedCall", writes: true, atMostOnce: true}
	response, err := callEndpoints(ctx, c, p, func(ctx context.Context, e *endpoint) (*pb.RetryQueuedCallsResponse, error) {
		return e.inbox.RetryQueuedCalls(ctx, &pb.RetryQueuedCallsRequest{Key: key, Id: id})
	})
	return response.GetRetried() > 0, err
}

func alarmInfoOf(alarm *pb.AlarmStatus) AlarmInfo {
	info := AlarmInfo{Name: alarm.GetName(), Phase: "pending", Attempts: int(alarm.Attempts), Error: alarm.Error}
	if alarm.Time != nil {
		info.Time = alarm.Time.AsTime()
	}
	switch {
	case alarm.Running != nil:
		info.Phase = "running"
	case alarm.Phase == pb.AlarmPhase_ALARM_PHASE_FAILED:
		info.Phase = "failed"
	case alarm.Phase == pb.AlarmPhase_ALARM_PHASE_LATE:
		info.Phase = "late"
	case alarm.GetRetrying():
		info.Phase = "retrying"
	}
	return info
}

func activityInfoOf(activity *pb.ActivityStatus) ActivityInfo {
	info := ActivityInfo{
		ID: activity.Id, Name: activity.Name, Phase: activity.Phase, StartedAt: activity.StartTime.AsTime(),
		Attempts: int(activity.Attempts), Error: activity.Error, IsCanceled: activity.IsCanceled, Worker: activity.Worker,
	}
	if activity.Time != nil {
		info.Time = activity.Time.AsTime()
	}
	return info
}

func queuedCallInfoOf(call *pb.QueuedCallStatus, running []*pb.RunningStep) QueuedCallInfo {
	info := QueuedCallInfo{
		ID: call.Id, Message: call.Message, Phase: call.Phase, QueuedAt: call.Queued.AsTime(), Attempts: int(call.Attempts), Error: call.Error,
	}
	if slices.ContainsFunc(running, func(step *pb.RunningStep) bool { return step.Id == call.Id }) {
		info.Phase = "running"
	}
	return info
}

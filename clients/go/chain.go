package hedgerow

// Runs a call and its followers, by the rules of "Chains" in src/actors/DESIGN.md.

import (
	"context"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	pb "hedgerow/hedgerowv1"
)

const (
	// Time after the start of a chain's first handler in which further calls begin. It bounds the delay of the first reply.
	maxChainTime = 20 * time.Millisecond
	// Bytes of replies and activities' inputs after which no further call begins.
	maxChainBytes = 256 << 10
)

// runChain runs a delivery's own call, and as many of its followers as may share the commit. ctx has the delivery's
// deadline. runStep runs one call as if it were a delivery.
func runChain(ctx context.Context, delivery *pb.Delivery, isPure bool, runStep func(*pb.Delivery) *pb.DeliveryResult) outgoingResult {
	deadline, _ := ctx.Deadline()
	arrivedAt, startedAt := deadline.Add(-time.Duration(delivery.TimeoutMs)*time.Millisecond), time.Now()
	var chain []*pb.ChainedResult
	var first *pb.DeliveryResult
	for call, now, bytes := delivery, startedAt, 0; ; {
		result, calledAt := runStep(call), now
		if ctx.Err() != nil {
			return outgoingResult{DeliveryResult: failureResult(delivery.Number, interruptedStepError(ctx).Error())}
		}
		if reply, isReply := result.Result.(*pb.DeliveryResult_Reply); isReply {
			reply.Reply = slices.Clone(reply.Reply) // the next call may reuse the handler's buffer
		}
		if now = time.Now(); first == nil {
			first = result
		}
		step := chainedResultOf(result, now.Sub(calledAt))
		chain, bytes = append(chain, step), bytes+outputBytes(step)
		if len(chain) > len(delivery.Followers) || endsChain(step.Change, isPure) || now.Sub(startedAt) >= maxChainTime || bytes >= maxChainBytes {
			break
		}
		follower := delivery.Followers[len(chain)-1]
		if now.Sub(arrivedAt) >= time.Duration(follower.TimeoutMs)*time.Millisecond {
			break
		}
		call = &pb.Delivery{
			Number: delivery.Number, Kind: delivery.Kind, Key: delivery.Key, Step: inputAfter(call.Step, step.Change),
			Data: follower.Data, Id: follower.Id, Attempt: follower.Attempt, Traceparent: follower.Traceparent, Tracestate: follower.Tracestate,
		}
	}
	dropReplacedStates(chain)
	return outgoingResult{&pb.DeliveryResult{Number: delivery.Number, Chain: chain}, first}
}

func chainedResultOf(result *pb.DeliveryResult, duration time.Duration) *pb.ChainedResult {
	step := &pb.ChainedResult{Rejection: result.Rejection, Change: result.Change, DurationMs: float64(duration) / float64(time.Millisecond)}
	if result.ChangeWithActivities != nil {
		step.Change = result.ChangeWithActivities
	}
	if step.Change == nil {
		step.Result = &pb.ChainedResult_Failure{Failure: result.GetFailure()}
	} else {
		step.Result = &pb.ChainedResult_Reply{Reply: result.GetReply()}
	}
	return step
}

// outputBytes returns the bytes of a step that count towards maxChainBytes.
func outputBytes(step *pb.ChainedResult) int {
	bytes := len(step.GetReply()) + len(step.GetFailure())
	for _, started := range step.Change.GetStartedActivities() {
		bytes += len(started.Input)
	}
	return bytes
}

// endsChain reports whether a change must be stored before the next call runs. change is nil if the step has failed.
func endsChain(change *pb.StepChange, isPure bool) bool {
	if change == nil || !isPure {
		return proto.Size(change) > 0
	}
	isDue := func(inMs *float64) bool { return inMs != nil && *inMs == 0 } // such an alarm comes before the next call
	return change.Delete || isDue(change.AlarmInMs) ||
		slices.ContainsFunc(change.NamedAlarms.GetChanges(), func(named *pb.NamedAlarmChange) bool { return isDue(named.AlarmInMs) })
}

// inputAfter returns the state and the alarms that a step has left. change is nil if the step has failed.
func inputAfter(before *pb.StepInput, change *pb.StepChange) *pb.StepInput {
	if change == nil {
		return before
	}
	after := &pb.StepInput{Prefix: before.Prefix, TimeMs: before.TimeMs, State: before.State, AlarmTime: before.AlarmTime, NamedAlarms: before.NamedAlarms}
	if change.State != nil {
		after.State = change.State
	}
	dueMs := func(inMs, atMs *float64) float64 {
		if atMs != nil {
			return *atMs
		}
		return math.Ceil(before.GetTimeMs() + *inMs)
	}
	if change.AlarmInMs != nil {
		after.AlarmTime = timestamppb.New(time.UnixMilli(int64(dueMs(change.AlarmInMs, change.AlarmAtMs))))
	} else if change.CancelAlarm {
		after.AlarmTime = nil
	}
	for _, named := range change.NamedAlarms.GetChanges() {
		times := slices.DeleteFunc(slices.Clone(after.NamedAlarms.GetTimes()), func(each *pb.NamedAlarmTime) bool { return each.Name == named.Name })
		if named.AlarmInMs != nil {
			times = append(times, &pb.NamedAlarmTime{Name: named.Name, AtMs: dueMs(named.AlarmInMs, named.AlarmAtMs)})
		}
		after.NamedAlarms = &pb.NamedAlarmTimes{Times: times}
	}
	return after
}

// dropReplacedStates keeps only the last state. It copies the first change, which outgoingResult.firstAlone needs whole.
func dropReplacedStates(chain []*pb.ChainedResult) {
	isReplaced := false
	for i, step := range slices.Backward(chain) {
		if step.Change == nil || step.Change.State == nil {
			continue
		}
		if isReplaced {
			if i == 0 {
				step.Change = proto.CloneOf(step.Change)
			}
			step.Change.State = nil
		}
		isReplaced = true
	}
}

package hedgerow

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "hedgerow/hedgerowv1"
)

type chainedCounter struct{ Count int }

const chainedAlarm Alarm[chainedCounter] = "named"

var reusedReply []byte

// obey does what each word of the message says, and replies with the count.
func obey(_ context.Context, state *chainedCounter, data []byte, step *Step) ([]byte, error) {
	for word := range strings.FieldsSeq(string(data)) {
		switch word {
		case "add":
			state.Count++
		case "reject":
			return nil, Reject("no", "")
		case "fail":
			return nil, errors.New("failed")
		case "panic":
			panic("failed")
		case "sleep":
			time.Sleep(10 * time.Millisecond)
		case "large":
			return make([]byte, maxChainBytes/2), nil
		case "delete":
			step.Delete()
		case "set":
			step.SetAlarm(time.Second)
		case "setNamed":
			chainedAlarm.SetAt(step, step.Time.Add(2*time.Second))
		case "due":
			step.SetAlarmAt(step.Time)
		case "dueNamed":
			chainedAlarm.Set(step, 0)
		case "cancel":
			step.CancelAlarm()
			chainedAlarm.Cancel(step)
		case "cancelActivity":
			step.CancelActivity("00000000-0000-0000-0000-000000000000")
		case "reuse":
			reusedReply = fmt.Append(reusedReply[:0], state.Count)
			return reusedReply, nil
		case "alarms":
			return fmt.Appendf(nil, "%d/%d", max(0, step.AlarmTime.Unix()), max(0, chainedAlarm.Time(step).Unix())), nil
		case "own":
			return fmt.Appendf(nil, "%d/%s/%d", step.Attempt, step.Traceparent, step.Time.Unix()), nil
		}
	}
	return fmt.Append(nil, state.Count), nil
}

// runMessages runs messages that commas separate as a chain. The step's time is second 100.
func runMessages(t *testing.T, isPure bool, messages string, timeoutMs, followerTimeoutMs uint32) outgoingResult {
	ignore := func(context.Context, *chainedCounter, *Step) error { return nil }
	alarms := Alarms[chainedCounter]{chainedAlarm.Handle(func(*chainedCounter, context.Context, *Step) error { return nil })}
	handler, failure := KeyState[chainedCounter]{Pure: isPure, OnMessage: obey, OnAlarm: ignore, Alarms: alarms}.prepare("test", slog.New(slog.DiscardHandler))
	if failure != nil {
		t.Fatal(failure)
	}
	texts := strings.Split(messages, ",")
	delivery := &pb.Delivery{Key: "k", Data: []byte(texts[0]), Attempt: 1, TimeoutMs: timeoutMs, Step: &pb.StepInput{TimeMs: new(100_000.0)}}
	for i, text := range texts[1:] {
		follower := &pb.ChainedCall{Data: []byte(text), Attempt: uint32(i + 2), Traceparent: fmt.Sprint("trace", i+2), TimeoutMs: followerTimeoutMs}
		delivery.Followers = append(delivery.Followers, follower)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(timeoutMs)*time.Millisecond)
	defer cancel()
	return runChain(ctx, delivery, isPure, func(call *pb.Delivery) *pb.DeliveryResult { return handler.runOffline(ctx, call) })
}

// describeChain has the reply or failure of each step, with its state if it has one.
func describeChain(chain []*pb.ChainedResult) string {
	var steps []string
	for _, step := range chain {
		steps = append(steps, fmt.Sprintf("%.20s%s%s", strings.Trim(string(step.GetReply()), "\x00"), step.GetFailure(), step.Change.GetState()))
	}
	return strings.Join(steps, ",")
}

func TestChainRunsUntilARuleEndsIt(t *testing.T) {
	for _, each := range []struct {
		name           string
		isPure         bool
		messages, want string
	}{
		{"reads and rejections join until the first change", false, "read,add reject,add,read", `0,no,1{"Count":1}`},
		{"an alarm is a change", false, "cancel,read", "0"},
		{"an activity is a change", false, "cancelActivity,read", "0"},
		{"a pure chain sends only its last state", true, "add,add,add,read", `1,2,3{"Count":3},3`},
		{"a failed step leaves no trace", true, "add,add set fail,add reject,add panic,alarms,read", `1{"Count":1},failed,no,panic: failed,0/0,1`},
		{"a call sees the alarms of earlier ones", true, "set,setNamed,alarms,cancel,alarms", `0{"Count":0},0,101/102,0,0/0`},
		{"a call has its own attempt and trace, and the delivery's time", true, "sleep,own,own", "0,2/trace2/100,3/trace3/100"},
		{"a handler may reuse the buffer of its reply", true, "add reuse,add reuse", `1,2{"Count":2}`},
		{"a deletion ends a pure chain", true, "add,delete,read", `1{"Count":1},1`},
		{"a due alarm ends a pure chain", true, "due,read", `0{"Count":0}`},
		{"a due named alarm ends a pure chain", true, "dueNamed,read", `0{"Count":0}`},
		{"no call begins after 20 ms", true, "sleep,sleep,read", "0,0"},
		{"no call begins after 256 KiB of replies", true, "read,large,large,read", "0,,"},
	} {
		t.Run(each.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := describeChain(runMessages(t, each.isPure, each.messages, 1000, 1000).Chain); got != each.want {
					t.Fatalf("got %s, want %s", got, each.want)
				}
			})
		})
	}
}

func TestFollowerWhoseTimeoutHasPassedDoesNotBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain := runMessages(t, true, "read,sleep,read", 1000, 10).Chain
		if len(chain) != 2 || chain[0].DurationMs != 0 || chain[1].DurationMs != 10 {
			t.Fatal(chain)
		}
	})
}

func TestInterruptedChainFailsAsAWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if result := runMessages(t, true, "add,sleep,read", 5, 1000); result.Chain != nil || !strings.Contains(result.GetFailure(), "nothing was stored") {
			t.Fatal(result)
		}
	})
}

func TestChainThatIsTooLargeForAProxyBecomesItsFirstCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		result := withoutReplies([]outgoingResult{runMessages(t, true, "add,add", 1000, 1000)}, usageError("too large"))[0]
		if result.Chain != nil || string(result.GetReply()) != "1" || result.Change.GetState() != `{"Count":1}` {
			t.Fatal(result)
		}
	})
}

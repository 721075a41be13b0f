// A worker's rules for activities, in simulated time against a scripted node.

package hedgerow_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

type chores struct{}

const chore hedgerow.Activity[chores, string, string] = "chore"

type choreFunc = func(context.Context, hedgerow.ActivityAttempt, string) (string, error)

// scriptedDispatcher gives a scripted node's process the attempts and cancellations of a test.
type scriptedDispatcher struct {
	*scriptedNode
	responses chan *pb.AcquireActivitiesResponse
	process   *hedgerow.AttachedNode
}

func choreHandlers(run choreFunc, policy ...hedgerow.ActivityPolicy) hedgerow.Actors {
	const idle hedgerow.Action0[chores] = "idle"
	return hedgerow.Actors{hedgerow.ActorHandlers[chores]{
		Actor:      hedgerow.Actor[chores]{Prefix: "chores/"},
		Methods:    hedgerow.Methods[chores]{idle.Handle(func(*chores, context.Context, *hedgerow.Step) error { return nil })},
		Activities: hedgerow.Activities[chores]{chore.Handle(run, policy...)},
	}}
}

func newScriptedDispatcher(node *scriptedNode) *scriptedDispatcher {
	d := &scriptedDispatcher{scriptedNode: node, responses: make(chan *pb.AcquireActivitiesResponse, 100)}
	renewed := &pb.BatchedResult_Response{Response: must(proto.Marshal(&pb.RenewClaimsResponse{Lease: durationpb.New(scriptedLease)}))}
	results := must(proto.Marshal(&pb.BatchClaimsResponse{Results: []*pb.BatchedResult{{Outcome: renewed}}}))
	node.set("BatchClaims", func(context.Context, []byte) (*http.Response, error) { // each has one RenewClaims
		frames := append(envelope(0, string(results)), envelope(2, "{}")...)
		return responseOf(http.StatusOK, "application/connect+proto", bytes.NewReader(frames)), nil
	})
	node.set("AcquireActivities", func(ctx context.Context, body []byte) (*http.Response, error) {
		sentAt := time.Now()
		select {
		case response := <-d.responses:
			if response.Lease = durationpb.New(scriptedLease); response.HeldFor == nil {
				response.HeldFor = durationpb.New(time.Since(sentAt) + scriptedLease)
			}
			return reply(response)(ctx, body)
		case <-time.After(decode(body, &pb.AcquireActivitiesRequest{}).Wait.AsDuration()):
			return reply(nil)(ctx, body)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	return d
}

// simulateChores attaches a process with this activity, and closes it afterwards.
func simulateChores(t *testing.T, run choreFunc, policy hedgerow.ActivityPolicy, test func(*testing.T, *scriptedDispatcher)) {
	t.Helper()
	simulate(t, func(t *testing.T, node *scriptedNode) {
		d, config := newScriptedDispatcher(node), node.config()
		config.ShareRequests = true
		d.process = must(hedgerow.Attach(t.Context(), scriptedURL, hedgerow.AttachConfig{Config: config, Actors: choreHandlers(run, policy)}))
		defer d.process.Close()
		pass(time.Second)
		test(t, d)
	})
}

// attemptsOf returns one attempt for each input, which is also its id.
func attemptsOf(inputs ...string) *pb.AcquireActivitiesResponse {
	response := &pb.AcquireActivitiesResponse{}
	for _, input := range inputs {
		response.Attempts = append(response.Attempts, &pb.ActivityAttempt{
			Prefix: "chores/", Key: "chores/1", Id: input, Name: "chore", Input: fmt.Sprintf("%q", input), Attempt: 1,
			Fence: &pb.Fence{Name: "lock/" + input, Token: "7"}, Traceparent: "trace",
		})
	}
	return response
}

func (d *scriptedDispatcher) respond(response *pb.AcquireActivitiesResponse) {
	d.responses <- response
	pass(0)
}

func (d *scriptedDispatcher) lastRequest() *pb.AcquireActivitiesRequest {
	all := d.seen("AcquireActivities")
	return decode(all[len(all)-1], &pb.AcquireActivitiesRequest{})
}

// outcomes returns all reported outcomes as sorted lines.
func (d *scriptedDispatcher) outcomes() (lines []string) {
	for _, body := range d.seen("FinishActivities") {
		for _, each := range decode(body, &pb.FinishActivitiesRequest{}).Attempts {
			kind := each.ProtoReflect().WhichOneof(each.ProtoReflect().Descriptor().Oneofs().Get(0)).Name()
			text := each.GetResult() + each.GetFailure() + each.GetRejection().GetCode()
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %s %.60s", each.Id, kind, text)))
		}
	}
	slices.Sort(lines)
	return lines
}

// untilSignaled returns the code of its context's cause. The input "deaf" takes a further minute.
func untilSignaled(ctx context.Context, _ hedgerow.ActivityAttempt, input string) (string, error) {
	<-ctx.Done()
	if input == "deaf" {
		time.Sleep(time.Minute)
	}
	cause, _ := errors.AsType[*hedgerow.Error](context.Cause(ctx))
	return string(cause.Code), nil
}

func TestEachEndOfAnActivitysHandlerHasItsOutcome(t *testing.T) {
	run := func(_ context.Context, attempt hedgerow.ActivityAttempt, input string) (string, error) {
		switch input {
		case "error":
			return "", errNoInk
		case "exit":
			runtime.Goexit()
		case "large":
			return strings.Repeat("x", 64<<10-1), nil
		case "panic":
			panic("no paper")
		case "received":
			return "", &hedgerow.Error{Code: hedgerow.ErrRejected, Message: "sold"}
		case "rejection":
			return "", fmt.Errorf("wrapped: %w", hedgerow.Reject("declined", ""))
		}
		attempt.Held.Release()
		return fmt.Sprint(attempt.Key, " ", attempt.Attempt, " ", attempt.Held.Name, " ", attempt.Held.Err(), " ", attempt.Traceparent), nil
	}
	simulateChores(t, run, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		response := attemptsOf("misfit", "unknown", "error", "exit", "large", "ok", "panic", "received", "rejection")
		response.Attempts[0].Input, response.Attempts[1].Name = "7", "other"
		d.respond(response)
		expect(t, strings.Join(d.outcomes(), "\n"), `error failure no ink
exit failure the function has called runtime.Goexit, as t.Fatal does: ret
large rejection hedgerow.result_too_large
misfit failure the input of the activity "chore" has a JSON number, which d
ok result "chores/1 1 lock/ok <nil> trace"
panic failure panic: no paper
received failure hedgerow: sold (rejected)
rejection rejection declined
unknown refused`)
		expect(t, d.log.count("an activity has failed"), 6)
		pass(10 * time.Second)
		expect(t, []int{int(d.lastRequest().Offers[0].Capacity), len(d.seen("BatchClaims")), len(d.seen("ReleaseLock"))}, "[100 0 0]")
	})
}

func TestResultAfterACancellationCountsAndOneAfterATimeoutDoesNot(t *testing.T) {
	simulateChores(t, untilSignaled, hedgerow.ActivityPolicy{Timeout: 30 * time.Second, MaxConcurrent: 3}, func(t *testing.T, d *scriptedDispatcher) {
		d.respond(attemptsOf("canceled", "deaf", "slow", "surplus"))
		expect(t, d.lastRequest().Offers[0].Capacity, 0)
		d.respond(&pb.AcquireActivitiesResponse{Canceled: []string{"6 slow", "7 canceled"}})
		expect(t, d.lastRequest().KnownCanceled, "[6 slow 7 canceled]")
		expect(t, d.outcomes(), `[canceled result "canceled" surplus refused]`)
		pass(34 * time.Second)
		expect(t, d.outcomes()[1], "slow failure the attempt has not ended within 30s: raise the Timeout of i")
		expect(t, len(d.outcomes()), 3)
		pass(10 * time.Second)
		expect(t, strings.HasPrefix(d.outcomes()[1], "deaf failure the attempt has not ended"), true)
		expect(t, []int{int(d.lastRequest().Offers[0].Capacity), d.log.count("keeps its capacity")}, "[2 1]")
		pass(time.Minute)
		expect(t, d.lastRequest().Offers[0].Capacity, 3)
	})
}

func TestCallOfAnActivityKeepsTheTimeoutOfTheClient(t *testing.T) {
	run := func(ctx context.Context, attempt hedgerow.ActivityAttempt, _ string) (string, error) {
		return fmt.Sprint(errors.Is(errOf(attempt.Node.SendToOwner(ctx, "key", nil)), hedgerow.ErrTimeout)), nil
	}
	simulateChores(t, run, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		d.set("SendToOwner", silence)
		d.respond(attemptsOf("a"))
		pass(11 * time.Second)
		expect(t, d.outcomes(), `[a result "true"]`)
	})
}

func TestAttemptIsRefusedWithLessThanHalfOfItsLease(t *testing.T) {
	simulateChores(t, untilSignaled, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		late, timely := attemptsOf("late"), attemptsOf("timely")
		late.HeldFor = durationpb.New(time.Second + scriptedLease*4/10) // the request was sent a second ago
		timely.HeldFor = durationpb.New(scriptedLease * 6 / 10)
		d.respond(late)
		d.respond(timely)
		pass(time.Minute)
		expect(t, d.outcomes(), "[late refused]")
	})
}

func TestLostLockInterruptsAnAttemptAndCountsAsACrashInABlockedProcess(t *testing.T) {
	simulateChores(t, untilSignaled, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		d.set("BatchClaims", silence)
		d.respond(attemptsOf("a"))
		pass(scriptedLease - time.Millisecond)
		expect(t, d.outcomes(), "[]")
		pass(time.Millisecond)
		expect(t, []any{d.outcomes(), d.log.count("an activity has lost its lock")}, "[[a interrupted] 1]")
		d.respond(attemptsOf("b"))
		pass(scriptedLease - time.Second)
		d.process.RecordBlock(scriptedLease / 2)
		pass(time.Second)
		expect(t, d.outcomes(), "[a interrupted b crashed]")
	})
}

func TestOutcomeIsRetriedAndItsLockRenewedUntilANodeHasStoredIt(t *testing.T) {
	echo := func(_ context.Context, _ hedgerow.ActivityAttempt, input string) (string, error) { return input, nil }
	simulateChores(t, echo, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		d.set("FinishActivities", refuse(hedgerow.ErrNotSupported, "an older node"))
		d.respond(attemptsOf("a"))
		pass(10 * time.Second)
		expect(t, []any{d.lastRequest().Offers[0].Capacity, d.log.count("are not stored")}, "[100 0]")
		pass(time.Minute)
		renewals := len(d.seen("BatchClaims"))
		expect(t, []any{renewals > 100, d.log.count("are not stored")}, "[true 1]")
		d.set("FinishActivities", nil)
		pass(2 * time.Second)
		renewals, finishes := len(d.seen("BatchClaims")), len(d.seen("FinishActivities"))
		pass(time.Minute)
		expect(t, []int{len(d.seen("BatchClaims")), len(d.seen("FinishActivities"))}, []int{renewals, finishes})
		expect(t, slices.Compact(d.outcomes()), `[a result "a"]`)
	})
}

func TestResultThatAProxyRefusesEndsItsActivity(t *testing.T) {
	echo := func(_ context.Context, _ hedgerow.ActivityAttempt, input string) (string, error) { return input, nil }
	simulateChores(t, echo, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		d.set("FinishActivities", func(ctx context.Context, body []byte) (*http.Response, error) {
			if strings.Contains(string(body), `"large"`) {
				return refuse(hedgerow.ErrTooLarge, "over the limit")(ctx, body)
			}
			return reply(nil)(ctx, body)
		})
		d.respond(attemptsOf("large"))
		expect(t, d.outcomes(), `[large rejection hedgerow.result_too_large large result "large"]`)
	})
}

func TestFailedAcquisitionsMoveToTheNextAddressAndAreListedForAMinute(t *testing.T) {
	for name, fault := range map[string]script{"older": refuse(hedgerow.ErrNotSupported, "update the node"), "paused": silence} {
		simulate(t, func(t *testing.T, node *scriptedNode) {
			d, config := newScriptedDispatcher(node), node.config()
			node.set("Attach", reply(&pb.AttachResponse{Attachment: "a", Lease: durationpb.New(scriptedLease), Shards: 1, IsWorker: new(true)}))
			config.Addresses = []string{"http://faulty.invalid", scriptedURL}
			config.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
				if r.URL.Host == "faulty.invalid" && strings.HasSuffix(r.URL.Path, "Activities") {
					return fault(r.Context(), nil)
				}
				return node.RoundTrip(r)
			})
			process := must(hedgerow.Attach(t.Context(), "", hedgerow.AttachConfig{Config: config, Actors: choreHandlers(untilSignaled)}))
			defer process.Close()
			pass(9 * time.Second)
			expect(t, []any{name, d.lastRequest().FailedSequences}, []any{name, "[1]"})
			pass(70 * time.Second)
			expect(t, []any{d.lastRequest().FailedSequences, d.log.count("gets no activities")}, "[[] 0]")

			node.set("AcquireActivities", refuse(hedgerow.ErrNotSupported, "update the node"))
			pass(5 * time.Minute)
			expect(t, []any{len(d.lastRequest().FailedSequences) <= 64, d.log.count("gets no activities") > 0}, "[true true]")
		})
	}
}

func TestCloseGivesAttemptsTheirGraceAndDetachesAfterwards(t *testing.T) {
	run := func(ctx context.Context, attempt hedgerow.ActivityAttempt, input string) (string, error) {
		if input != "quick" {
			return untilSignaled(ctx, attempt, input)
		}
		time.Sleep(15 * time.Second)
		return "in time", errOf(attempt.Node.Put(ctx, "key", "value", hedgerow.Fence(attempt.Held)))
	}
	simulate(t, func(t *testing.T, node *scriptedNode) {
		d := newScriptedDispatcher(node)
		process := must(hedgerow.Attach(t.Context(), scriptedURL, hedgerow.AttachConfig{Config: node.config(), Actors: choreHandlers(run)}))
		d.respond(attemptsOf("canceled", "deaf", "quick", "slow"))
		began, open, closed := time.Now(), d.lastRequest().Sequence, inBackground(process.Close)
		pass(time.Second)
		expect(t, []any{d.lastRequest().FailedSequences, d.lastRequest().Offers[0].Capacity}, []any{[]uint32{open}, 0})
		response := attemptsOf("further")
		response.Canceled = []string{"7 canceled"}
		d.respond(response)
		pass(18 * time.Second)
		expect(t, d.outcomes(), `[canceled result "canceled" further refused quick result "in time"]`)
		expect(t, len(d.seen("Detach")), 0)
		<-closed
		expect(t, []any{time.Since(began), len(d.seen("Detach")), d.log.count("raise ActivityGrace")}, "[21s 1 2]")
		expect(t, d.outcomes(), `[canceled result "canceled" deaf interrupted further refused quick result "in time" slow interrupted]`)
		pass(time.Minute)
	})
}

func TestIdleWorkerClosesAtOnceAndReturnsTheAttemptsOfItsOpenCall(t *testing.T) {
	simulateChores(t, untilSignaled, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		began := time.Now()
		d.process.Close()
		expect(t, []any{time.Since(began), d.lastRequest().FailedSequences, d.lastRequest().Offers[0].Capacity}, "[0s [1] 0]")
	})
}

func TestCloseEndsInTimeIfNoNodeStoresAnOutcome(t *testing.T) {
	simulateChores(t, untilSignaled, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		d.respond(attemptsOf("a"))
		d.set("FinishActivities", silence)
		d.set("AcquireActivities", silence)
		began := time.Now()
		d.process.Close()
		expect(t, []any{time.Since(began), d.log.count("before a node stored")}, "[23s 1]")
	})
}

func TestActivityThatClosesItsClientKeepsItsResult(t *testing.T) {
	run := func(ctx context.Context, attempt hedgerow.ActivityAttempt, _ string) (string, error) {
		attempt.Node.Close()
		time.Sleep(time.Second)
		return "closed", ctx.Err()
	}
	simulateChores(t, run, hedgerow.ActivityPolicy{}, func(t *testing.T, d *scriptedDispatcher) {
		d.respond(attemptsOf("a"))
		pass(time.Second)
		expect(t, []any{d.outcomes(), len(d.seen("Detach"))}, `[[a result "closed"] 1]`)
	})
}

func TestTenThousandAttemptsShareTheirRenewalsAndReports(t *testing.T) {
	const count = 10_000
	var running atomic.Int32
	var end sync.WaitGroup
	run := func(ctx context.Context, _ hedgerow.ActivityAttempt, _ string) (string, error) {
		running.Add(1)
		end.Wait()
		return "", ctx.Err()
	}
	simulateChores(t, run, hedgerow.ActivityPolicy{MaxConcurrent: count}, func(t *testing.T, d *scriptedDispatcher) {
		end.Add(1)
		release := sync.OnceFunc(end.Done)
		defer release()
		d.set("FinishActivities", func(ctx context.Context, body []byte) (*http.Response, error) {
			time.Sleep(10 * time.Millisecond)
			return reply(nil)(ctx, body)
		})
		var ids []string
		for i := range count {
			ids = append(ids, fmt.Sprint(i))
		}
		for batch := range slices.Chunk(ids, 250) {
			d.respond(attemptsOf(batch...))
		}
		pass(scriptedLease / 4)
		expect(t, []int{int(running.Load()), len(d.seen("BatchClaims")), len(d.seen("AcquireLock"))}, []int{count, 20, 0})
		release()
		pass(time.Second)
		outcomes := slices.DeleteFunc(d.outcomes(), func(line string) bool { return !strings.Contains(line, " result") })
		expect(t, []any{len(outcomes), len(d.seen("FinishActivities")) <= 44}, []any{count, true})
	})
}

// The requests that many schedules and many locks share, in simulated time. CI runs these tests with the race detector.

package hedgerow_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

func decoded[Message proto.Message](body []byte, message Message) Message {
	return must(message, proto.Unmarshal(body, message))
}

// serveRuns lets the node grant one attempt of each schedule, once the returned function is called.
func serveRuns(node *scriptedNode) (makeDue func()) {
	lease, due := durationpb.New(8*time.Second), make(chan struct{})
	var granted sync.Map
	node.set("AwaitRuns", func(ctx context.Context, body []byte) (*http.Response, error) {
		response := &pb.AwaitRunsResponse{}
		for position, schedule := range decoded(body, &pb.AwaitRunsRequest{}).Schedules {
			if _, isGranted := granted.Load(schedule.Name); !isGranted {
				response.Due = append(response.Due, uint32(position))
			}
		}
		if len(response.Due) == 0 {
			return silence(ctx, body)
		}
		select {
		case <-due:
			return reply(response)(ctx, body)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	node.set("AcquireRun", func(ctx context.Context, body []byte) (*http.Response, error) {
		request, response := decoded(body, &pb.AcquireRunRequest{}), &pb.AcquireRunResponse{Declared: true}
		select {
		case <-due:
			if _, isGranted := granted.LoadOrStore(request.Name, nil); !isGranted {
				response.Run, response.Token, response.Lease = &pb.RunStatus{Time: timestamppb.Now(), Attempt: 1}, "7", lease
			}
		default:
		}
		time.Sleep(time.Millisecond)
		return reply(response)(ctx, body)
	})
	node.set("RenewRun", reply(&pb.RenewRunResponse{Lease: lease}))
	node.set("RenewRuns", func(ctx context.Context, body []byte) (*http.Response, error) {
		response := &pb.RenewRunsResponse{}
		for range decoded(body, &pb.RenewRunsRequest{}).Runs {
			response.Renewals = append(response.Renewals, &pb.RunRenewal{Lease: lease})
		}
		return reply(response)(ctx, body)
	})
	return func() { close(due) }
}

func TestManySchedulesShareRequestsWhileSomeEnd(t *testing.T) {
	const count, ended = 300, 20
	simulate(t, func(t *testing.T, node *scriptedNode) {
		makeDue, client := serveRuns(node), node.connect()
		defer client.Close()
		var completed atomic.Int32
		job := func(ctx context.Context, _ hedgerow.Run) error {
			select {
			case <-time.After(10 * time.Second): // longer than the lease
				completed.Add(1)
			case <-ctx.Done():
			}
			return nil
		}
		for n := range count {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if n < ended {
				time.AfterFunc(time.Second+time.Duration(n)*50*time.Millisecond, cancel)
			}
			go client.Schedule(ctx, fmt.Sprint("job-", n), "@daily", job)
		}
		pass(3 * time.Second)
		makeDue()
		pass(15 * time.Second)
		expect(t, []int{int(completed.Load()), len(node.seen("FinishRun"))}, []int{count - ended, count - ended})
		expect(t, len(node.seen("RenewRun"))+len(node.seen("RenewRuns")) < count, true)
	})
}

func TestManyLocksShareTheirRenewalsUntilClose(t *testing.T) {
	const count = 300
	simulate(t, func(t *testing.T, node *scriptedNode) {
		grant := &pb.AcquireLockResponse{Token: "7", Lease: durationpb.New(scriptedLease)}
		node.set("AcquireLock", func(ctx context.Context, body []byte) (*http.Response, error) {
			time.Sleep(time.Millisecond) // other calls queue meanwhile
			return reply(grant)(ctx, body)
		})
		node.set("BatchClaims", func(_ context.Context, body []byte) (*http.Response, error) {
			time.Sleep(time.Millisecond)
			response := &pb.BatchClaimsResponse{}
			for index, call := range decoded(body[5:], &pb.BatchClaimsRequest{}).Calls {
				outcome := &pb.BatchedResult_Response{Response: must(proto.Marshal(grant))}
				if call.Method == "RenewClaims" {
					outcome.Response = must(proto.Marshal(&pb.RenewClaimsResponse{Lease: grant.Lease}))
				}
				response.Results = append(response.Results, &pb.BatchedResult{Index: uint32(index), Outcome: outcome})
			}
			frames := append(envelope(0, string(must(proto.Marshal(response)))), envelope(2, "{}")...)
			return responseOf(http.StatusOK, "application/connect+proto", bytes.NewReader(frames)), nil
		})
		config := node.config()
		config.Addresses, config.ShareRequests = []string{scriptedURL}, true
		client := must(hedgerow.Connect(config))
		defer client.Close()
		var held atomic.Int32
		for n := range count {
			go func() {
				lock := must(client.Lock(t.Context(), fmt.Sprint("lock-", n)))
				time.Sleep(scriptedLease + time.Second)
				if lock.Err() == nil {
					held.Add(1)
				}
				if n%2 == 0 {
					lock.Release()
				}
			}()
		}
		pass(scriptedLease + 2*time.Second)
		expect(t, held.Load(), count)
		expect(t, len(node.seen("AcquireLock"))+len(node.seen("BatchClaims")) < count, true)
	})
}

func TestRenewalsAndTheReleaseHaveNoValuesOfTheAcquisition(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		var callsWithToken atomic.Int32
		config := node.config()
		config.Addresses = []string{scriptedURL}
		config.TokenFunc = func(ctx context.Context) (string, error) {
			token, hasToken := ctx.Value(tokenOfContext{}).(string)
			if hasToken {
				callsWithToken.Add(1)
			}
			return token, nil
		}
		client := must(hedgerow.Connect(config))
		defer client.Close()
		ctx, cancel := context.WithCancel(withTestToken(t.Context(), "tenant"))
		lock := must(client.Lock(ctx, "a"))
		cancel() // it limits only the wait
		pass(2 * scriptedLease)
		expect(t, lock.Err(), nil)
		lock.Release()
		expect(t, []int{len(node.seen("ReleaseLock")), int(callsWithToken.Load())}, []int{1, 1})
	})
}

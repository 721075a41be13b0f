// Chains, pure actors and the shared requests of actors' calls, against real nodes.

package hedgerow_test

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"hedgerow"
	"hedgerow/hedgerowtest"
	pb "hedgerow/hedgerowv1"
)

type quota struct{ Used int }

var (
	pureQuotas  = hedgerow.Actor[quota]{Prefix: "pure/"}
	plainQuotas = hedgerow.Actor[quota]{Prefix: "plain/"}
)

const (
	// Uses one unit, and returns the total. With false it changes the state, and then rejects the call.
	useQuota hedgerow.Method1[quota, bool, int] = "use"
	// Uses the node in the named way.
	useNode hedgerow.Action1[quota, string] = "useNode"
	// Waits until its context ends.
	awaitCancel hedgerow.Action0[quota] = "awaitCancel"
)

const pureFix = "do this work in an activity or an alarm, or remove Pure"

var usesOfNode = []string{"Put", "At", "Owned", "Leader", "Members"}

func (q *quota) use(_ context.Context, _ *hedgerow.Step, isAllowed bool) (int, error) {
	if q.Used++; !isAllowed {
		return 0, hedgerow.Reject("denied", "")
	}
	return q.Used, nil
}

// pureQuotaHandlers takes the node that a method may reach without its step.
func pureQuotaHandlers(process *atomic.Pointer[hedgerow.AttachedNode]) hedgerow.ActorHandlers[quota] {
	return hedgerow.ActorHandlers[quota]{
		Actor: pureQuotas, Pure: true,
		Methods: hedgerow.Methods[quota]{
			useQuota.Handle((*quota).use),
			// It ignores all errors, and must fail all the same.
			useNode.Handle(func(q *quota, ctx context.Context, step *hedgerow.Step, how string) error {
				switch q.Used++; how {
				case "Put":
					step.Node.Put(ctx, "outside", "v")
				case "At":
					useQuota.Call(ctx, plainQuotas.At(step.Node, "other"), true)
				case "Owned":
					step.Node.Owned(step.Key)
				case "Leader":
					step.Node.Leader()
				case "Members":
					step.Node.Members(ctx)
				case "Owned of the process":
					process.Load().Owned(step.Key)
				case "alarm":
					step.SetAlarm(0)
				}
				return nil
			}),
		},
		OnAlarm: func(_ *quota, ctx context.Context, step *hedgerow.Step) error {
			return errOf(step.Node.Put(ctx, "fired", "yes"))
		},
	}
}

func TestPureMethodThatUsesItsNodeFailsOffline(t *testing.T) {
	actor := hedgerowtest.NewOfflineActor(t, pureQuotaHandlers(nil))
	for _, how := range usesOfNode {
		expectError(t, useNode.Call(t.Context(), actor, how), hedgerow.ErrHandlerFailed, pureFix)
	}
	expect(t, must(useQuota.Call(t.Context(), actor, true)), 1)
}

// callWithAnyArguments calls a function with valid arguments, reads the first item of a sequence, and returns the last result.
func callWithAnyArguments(ctx context.Context, function reflect.Value) (last any) {
	var arguments []reflect.Value
	for parameter := range function.Type().Ins() {
		argument := reflect.New(parameter).Elem()
		switch parameter.Kind() {
		case reflect.Interface:
			argument.Set(reflect.ValueOf(ctx))
		case reflect.String:
			argument.SetString("name/")
		case reflect.Int:
			argument.SetInt(1)
		case reflect.Func:
			argument = reflect.MakeFunc(parameter, func([]reflect.Value) []reflect.Value { panic("a callback has run") })
		}
		arguments = append(arguments, argument)
	}
	if function.Type().IsVariadic() {
		arguments = arguments[:len(arguments)-1]
	}
	results := function.Call(arguments)
	result := results[len(results)-1]
	if semaphore, is := result.Interface().(hedgerow.Semaphore); is {
		return errOf(semaphore.Acquire(ctx))
	}
	if result.Type().CanSeq2() && result.Kind() == reflect.Func {
		for _, err := range result.Seq2() {
			return err.Interface()
		}
	}
	return result.Interface()
}

func TestEachMethodOfAPureStepsNodeFailsTheStepInAnyGoroutine(t *testing.T) {
	var last any
	actor := hedgerowtest.NewOfflineActor(t, hedgerow.ActorHandlers[quota]{Actor: pureQuotas, Pure: true, Methods: hedgerow.Methods[quota]{
		useNode.Handle(func(_ *quota, ctx context.Context, step *hedgerow.Step, name string) error {
			var work sync.WaitGroup
			work.Go(func() { last = callWithAnyArguments(ctx, reflect.ValueOf(step.Node).MethodByName(name)) })
			work.Wait()
			return nil
		}),
	}})
	ofTests := regexp.MustCompile(`(?m)^func \(\w \*\w+\) (\w+)`).FindAllSubmatch(must(os.ReadFile("export_test.go")), -1)
	for method := range reflect.TypeFor[*hedgerow.AttachedNode]().Methods() {
		if slices.ContainsFunc(ofTests, func(match [][]byte) bool { return string(match[1]) == method.Name }) {
			continue
		}
		t.Run(method.Name, func(t *testing.T) {
			expectError(t, useNode.Call(t.Context(), actor, method.Name), hedgerow.ErrHandlerFailed, pureFix)
			if err, isError := last.(error); isError {
				expectError(t, err, hedgerow.ErrInvalidArgument, pureFix)
			}
		})
	}
}

func TestBusyActorsOfASidecar(t *testing.T) { testBusyActors(t, pureFix) }

func TestBusyActorsOfAWorker(t *testing.T) { testBusyActors(t, "a worker owns no key", "--workers") }

func testBusyActors(t *testing.T, ownedProblem string, flags ...string) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, append(flags, "--shards", "7", "--lease", "60s", "--state-prefix=pure/", "--state-prefix=plain/")...)
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	began, ended := make(chan string, 2), make(chan string, 2)
	plain := hedgerow.ActorHandlers[quota]{Actor: plainQuotas, Methods: hedgerow.Methods[quota]{
		useQuota.Handle((*quota).use),
		awaitCancel.Handle(func(_ *quota, ctx context.Context, step *hedgerow.Step) error {
			began <- step.Key
			<-ctx.Done()
			ended <- fmt.Sprint(step.Key, " ", ctx.Err())
			return ctx.Err()
		}),
	}}
	var process atomic.Pointer[hedgerow.AttachedNode]
	processProxy, callerProxy := newNodeProxy(t, urls[0]), startProxy(t, urls[0])
	process.Store(attach(t, processProxy.URL, hedgerow.AttachConfig{Actors: hedgerow.Actors{pureQuotaHandlers(&process), plain}}))
	cluster := connect(t, hedgerow.Config{Addresses: []string{callerProxy.url}})
	expectNoErrors(t, together(t, cluster, 2, func(int) error { return errOf(useQuota.Call(ctx, plainQuotas.At(cluster, "cold"), true)) }))
	until(t, "the empty batch is served", cluster.SharesActorCalls)

	// useUntil makes rounds of concurrent calls until a chain is the wanted one, and returns all chains.
	useUntil := func(t *testing.T, actor hedgerow.ActorHandle[quota], isWanted func([]*pb.ChainedResult) bool) (chains [][]*pb.ChainedResult) {
		earlier, used := len(processProxy.seen("FinishDeliveries")), 0
		until(t, "a chain has the wanted calls", func() bool {
			totals := make([]int, 32)
			errs := together(t, cluster, len(totals), func(i int) (err error) {
				handle := actor
				if i%4 < 2 {
					handle = actor.WithID(fmt.Sprint(used, "/", i))
				}
				totals[i], err = useQuota.Call(ctx, handle, i%2 == 0)
				return err
			})
			for i := 0; i < len(errs); i += 2 {
				expect(t, []any{errs[i], rejectionOf(errs[i+1]).Code}, "[<nil> denied]")
			}
			slices.Sort(totals)
			for _, total := range totals[len(totals)/2:] {
				used++
				expect(t, total, used)
			}
			expect(t, must(actor.State(ctx)).Used, used)
			chains = nil
			for _, request := range processProxy.seen("FinishDeliveries")[earlier:] {
				for _, result := range decode(request.body, &pb.FinishDeliveriesRequest{}).Results {
					chains = append(chains, result.Chain)
				}
			}
			return slices.ContainsFunc(chains, isWanted)
		})
		return chains
	}
	goesOnAfterChange := func(chain []*pb.ChainedResult) bool {
		first := slices.IndexFunc(chain, func(step *pb.ChainedResult) bool { return step.Change != nil })
		return first >= 0 && first < len(chain)-1
	}

	t.Run("a pure actor's changes share a commit, and each call gets its own result", func(t *testing.T) {
		useUntil(t, pureQuotas.At(cluster, "busy"), goesOnAfterChange)
	})
	t.Run("another actor's chain ends with its first change", func(t *testing.T) {
		chains := useUntil(t, plainQuotas.At(cluster, "busy"), func(chain []*pb.ChainedResult) bool { return len(chain) > 1 })
		expect(t, slices.ContainsFunc(chains, goesOnAfterChange), false)
	})
	t.Run("a pure actor's method cannot use the node, and its alarm can", func(t *testing.T) {
		actor := pureQuotas.At(cluster, "misuse")
		for _, how := range usesOfNode {
			expectError(t, useNode.Call(ctx, actor, how), hedgerow.ErrHandlerFailed, pureFix)
		}
		expectError(t, useNode.Call(ctx, actor, "Owned of the process"), hedgerow.ErrHandlerFailed, ownedProblem)
		expect(t, []any{useNode.Call(ctx, actor, "alarm"), must(actor.State(ctx))}, "[<nil> {1}]")
		until(t, "the alarm has written", func() bool { return expectValue(ctx, cluster, "fired", "yes") == nil })
	})
	t.Run("in a shared request a slow call delays no other, and its cancellation reaches only its handler", func(t *testing.T) {
		firstCtx, cancelFirst := context.WithCancel(ctx)
		defer cancelFirst()
		secondCtx, cancelSecond := context.WithCancel(ctx)
		defer cancelSecond()
		callerProxy.requests()
		first := queue(t, cluster, 1, func(int) error { return awaitCancel.Call(firstCtx, plainQuotas.At(cluster, "first")) })
		second := queue(t, cluster, 1, func(int) error { return awaitCancel.Call(secondCtx, plainQuotas.At(cluster, "second")) })
		expectNoErrors(t, together(t, cluster, 1, func(int) error { return errOf(useQuota.Call(ctx, pureQuotas.At(cluster, "fast"), true)) }))
		receive(t, began)
		receive(t, began)
		cancelFirst()
		expectError(t, first()[0], hedgerow.ErrCanceled, "")
		expect(t, []any{receive(t, ended), len(ended)}, "[plain/first context canceled 0]")
		cancelSecond()
		expectError(t, second()[0], hedgerow.ErrCanceled, "")
		expect(t, []any{receive(t, ended), callerProxy.requests()}, "[plain/second context canceled map[BatchWrites:1 CancelWait:1]]")
	})
}

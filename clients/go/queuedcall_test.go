package hedgerow_test

import (
	"encoding/json"
	"errors"
	"math"
	"os"
	"testing"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

func TestAQueuedCallHasTheKeyAndAllArgumentsInOrder(t *testing.T) {
	expect := func(args string) func(hedgerow.QueuedCall, error) {
		return func(call hedgerow.QueuedCall, err error) {
			t.Helper()
			if err != nil || call != (hedgerow.QueuedCall{Key: "shows/7", Message: `{"method":"m","args":[` + args + `]}`}) {
				t.Errorf("got %+v, %v", call, err)
			}
		}
	}
	expect("")(hedgerow.Action0[show]("m").QueuedCall(shows, "7"))
	expect(`"\u0000"`)(hedgerow.Action1[show, string]("m").QueuedCall(shows, "7", "\x00"))
	expect("1,2")(hedgerow.Action2[show, int, int]("m").QueuedCall(shows, "7", 1, 2))
	expect("1,2,3")(hedgerow.Action3[show, int, int, int]("m").QueuedCall(shows, "7", 1, 2, 3))
	expect("1,2,3,4")(hedgerow.Action4[show, int, int, int, int]("m").QueuedCall(shows, "7", 1, 2, 3, 4))
	expect("")(hedgerow.Method0[show, int]("m").QueuedCall(shows, "7"))
	expect("1")(hedgerow.Method1[show, int, int]("m").QueuedCall(shows, "7", 1))
	expect("1,2")(hedgerow.Method2[show, int, int, int]("m").QueuedCall(shows, "7", 1, 2))
	expect("1,2,3")(hedgerow.Method3[show, int, int, int, int]("m").QueuedCall(shows, "7", 1, 2, 3))
	expect("1,2,3,4")(hedgerow.Method4[show, int, int, int, int, int]("m").QueuedCall(shows, "7", 1, 2, 3, 4))
}

func TestAQueuedCallWithAWrongIDPrefixOrArgumentFails(t *testing.T) {
	expectRefusal := func(call hedgerow.QueuedCall, err error) {
		t.Helper()
		if !errors.Is(err, hedgerow.ErrInvalidArgument) {
			t.Errorf("got %+v, %v", call, err)
		}
	}
	expectRefusal(sell.QueuedCall(shows, "", 5))
	expectRefusal(sell.QueuedCall(hedgerow.Actor[show]{}, "7", 5))
	expectRefusal(hedgerow.Action1[show, float64]("m").QueuedCall(shows, "7", math.NaN()))
}

func TestAnOfflineActorRunsItsOwnQueuedCallsWithTheErrorsOfDirectCalls(t *testing.T) {
	actor := hedgerowtest.NewOfflineActor(t, showHandlers, hedgerowtest.Key("shows/7"))
	sale, err := sell.QueuedCall(shows, "7", 5)
	if err != nil {
		t.Fatal(err)
	}
	for call, want := range map[hedgerow.QueuedCall]error{
		sale:                                    nil,
		{Key: "shows/8", Message: sale.Message}: hedgerow.ErrInvalidArgument,
		{Key: sale.Key, Message: `{"method":"pay"}`}: hedgerow.ErrNoHandler,
	} {
		if err := actor.RunQueuedCall(t.Context(), call); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", call, err, want)
		}
	}
	if state, err := actor.State(t.Context()); err != nil || state.Takings != 5 {
		t.Errorf("got %+v, %v", state, err)
	}
}

func TestEachPrefixGetsTheFunctionNameOfTheNodes(t *testing.T) {
	var cases struct {
		Names   map[string]string
		Invalid []string
	}
	text := must(os.ReadFile("../../test/values/queue-function-names.json"))
	if err := json.Unmarshal(text, &cases); err != nil || len(cases.Names) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	for prefix, name := range cases.Names {
		expect(t, must(hedgerow.QueueFunctionName(prefix)), name)
	}
	for _, prefix := range cases.Invalid {
		if _, err := hedgerow.QueueFunctionName(prefix); !errors.Is(err, hedgerow.ErrInvalidArgument) {
			t.Errorf("%q: got %v", prefix, err)
		}
	}
}

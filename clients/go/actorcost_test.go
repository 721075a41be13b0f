//go:build unix

package hedgerow_test

import (
	"context"
	"encoding/json"
	"errors"
	"syscall"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/offline"
)

type lot struct {
	Status string `json:"status"`
	Price  int    `json:"price"`
	Bidder string `json:"bidder"`
}

func (l *lot) bid(_ context.Context, _ *hedgerow.Step, bidder string, amount int) (int, error) {
	l.Price, l.Bidder = amount, bidder
	return l.Price, nil
}

// bidByHand decodes a call in one pass, which is the least that encoding/json needs.
func bidByHand(ctx context.Context, state *lot, data []byte, step *hedgerow.Step) ([]byte, error) {
	var bidder string
	var amount int
	call := struct {
		Method string `json:"method"`
		Args   []any  `json:"args"`
	}{Args: []any{&bidder, &amount}}
	if err := json.Unmarshal(data, &call); err != nil || call.Method != "bid" {
		return nil, errors.New("no bid")
	}
	return json.Marshal(must(state.bid(ctx, step, bidder, amount)))
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// The two kinds of step take turns, so other load on the machine affects both alike.
func BenchmarkMethodAgainstHandler(b *testing.B) {
	const bid hedgerow.Method2[lot, string, int, int] = "bid"
	method := hedgerow.ActorHandlers[lot]{Actor: hedgerow.Actor[lot]{Prefix: "lots/"}, Methods: hedgerow.Methods[lot]{bid.Handle((*lot).bid)}}
	kinds := []offline.Handlers{must(offline.Prepare(method)), must(offline.Prepare(hedgerow.KeyState[lot]{OnMessage: bidByHand}))}
	stored := `{"status":"open","price":10,"bidder":"ann"}`
	delivery := &pb.Delivery{Key: "lots/7", Data: []byte(`{"method":"bid","args":["bob",12]}`), Step: &pb.StepInput{State: &stored}}
	const stepsInTurn = 5000
	var spent [2]time.Duration
	for b.Loop() {
		for i, kind := range kinds {
			start := cpuTime()
			for range stepsInTurn {
				if result := kind.Run(b.Context(), delivery); string(result.GetReply()) != "12" {
					b.Fatal(result)
				}
			}
			spent[i] += cpuTime() - start
		}
	}
	b.ReportMetric(float64(spent[0])/float64(b.N*stepsInTurn), "cpu-ns/method")
	b.ReportMetric(float64(spent[0])/float64(spent[1]), "method/handler")
}

package hedgerowtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// Timeout of RevokeLock, as that of a client's calls. The node limits the time of the other calls.
const revokeTimeout = 10 * time.Second

const namedAlarmRoute = "ring-named-alarm"

// httpClient has a transport of its own, since tests often replace the default one.
var httpClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// RevokeLock takes a lock from its holder. Writes with its fence fail at once, and the holder notices the loss within an
// eighth of its lease. The test fails if the lock is not held. Any goroutine may call RevokeLock.
func (n *Node) RevokeLock(name string) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), revokeTimeout)
	defer cancel()
	api := pb.NewHedgerowServiceClient(httpClient, n.Address)
	if _, err := api.RevokeLock(ctx, &pb.RevokeLockRequest{Name: name}); err != nil {
		n.t.Errorf("RevokeLock: %v", err)
	}
}

// RevokeLeadership takes the leadership from the attached service. When it returns, the contexts of that term have ended,
// and the store refuses writes with its fence. The service soon leads again, under a new token.
//
// The test fails if no service leads or is about to. Any goroutine may call it.
func (n *Node) RevokeLeadership() {
	n.t.Helper()
	if _, err := n.post("revoke-leadership", ""); err != nil {
		n.t.Errorf("RevokeLeadership: %v", err)
	}
}

// RevokeKey is like [Node.RevokeLeadership], for the ownership of a key. The service also loses the other keys of that
// key's shard.
func (n *Node) RevokeKey(key string) {
	n.t.Helper()
	if _, err := n.post("revoke-key", key); err != nil {
		n.t.Errorf("RevokeKey: %v", err)
	}
}

// RingAlarm fires the first alarm of a key now, named or not and whatever its time, and returns after the step's commit.
//
// The error is hedgerow.ErrNotFound if the key has no alarm, hedgerow.ErrNoHandler if no service has a handler for it, and
// hedgerow.ErrHandlerFailed with the error of the attempt. It does not fail the test. Any goroutine may call RingAlarm.
func (n *Node) RingAlarm(key string) error { return n.ring("ring-alarm", key) }

// RingNamedAlarm is like [Node.RingAlarm], for the alarm with this name. It fires no other alarm, even if one is earlier:
//
//	err := node.RingNamedAlarm("subscriptions/ann", string(Renew))
func (n *Node) RingNamedAlarm(key, name string) error {
	return n.ring(namedAlarmRoute+"?name="+url.QueryEscape(name), key)
}

func (n *Node) ring(route, key string) error {
	response, err := n.post(route, key)
	if err != nil && response.Code != "" {
		return &hedgerow.Error{Code: response.Code, Message: err.Error()}
	}
	return err
}

// RunSchedule runs a schedule's job once, now, and returns the run when it has its Outcome. A failed job does not fail
// the test.
//
// The test fails if no service declares the schedule within 3 seconds, or the job has not ended within a minute. The run
// then has no Outcome. Any goroutine may call RunSchedule.
func (n *Node) RunSchedule(name string) *hedgerow.RunStatus {
	n.t.Helper()
	run, err := n.runSchedule(name)
	if err != nil {
		n.t.Errorf("RunSchedule: %v", err)
		return &hedgerow.RunStatus{}
	}
	return run
}

func (n *Node) runSchedule(name string) (*hedgerow.RunStatus, error) {
	ended, err := n.post("run-schedule", name)
	if err != nil {
		return nil, err
	}
	runs, err := n.Client.Runs(context.Background(), name)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(runs, func(run *hedgerow.RunStatus) bool { return run.Manual && run.Time.AsTime().Equal(ended.Time) })
	if i < 0 {
		return nil, fmt.Errorf("the run has left the history of %q: do not delete the schedule meanwhile", name)
	}
	return runs[i], nil
}

// testResponse is the response of a route that only `hedgerow test-node` has.
type testResponse struct {
	// After a failure: its code, and the problem with its fix.
	Code    hedgerow.Code
	Message string
	// Present in a failure unless a route for tests has responded.
	Details json.RawMessage
	// For a run of a schedule: its time.
	Time time.Time
}

func (n *Node) post(route, argument string) (body testResponse, err error) {
	request, err := http.NewRequest(http.MethodPost, n.Address+"/test/"+route, strings.NewReader(argument))
	if err != nil {
		return body, err
	}
	request.Header.Set("Accept", "application/json")
	response, err := httpClient.Do(request)
	if err != nil {
		return body, err
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil || response.StatusCode == http.StatusOK {
		return body, err
	}
	if lacksRoute := body.Code == hedgerow.ErrNotFound && body.Details != nil; lacksRoute {
		return testResponse{}, errors.New("the command hedgerow lacks this call: install the client's release")
	}
	return body, errors.New(body.Message)
}

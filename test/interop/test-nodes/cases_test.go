// A user's tests with hedgerowtest. ../test-nodes.test.ts runs them.
package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"hedgerow"
	"hedgerow/hedgerowtest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// recorder keeps a failure from the real test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Errorf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }
func (r *recorder) Fatal(args ...any)                 { r.failure = fmt.Sprint(args...); runtime.Goexit() }

func expectFailure(t *testing.T, want string, test func(testing.TB)) {
	t.Helper()
	r, done := &recorder{TB: t}, make(chan struct{})
	go func() { defer close(done); test(r) }()
	<-done
	if !strings.Contains(r.failure, want) || strings.Contains(r.failure, "\n") {
		t.Fatalf("the failure is %q, want one line with %q", r.failure, want)
	}
}

func TestParallelNodesHaveTheirOwnStores(t *testing.T) {
	for range 4 {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			_, err := hedgerowtest.Start(t).Client.Put(t.Context(), "greeting", "hello", hedgerow.IfVersion(""))
			check(t, err)
		})
	}
}

func TestAHolderNoticesARevokedLock(t *testing.T) {
	node := hedgerowtest.Start(t)
	held, err := node.Client.Lock(t.Context(), "orders")
	check(t, err)
	node.RevokeLock("orders")
	<-held.Context().Done()
	if err := held.Err(); !errors.Is(err, hedgerow.ErrClaimLost) || !strings.Contains(err.Error(), "revoked") {
		t.Fatal(err)
	}
	expectFailure(t, "is not held", func(t testing.TB) { hedgerowtest.Start(t).RevokeLock("orders") })
}

func TestZeroClaimsLastForeverAndAreNoFence(t *testing.T) {
	var held hedgerow.Held
	var permit hedgerow.Permit
	held.Release()
	permit.Release()
	check(t, errors.Join(held.Err(), held.Context().Err(), permit.Err(), permit.Context().Err()))
	_, err := hedgerowtest.Start(t).Client.Put(t.Context(), "greeting", "hello", hedgerow.Fence(held))
	if !errors.Is(err, hedgerow.ErrInvalidArgument) {
		t.Fatal(err)
	}
}

func TestWithoutOptionsAServiceReplacesTheDemoAtOnce(t *testing.T) {
	node := hedgerowtest.Start(t)
	service, err := hedgerow.Attach(t.Context(), node.Address, hedgerow.AttachConfig{
		OnSend: func(context.Context, hedgerow.Message) ([]byte, error) { return []byte("the service"), nil },
	})
	check(t, err)
	defer service.Close()
	if reply, err := node.Client.Send(t.Context(), nil); string(reply) != "the service" {
		t.Fatal(string(reply), err)
	}
}

func TestWithAttachAServiceOwnsKeys(t *testing.T) {
	node := hedgerowtest.Start(t, hedgerowtest.Attach())
	service, err := hedgerow.Attach(t.Context(), node.Address, hedgerow.AttachConfig{
		OnKey: func(_ context.Context, message hedgerow.Message) ([]byte, error) {
			return []byte("owner of " + message.Key), nil
		},
	})
	check(t, err)
	defer service.Close()
	if reply, err := node.Client.SendToOwner(t.Context(), "a", nil); string(reply) != "owner of a" {
		t.Fatal(reply, err)
	}
}

func TestAServiceLosesARevokedRoleAndGetsItAgain(t *testing.T) {
	node := hedgerowtest.Start(t, hedgerowtest.Attach(), hedgerowtest.Flags("--lease", "60s"))
	service, err := hedgerow.Attach(t.Context(), node.Address, hedgerow.AttachConfig{})
	check(t, err)
	defer service.Close()
	terms, owned := make(chan hedgerow.Held, 100), make(chan hedgerow.Held, 100)
	go service.WhileLeader(t.Context(), func(_ context.Context, held hedgerow.Held) error { terms <- held; return nil })
	go service.WhileOwner(t.Context(), "ü", func(_ context.Context, held hedgerow.Held) error { owned <- held; return nil })
	for claims, revoke := range map[chan hedgerow.Held]func(){terms: node.RevokeLeadership, owned: func() { node.RevokeKey("ü") }} {
		old := <-claims
		revoke()
		unaware := hedgerow.Held{Name: old.Name, Token: old.Token}
		_, err := node.Client.Put(t.Context(), "a", "b", hedgerow.Fence(unaware))
		if !errors.Is(old.Err(), hedgerow.ErrClaimLost) || !errors.Is(err, hedgerow.ErrFenced) {
			t.Fatalf("%s has the error %v, and a write with its fence %v", old.Name, old.Err(), err)
		}
		if next := <-claims; next.Token <= old.Token {
			t.Fatalf("%s has the token %s after %s", old.Name, next.Token, old.Token)
		}
	}
}

func TestRevokingARoleThatNoServiceCanHaveFails(t *testing.T) {
	expectFailure(t, "RevokeKey: no service is attached", func(t testing.TB) { hedgerowtest.Start(t).RevokeKey("a") })
	expectFailure(t, "RevokeKey: a worker owns no key", func(t testing.TB) {
		hedgerowtest.Start(t, hedgerowtest.Workers()).RevokeKey("a")
	})
	expectFailure(t, "RevokeLeadership: no attached process leads", func(t testing.TB) {
		hedgerowtest.Start(t, hedgerowtest.Attach()).RevokeLeadership()
	})
}

func TestRunScheduleReturnsTheOutcomeOfItsOwnRun(t *testing.T) {
	node := hedgerowtest.Start(t)
	results := make(chan error, 2)
	results <- errors.New("no printer")
	results <- nil
	go node.Client.Schedule(t.Context(), "report", "0 0 29 2 *", func(context.Context, hedgerow.Run) error { return <-results })
	first, second := node.RunSchedule("report"), node.RunSchedule("report")
	if first.Outcome != hedgerow.OutcomeFailed || first.Error != "no printer" || second.Outcome != hedgerow.OutcomeOK {
		t.Fatal(first, second)
	}
}

func TestAFailedStartHasTheErrorOfTheNode(t *testing.T) {
	expectFailure(t, "did not start: hedgerow test-node: --lease x", func(t testing.TB) {
		hedgerowtest.Start(t, hedgerowtest.Flags("--lease", "x"))
	})
}

func TestTheVariableBeatsThePathAndAMissingBinaryHasAFix(t *testing.T) {
	start := func(t testing.TB) { hedgerowtest.Start(t) }
	t.Setenv("HEDGEROW_BINARY", "/bin/false")
	expectFailure(t, "/bin/false printed no URL (exit status 1)", start)
	t.Setenv("HEDGEROW_BINARY", "/missing")
	expectFailure(t, "HEDGEROW_BINARY=/missing is not a program", start)
	t.Setenv("HEDGEROW_BINARY", "")
	t.Setenv("PATH", "/missing")
	expectFailure(t, "hedgerow is not on the PATH: unpack the archive", start)
}

func Test_hangs(t *testing.T) {
	if os.Getenv("TEST_HANGS") != "" {
		hedgerowtest.Start(t)
		check(t, os.WriteFile("hangs", nil, 0o600))
		time.Sleep(2 * time.Minute)
	}
}

// Tests in simulated time, of what the table in test/client-rules does not see: logs, contexts and Go's own calls.

package hedgerow_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// simulate runs a test in simulated time. The test must close its clients.
func simulate(t *testing.T, test func(t *testing.T, node *scriptedNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // the last timers
		test(t, newScriptedNode())
	})
}

// pass lets time pass, and returns when the client is idle.
func pass(duration time.Duration) {
	time.Sleep(duration)
	synctest.Wait()
}

func refuse(code hedgerow.Code, message string) script {
	detail := base64.RawStdEncoding.EncodeToString(must(proto.Marshal(&pb.ErrorDetail{Code: string(code)})))
	body := fmt.Sprintf(`{"message":%q,"details":[{"type":"hedgerow.v1.ErrorDetail","value":%q}]}`, message, detail)
	return func(context.Context, []byte) (*http.Response, error) {
		return responseOf(http.StatusConflict, "application/json", strings.NewReader(body)), nil
	}
}

type task = func(context.Context, hedgerow.Held) error

var errNoInk = errors.New("no ink")

func alwaysFail(context.Context, hedgerow.Held) error { return errNoInk }

func TestWaitEndsInTimeIfItsNodeFallsSilentBeforeTheFirstRenewal(t *testing.T) {
	lease := durationpb.New(36 * time.Second)
	waits := map[string]func(context.Context, *hedgerow.Client) error{
		"Lock":    func(ctx context.Context, c *hedgerow.Client) error { return errOf(c.Lock(ctx, "a")) },
		"TryLock": func(ctx context.Context, c *hedgerow.Client) error { return errOf(c.TryLock(ctx, "a")) },
		"Acquire": func(ctx context.Context, c *hedgerow.Client) error { return errOf(c.Semaphore("a", 1).Acquire(ctx)) },
	}
	for name, wait := range waits {
		for _, end := range []hedgerow.Code{hedgerow.ErrTimeout, hedgerow.ErrCanceled} {
			simulate(t, func(t *testing.T, node *scriptedNode) {
				acquire, release, grant := "AcquireLock", "ReleaseLock", reply(&pb.AcquireLockResponse{Token: "7", Lease: lease})
				if name == "Acquire" {
					acquire, release, grant = "AcquireSemaphore", "ReleaseSemaphore", reply(&pb.AcquireSemaphoreResponse{Owner: "me", Lease: lease})
				}
				node.set(release, silence)
				node.set(acquire, func(ctx context.Context, body []byte) (*http.Response, error) {
					node.set(acquire, silence)
					time.Sleep(4600 * time.Millisecond) // over an eighth of the lease, and before a try is retried
					return grant(ctx, body)
				})
				client, began, limit := node.connect(), time.Now(), 10*time.Second
				defer client.Close()
				ctx, cancel := context.WithCancel(t.Context())
				if end == hedgerow.ErrCanceled {
					limit = 9 * time.Second
					time.AfterFunc(limit, cancel)
				} else if name != "TryLock" { // that call has the client's timeout
					ctx, cancel = context.WithTimeout(ctx, limit)
				}
				defer cancel()
				err := wait(ctx, client)
				expect(t, fmt.Sprint(name, " ", time.Since(began)), fmt.Sprint(name, " ", limit))
				expectError(t, err, end, "")
				client.Close()
				expect(t, len(node.seen(release)) > 0, true)
			})
		}
	}
}

func TestLossByTimeNamesTheLastFailedRenewal(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		client := node.connect()
		defer client.Close()
		node.set("AcquireSemaphore", reply(&pb.AcquireSemaphoreResponse{Owner: "me", Lease: durationpb.New(scriptedLease)}))
		lock, permit := must(client.Lock(t.Context(), "a")), must(client.Semaphore("a", 1).Acquire(t.Context()))
		for _, problem := range []string{"an earlier problem", "the database is down"} {
			node.set("AcquireLock", refuse(hedgerow.ErrStoreFailed, problem))
			node.set("AcquireSemaphore", refuse(hedgerow.ErrStoreFailed, problem))
			pass(scriptedLease / 2)
		}
		for _, err := range []error{lock.Err(), permit.Err()} {
			expectError(t, err, hedgerow.ErrClaimLost, "is lost: not renewed in time: the database is down")
		}
	})
}

func TestFailureOfATaskEndsBothContextsOfItsAttempt(t *testing.T) {
	for _, start := range []func(context.Context, *hedgerow.AttachedNode, task) error{
		func(ctx context.Context, n *hedgerow.AttachedNode, task task) error {
			return n.WhileLocked(ctx, "a", task)
		},
		func(ctx context.Context, n *hedgerow.AttachedNode, task task) error {
			return n.WhileOwner(ctx, "a", task)
		},
		func(ctx context.Context, n *hedgerow.AttachedNode, task task) error { return n.WhileLeader(ctx, task) },
	} {
		simulate(t, func(t *testing.T, node *scriptedNode) {
			process := node.attach(t.Context())
			defer process.Close()
			attempts := make(chan func() []error, 2)
			go start(t.Context(), process, func(ctx context.Context, held hedgerow.Held) error {
				attempts <- func() []error { return []error{context.Cause(ctx), context.Cause(held.Context()), held.Err()} }
				if len(attempts) == 1 {
					return errNoInk
				}
				return nil
			})
			pass(time.Minute)
			failed, returned := <-attempts, <-attempts
			for _, cause := range failed() {
				expectError(t, cause, hedgerow.ErrCanceled, "the task has failed")
			}
			expect(t, returned(), "[<nil> <nil> <nil>]")

			node.set("AcquireLock", silence)
			node.set("RenewAttachment", silence)
			pass(scriptedLease)
			for _, cause := range returned() {
				expectError(t, cause, hedgerow.ErrClaimLost, "not renewed in time")
			}
		})
	}
}

func TestTaskThatKeepsFailingReleasesItsLockOnceInFiveMinutes(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		client, releases := node.connect(), make(chan int, 10)
		defer client.Close()
		node.set("ReleaseLock", func(ctx context.Context, body []byte) (*http.Response, error) {
			releases <- node.log.count("no ink")
			return reply(nil)(ctx, body)
		})
		go client.WhileLocked(t.Context(), "a", alwaysFail)
		pass(5 * time.Minute)
		expect(t, []int{len(releases), node.log.count("a task keeps failing")}, "[1 1]")
		expect(t, <-releases, 5)
		pass(2 * time.Minute)
		expect(t, len(releases), 1)
	})
}

func TestLossOfGrantsByTimeIsLoggedAndBlamesNoBlock(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		process := node.attach(t.Context())
		defer process.Close()
		node.set("RenewAttachment", silence)
		pass(time.Minute)
		expect(t, []int{node.log.count("has lost grants"), node.log.count("leadership=true shards=1"), node.log.count("blocked")}, "[1 1 0]")
	})
}

func TestBlocksAreTheCauseOfAnExpiryOnlyFromAThirdOfTheLease(t *testing.T) {
	for blocks, isCause := range map[int]bool{1: false, 2: true} {
		simulate(t, func(t *testing.T, node *scriptedNode) {
			process := node.attach(t.Context())
			defer process.Close()
			key, _ := process.Owned("a")
			lock := must(process.Lock(t.Context(), "a"))
			defer lock.Release()
			node.set("RenewAttachment", silence)
			node.set("AcquireLock", silence)
			node.set("RenewLock", silence)
			pass(scriptedLease - time.Second)
			for range blocks {
				process.RecordBlock(scriptedLease / 5)
			}
			pass(2 * time.Second)
			for _, err := range []error{key.Err(), lock.Err()} {
				expect(t, strings.Contains(err.Error(), "blocked"), isCause)
			}
		})
	}
}

func TestAfterABlockOnlyTheEndOfTheAttachmentIsLoggedAndNamesTheBlock(t *testing.T) {
	for code, want := range map[hedgerow.Code]string{hedgerow.ErrTimeout: "[0 0]", hedgerow.ErrClaimLost: "[1 1]"} {
		simulate(t, func(t *testing.T, node *scriptedNode) {
			process := node.attach(t.Context())
			defer process.Close()
			process.RecordBlock(scriptedLease / 4)
			renew := node.set("RenewAttachment", refuse(code, "too late"))
			pass(time.Second)
			node.set("RenewAttachment", renew)
			pass(time.Minute)
			expect(t, []int{node.log.count("level=WARN"), node.log.count("blocked for")}, want)
		})
	}
}

func TestLimitOfANodeIsLoggedOncePerOutageAlsoAfterAnotherFailure(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		ctx := t.Context()
		working := map[string]script{
			"WatchPrefix": stream(&pb.WatchPrefixResponse{Synced: true}), "WatchLog": stream(&pb.WatchLogResponse{}),
			"WatchAttachment": stream(&pb.WatchAttachmentResponse{}),
		}
		// setAll returns a function that breaks the streams.
		setAll := func(scriptOf func(method string) script) func() {
			open, breakAll := context.WithCancel(ctx)
			for method := range working {
				node.set(method, func(request context.Context, body []byte) (*http.Response, error) {
					request, cancel := context.WithCancel(request)
					context.AfterFunc(open, cancel)
					return scriptOf(method)(request, body)
				})
			}
			return breakAll
		}
		serve := func(method string) script { return working[method] }
		breakAll := setAll(serve)
		process := node.attach(ctx)
		defer process.Close()
		mirror := must(process.Mirror(ctx, "a/"))
		go func() {
			for range process.Watch(ctx, "a") {
			}
		}()
		for outages := 1; outages <= 2; outages++ {
			pass(time.Minute)
			expect(t, mirror.Err(), nil)
			setAll(func(string) script { return refuse(hedgerow.ErrUnavailable, "restarting") })
			breakAll()
			pass(time.Minute)
			setAll(func(method string) script { return refuse(hedgerow.ErrOverloaded, method+": raise --max-streams") })
			pass(time.Minute)
			count := func(method string) int { return node.log.count(method + ": raise --max-streams") }
			// The watches of a client share one warning.
			expect(t, []int{count("WatchPrefix") + count("WatchLog"), count("WatchAttachment")}, []int{outages, outages})
			breakAll = setAll(serve)
		}
	})
}

func TestWritesThatWaitAtTheirLimitDelayNoRead(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		client := node.connect()
		defer client.Close()
		node.set("Put", silence)
		for range 600 {
			go client.Put(t.Context(), "a", "v")
		}
		pass(time.Second)
		began := time.Now()
		_, _, err := client.Get(t.Context(), "a")
		expect(t, []any{err, time.Since(began)}, "[<nil> 0s]")
	})
}

func TestFencedWriteEndsTheClaimWithItsNameAndToken(t *testing.T) {
	simulate(t, func(t *testing.T, node *scriptedNode) {
		ctx, process := t.Context(), node.attach(t.Context())
		defer process.Close()
		node.set("Put", refuse(hedgerow.ErrFenced, "another token"))
		shard, _ := process.Owned("a")
		for _, held := range []hedgerow.Held{must(process.Lock(ctx, "a")), shard} {
			write := func(name, token string) {
				expectError(t, errOf(process.Put(ctx, "a", "v", hedgerow.Fence(hedgerow.Held{Name: name, Token: token}))), hedgerow.ErrFenced, "")
			}
			write(held.Name, "1")
			write("other", held.Token)
			expect(t, held.Err(), nil)
			write(held.Name, held.Token)
			expectError(t, held.Err(), hedgerow.ErrClaimLost, "has taken it")
		}
	})
}

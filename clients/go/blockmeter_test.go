package hedgerow_test

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"hedgerow"
)

// With this variable the test binary runs runBlockedProgram.
const blockedProgramVariable = "TEST_BLOCKED_PROGRAM"

// runBlockedProgram holds a lock and a key at a healthy node, and stops itself in a call. It prints their errors, then
// the counts of its log.
func runBlockedProgram() {
	ctx, node := context.Background(), newScriptedNode()
	process := node.attach(ctx)
	key, _ := process.Owned("a")
	lock := must(process.Lock(ctx, "a"))
	node.set("Get", func(ctx context.Context, body []byte) (*http.Response, error) {
		node.set("Get", silence)
		if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
			panic(err)
		}
		return silence(ctx, body)
	})
	call, cancel := context.WithTimeout(ctx, scriptedLease)
	defer cancel()
	_, _, err := process.Get(call, "a")
	<-key.Context().Done()
	<-lock.Context().Done()
	fmt.Printf("key: %v\nlock: %v\ncall: %v\n", key.Err(), lock.Err(), err)
	eventually(func() bool { return node.log.count("blocked=") >= 2 })
	fmt.Printf("warnings: %d, of the node: %d\n", node.log.count("blocked="), node.log.count("node runs")+node.log.count("node does not respond"))
}

func TestProcessThatWasStoppedNamesThatCauseAndBlamesNoNode(t *testing.T) {
	t.Parallel()
	program := exec.CommandContext(t.Context(), os.Args[0])
	program.Env, program.Stderr = append(os.Environ(), blockedProgramVariable+"=1"), os.Stderr
	lines := bufio.NewScanner(must(program.StdoutPipe()))
	expect(t, program.Start(), nil)
	defer program.Wait()
	defer program.Process.Kill()
	next := func() string { lines.Scan(); return lines.Text() }

	var status syscall.WaitStatus
	until(t, "the program has stopped itself", func() bool {
		return must(syscall.Wait4(program.Process.Pid, &status, syscall.WUNTRACED|syscall.WNOHANG, nil)) > 0
	})
	expect(t, status.Stopped(), true)
	time.Sleep(scriptedLease + time.Second)
	expect(t, program.Process.Signal(syscall.SIGCONT), nil)
	for _, code := range []hedgerow.Code{hedgerow.ErrClaimLost, hedgerow.ErrClaimLost, hedgerow.ErrTimeout} {
		if line := next(); !strings.Contains(line, "this process was blocked for") || !strings.Contains(line, string(code)) {
			t.Fatalf("got %q, want %s with the block as its cause", line, code)
		}
	}
	expect(t, next(), "warnings: 2, of the node: 0")
}

// Package hedgerowtest starts real Hedgerow nodes for tests.
//
//	func TestExport(t *testing.T) {
//		node := hedgerowtest.Start(t)
//		err := export(t.Context(), node.Client)
//	}
//
// It runs the binary that HEDGEROW_BINARY names, or else the hedgerow on the PATH.
package hedgerowtest

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

const revokeTimeout = 10 * time.Second

// Node is a node with a port and a store of its own.
type Node struct {
	// URL of the node, such as "http://127.0.0.1:41234".
	Address string
	// A client of the node. It closes when the test ends.
	Client *hedgerow.Client

	t testing.TB
}

// Option configures a node.
type Option func(*options)

type options struct{ attachFlags, flags []string }

// Attach lets a service attach to the node, lead, and own the keys of 251 shards.
func Attach() Option {
	return func(o *options) { o.attachFlags = []string{"--attach", "--shards", "251"} }
}

// Flags adds flags of `hedgerow serve`, as in Flags("--keep-versions", "1").
func Flags(flags ...string) Option {
	return func(o *options) { o.flags = append(o.flags, flags...) }
}

// Start returns a node that is ready, or fails the test with the node's error. The node stops and deletes its files when
// the test ends, and when the test's process dies. Its warnings go to the test's log.
func Start(t testing.TB, opts ...Option) *Node {
	t.Helper()
	var settings options
	for _, option := range opts {
		option(&settings)
	}
	address, err := startProcess(t, append(settings.attachFlags, settings.flags...))
	if err != nil {
		t.Fatal(err)
	}
	client, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return &Node{Address: address, Client: client, t: t}
}

// RevokeLock takes a lock from its holder. Writes with its fence fail at once, and the holder notices the loss within an
// eighth of its lease. The test fails if the lock is not held. Any goroutine may call RevokeLock.
func (n *Node) RevokeLock(name string) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), revokeTimeout)
	defer cancel()
	// Tests often replace the default transport.
	api := pb.NewHedgerowServiceClient(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, n.Address)
	if _, err := api.RevokeLock(ctx, &pb.RevokeLockRequest{Name: name}); err != nil {
		n.t.Errorf("RevokeLock: %v", err)
	}
}

// startProcess returns the URL that the node prints when it is ready.
func startProcess(t testing.TB, flags []string) (string, error) {
	command, err := findCommand()
	if err != nil {
		return "", err
	}
	process := exec.Command(command[0], slices.Concat(command[1:], []string{"test-node"}, flags)...)
	detach(process)
	var log strings.Builder
	process.Stderr = &log
	stdin, stdinErr := process.StdinPipe() // the node stops when this pipe closes
	stdout, stdoutErr := process.StdoutPipe()
	if err := errors.Join(stdinErr, stdoutErr); err != nil {
		return "", err
	}
	if err := process.Start(); err != nil {
		return "", err
	}
	stop := func() error { return errors.Join(stdin.Close(), process.Wait()) }

	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil || !strings.HasPrefix(line, "http") {
		problem := fmt.Sprintf("%s printed no URL (%v)", command[0], cmp.Or(stop(), err))
		return "", fmt.Errorf("the test node did not start: %s", cmp.Or(strings.TrimSpace(log.String()), problem))
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Errorf("the test node has failed: %v", err)
		}
		if log.Len() > 0 {
			t.Logf("log of the test node:\n%s", &log)
		}
	})
	return strings.TrimSpace(line), nil
}

// findCommand returns the program that runs `hedgerow`, with its first arguments.
func findCommand() ([]string, error) {
	given := os.Getenv("HEDGEROW_BINARY")
	path, err := exec.LookPath(cmp.Or(given, "hedgerow"))
	switch {
	case err == nil:
		return []string{path}, nil
	case given != "":
		return nil, fmt.Errorf("HEDGEROW_BINARY=%s is not a program: give the absolute path of the hedgerow binary", given)
	}
	return nil, errors.New("hedgerow is not on the PATH: unpack the archive of a release, and add its folder to the PATH or set HEDGEROW_BINARY to the path of the binary")
}

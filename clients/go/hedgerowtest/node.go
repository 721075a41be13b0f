// Package hedgerowtest starts real Hedgerow nodes for tests, and runs the steps of an actor or key without a node.
//
//	func TestExport(t *testing.T) {
//		node := hedgerowtest.Start(t)
//		err := export(t.Context(), node.Client)
//	}
//
// It runs the binary that HEDGEROW_BINARY names, or else the hedgerow on the PATH.
package hedgerowtest

import (
	"testing"

	"hedgerow"
)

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

// Attach runs the node with --attach --shards 251, as in production, so it never gives a demo reply. A service can also
// attach without this option.
func Attach() Option {
	return func(o *options) { o.attachFlags = []string{"--attach", "--shards", "251"} }
}

// Workers runs the node with --workers, as a shared node does, so each attached process runs actors.
func Workers() Option {
	return Flags("--workers")
}

// StatePrefixes names the only state prefixes that a service may use. It implies [Attach]. Without it, attaching adds any.
func StatePrefixes(prefixes ...string) Option {
	return func(o *options) {
		Attach()(o)
		for _, prefix := range prefixes {
			o.flags = append(o.flags, "--state-prefix="+prefix)
		}
	}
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

//go:build unix

package hedgerowtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStoreWithPasswordIsPassedByTheEnvironment(t *testing.T) {
	const url = "postgres://app:hunter2@localhost/shop"
	command := filepath.Join(t.TempDir(), "hedgerow")
	if err := os.WriteFile(command, []byte("#!/bin/sh\necho \"$@, $HEDGEROW_STORE\" >&2\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HEDGEROW_BINARY", command)
	for _, flags := range [][]string{{"--store", url}, {"--store=" + url}} {
		_, err := startProcess(t, append(flags, "--lease", "9s"))
		if want := "test-node --store-from-env --lease 9s, " + url; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

package hedgerowtest

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// startProcess returns the URL that the node prints when it is ready.
func startProcess(t testing.TB, flags []string) (string, error) {
	command, err := findCommand()
	if err != nil {
		return "", err
	}
	process := exec.Command(command[0], slices.Concat(command[1:], []string{"test-node"}, flags)...)
	hidePassword(process)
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

// urlWithPassword matches a PostgreSQL URL with a password, alone or after "--store=".
var urlWithPassword = regexp.MustCompile(`(?s)^(--store=)?(postgres(?:ql)?://(?:[^/]*:[^/]*@|.*password=).*)$`)

// hidePassword moves a --store with a password into the environment, since all users can list a process's arguments.
func hidePassword(process *exec.Cmd) {
	for i := 1; i < len(process.Args); i++ {
		found := urlWithPassword.FindStringSubmatch(process.Args[i])
		if found == nil || (found[1] == "" && process.Args[i-1] != "--store") {
			continue
		}
		first := i
		if found[1] == "" {
			first--
		}
		process.Args = slices.Replace(process.Args, first, i+1, "--store-from-env")
		process.Env = append(process.Environ(), "HEDGEROW_STORE="+found[2])
		return
	}
}

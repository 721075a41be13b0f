//go:build unix

package hedgerowtest

import (
	"os/exec"
	"syscall"
)

// detach lets the node outlive a SIGKILL of the test's process group, and delete its files.
func detach(process *exec.Cmd) { process.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

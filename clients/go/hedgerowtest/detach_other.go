//go:build !unix

package hedgerowtest

import "os/exec"

func detach(*exec.Cmd) {}

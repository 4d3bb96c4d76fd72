//go:build !linux

package process

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// diesWithTests sets nothing: only Linux can end a child with its parent, so here that is left to a test's cleanup.
func diesWithTests() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

func asFirstProcess(t testing.TB, _ *exec.Cmd) { t.Skip("needs the namespaces of Linux") }

func openTerminal(t testing.TB) (screen, terminal *os.File) {
	t.Skip("needs the pseudoterminals of Linux")
	return nil, nil
}

//go:build unix

package modelprocess

import (
	"os"
	"syscall"
)

// killGroup kills a process with its children.
func killGroup(leader *os.Process) {
	// Both calls fail only if nothing is left to kill. The second is for a leader that has joined another group.
	_ = syscall.Kill(-leader.Pid, syscall.SIGKILL)
	_ = leader.Kill()
}

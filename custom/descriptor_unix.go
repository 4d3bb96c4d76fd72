//go:build unix

package custom

import "syscall"

// keepFromChildren keeps programs that the model starts from inheriting a pipe.
func keepFromChildren(descriptor int) { syscall.CloseOnExec(descriptor) }

//go:build !unix

package modelprocess

import (
	"os"
	"syscall"
)

// These only let the package compile. launch fails before it would call them.

func processAttributes() *syscall.SysProcAttr { return nil }
func enlargePipe(*os.File)                    {}
func preferAsVictim(int)                      {}
func tieToParent(int) (untie func())          { return func() {} }
func killGroup(*os.Process)                   {}

type memoryMeter struct{ pid int }

func (*memoryMeter) resident(bool) int64 { return 0 }

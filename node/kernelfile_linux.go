package node

import (
	"os"
	"sync"
	"syscall"
)

// kernelFiles has the files that readKernelFile keeps open, by path. They are read several times a second, and opening
// one costs more than reading it.
var kernelFiles sync.Map

// readKernelFile returns the first 4 KB of a file in /proc or /sys, or "" if it cannot be read.
func readKernelFile(path string) string {
	file, open := kernelFiles.Load(path)
	if !open {
		opened, err := os.Open(path)
		if err != nil {
			return ""
		}
		file, _ = kernelFiles.LoadOrStore(path, opened) // the garbage collector closes a second one
	}
	var text [4096]byte
	n, _ := syscall.Pread(int(file.(*os.File).Fd()), text[:], 0)
	return string(text[:max(0, n)])
}

//go:build linux || darwin

package diskspace

import (
	"cmp"
	"syscall"
)

func measure(path string) (Usage, error) {
	var system syscall.Statfs_t
	var file syscall.Stat_t
	err := cmp.Or(syscall.Statfs(path, &system), syscall.Stat(path, &file))
	block := int64(system.Bsize)
	return Usage{Size: int64(system.Blocks) * block, Free: int64(system.Bavail) * block, device: uint64(file.Dev)}, err
}

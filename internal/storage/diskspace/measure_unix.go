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
	const tmpfs = 0x01021994 // TMPFS_MAGIC of Linux
	block := blockBytes(&system)
	return Usage{Size: int64(system.Blocks) * block, Free: int64(system.Bavail) * block,
		InMemory: system.Type == tmpfs, device: uint64(file.Dev)}, err
}

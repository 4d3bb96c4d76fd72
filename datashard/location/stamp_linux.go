package location

import (
	"io/fs"
	"syscall"
)

// StampOf returns the stamp of a local file.
func StampOf(info fs.FileInfo) Stamp {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Stamp{}
	}
	return Stamp{Device: uint64(s.Dev), Inode: s.Ino, Size: info.Size(), Changed: s.Ctim.Nano()}
}

package datashard

import (
	"io/fs"
	"syscall"
)

// StampOf returns the stamp of a local file.
func StampOf(info fs.FileInfo) FileStamp {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return FileStamp{}
	}
	return FileStamp{Device: uint64(s.Dev), Inode: s.Ino, Size: info.Size(), Changed: s.Ctim.Nano()}
}

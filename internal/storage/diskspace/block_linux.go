package diskspace

import (
	"cmp"
	"syscall"
)

// blockBytes returns the unit of a file system's block counts. Bsize is only the preferred size of a write, which on
// virtiofs is 256 times as large.
func blockBytes(s *syscall.Statfs_t) int64 { return int64(cmp.Or(s.Frsize, s.Bsize)) }

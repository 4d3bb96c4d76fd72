package diskspace

import "syscall"

// blockBytes returns the unit of a file system's block counts.
func blockBytes(s *syscall.Statfs_t) int64 { return int64(s.Bsize) }

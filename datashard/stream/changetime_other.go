//go:build !linux

package stream

import "io/fs"

// changeTime returns 0: the ctime is only used on Linux.
func changeTime(fs.FileInfo) int64 { return 0 }

func inode(fs.FileInfo) uint64 { return 0 }

package artifact

import "golang.org/x/sys/unix"

// isOnNFS reports whether a path is on NFS. Tests replace it.
var isOnNFS = func(path string) bool {
	var info unix.Statfs_t
	return unix.Statfs(path, &info) == nil && info.Type == unix.NFS_SUPER_MAGIC
}

package rowstore

import "golang.org/x/sys/unix"

// prefetch starts to read a part of the file into the page cache.
func (f *spillFile) prefetch(offset, size int64) {
	f.advise(func(fd int) error { return unix.Fadvise(fd, offset, size, unix.FADV_WILLNEED) })
}

// discard gives the space of a part of the file back to the file system.
func (f *spillFile) discard(offset, size int64) {
	const mode = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
	f.advise(func(fd int) error { return unix.Fallocate(fd, mode, offset, size) })
}

// advise makes a system call whose failure does no harm, unless the file is closed.
func (f *spillFile) advise(call func(fd int) error) {
	if raw, err := f.file.Load().SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = call(int(fd)) })
	}
}

package artifact

import (
	"os"

	"golang.org/x/sys/unix"
)

// startWriteback has the system begin to write a file to the disk, and does not wait for that.
func startWriteback(f *os.File) {
	_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE) // the final sync reports errors
}

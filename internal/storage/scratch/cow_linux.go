package scratch

import (
	"os"

	"golang.org/x/sys/unix"
)

// overwriteInPlace asks a copy-on-write file system, such as btrfs, to keep the blocks of an empty file where they are
// first written. Otherwise each change of a page would need free space. Other file systems refuse, or ignore it.
func overwriteInPlace(f *os.File) {
	const noCopyOnWrite, compress = 0x00800000, 0x4 // FS_NOCOW_FL, and FS_COMPR_FL, which excludes it
	if flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS); err == nil {
		_ = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags&^compress|noCopyOnWrite))
	}
}

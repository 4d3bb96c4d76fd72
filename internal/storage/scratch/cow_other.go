//go:build unix && !linux

package scratch

import "os"

// overwriteInPlace does nothing, since only Linux can turn off copy-on-write for a file.
func overwriteInPlace(*os.File) {}

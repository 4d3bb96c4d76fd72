//go:build !linux

package location

import "io/fs"

// StampOf returns none: files are scanned each time.
func StampOf(fs.FileInfo) Stamp { return Stamp{} }

//go:build !linux

package datashard

import "io/fs"

// StampOf returns none: files are scanned each time.
func StampOf(fs.FileInfo) FileStamp { return FileStamp{} }

package datafile

import (
	"io/fs"
	"os"
)

// PrivateMode returns the mode for a file with a user's rows that a node writes in a directory. Only its owner can read
// it, unless the directory is set up for a group: that group can write there, and new files belong to it (chmod 2770).
func PrivateMode(dir string) fs.FileMode {
	const ofGroup = fs.ModeSetgid | 0o020
	info, err := os.Stat(dir)
	if err == nil && info.Mode()&ofGroup == ofGroup {
		return 0o640
	}
	return 0o600
}

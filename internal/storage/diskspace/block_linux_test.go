package diskspace

import (
	"syscall"
	"testing"
)

func TestBlockBytes(t *testing.T) {
	virtiofs, old := syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096}, syscall.Statfs_t{Bsize: 512}
	if a, b := blockBytes(&virtiofs), blockBytes(&old); a != 4096 || b != 512 {
		t.Errorf("blocks of %d and %d bytes", a, b)
	}
}

package rollback

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parley/internal/storage/diskspace"
)

// TestRollbackTakesTheRoomThatCheckpointsLeave: that is a tenth of this disk.
func TestRollbackTakesTheRoomThatCheckpointsLeave(t *testing.T) {
	disk := t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=8m"); err != nil {
		t.Skipf("mounting a small file system: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(disk, 0) })
	original := newOutput(t)
	o := &output{dir: filepath.Join(disk, "out"), source: original.source}
	check(os.CopyFS(o.dir, os.DirFS(original.dir)))
	check(os.WriteFile(filepath.Join(disk, "other"), make([]byte, must(diskspace.Of(disk)).Free-400<<10), 0o644))
	if done, err := o.rollBack(t.Context(), Request{To: 1}); err != nil || done.OptimizerReset {
		t.Errorf("%+v, %v", done, err)
	}
}

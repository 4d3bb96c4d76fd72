package runner

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/diskspace"
)

func TestOldCheckpointsGiveWayToTheModel(t *testing.T) {
	t.Parallel()
	small := t.TempDir()
	if err := exec.Command("mount", "-t", "tmpfs", "-o", "size=256k", "none", small).Run(); err != nil {
		t.Skip("this user cannot mount a small file system")
	}
	t.Cleanup(func() { exec.Command("umount", "-l", small).Run() })
	j := &job.Job{Run: job.Run{Checkpoint: &job.Checkpoint{Every: "1s", To: small}}}
	store := checkpoint.Folder(small)
	for version := range param.Version(3) {
		dir := checkpoint.Dir("j-1", version)
		part, err := checkpoint.WritePart(t.Context(), store, dir, 0, struct{}{}, nil)
		if err == nil {
			m := &checkpoint.Manifest{Job: "j-1", Version: version, Parts: []checkpoint.Part{part}}
			err = checkpoint.Commit(t.Context(), store, dir, m)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if os.WriteFile(filepath.Join(small, "filler"), make([]byte, 256<<10), 0o644) == nil {
		t.Fatal("the disk is not full")
	}
	s := &submission{run: Runner{Observer: new(fixture)}.begin(Request{})}
	write := func() error { return os.WriteFile(filepath.Join(small, "model"), []byte{1}, 0o644) }
	s.offerCheckpoints(j, "j-1")()
	if diskspace.Retry(small, write) == nil {
		t.Error("checkpoints have given way after the offer was withdrawn")
	}
	defer s.offerCheckpoints(j, "j-1")()
	err := diskspace.Retry(small, write)
	if left, _ := filepath.Glob(filepath.Join(small, "*", "manifest.json")); err != nil || len(left) != 1 {
		t.Errorf("error %v, with the checkpoints %v", err, left)
	}
}

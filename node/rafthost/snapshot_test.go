package rafthost

import (
	"os"
	"path/filepath"
	"testing"

	parleyv1 "parley/proto/parley/v1"
)

func receive(t *testing.T, dir string, pieces ...string) {
	t.Helper()
	for _, piece := range pieces {
		if err := appendToFile(dir, &parleyv1.FetchReply{Name: "job/state", Data: []byte(piece)}); err != nil {
			t.Fatal(err)
		}
	}
}

func wantState(t *testing.T, dir, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(dir, "job/state")); err != nil || string(got) != want {
		t.Errorf("the job's state is %q (%v), want %q", got, err, want)
	}
}

func TestInstallSnapshot(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "jobs")
	receive(t, dir, "old")
	receive(t, dir+newSuffix, "ne", "w")
	h := &Host{config: Config{JobsDir: dir}}
	if err := h.installSnapshot(dir + newSuffix); err != nil {
		t.Fatal(err)
	}
	wantState(t, dir, "new")
	if left, _ := os.ReadDir(filepath.Dir(dir)); len(left) != 1 {
		t.Errorf("temporary directories are left: %v", left)
	}
	if !h.jobEnded.Load() {
		t.Error("the models of the snapshot's jobs would not be copied")
	}
}

// TestRecoverJobs: the process has died between the two renames of dirswap.Replace.
func TestRecoverJobs(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "jobs")
	receive(t, dir+oldSuffix, "old")
	receive(t, dir+newSuffix, "new")
	if err := recoverJobs(dir); err != nil {
		t.Fatal(err)
	}
	wantState(t, dir, "old")
}

func TestSnapshotStaysInItsDirectory(t *testing.T) {
	if err := appendToFile(filepath.Join(t.TempDir(), "jobs"), &parleyv1.FetchReply{Name: "../outside"}); err == nil {
		t.Error("a file outside the directory was written")
	}
}

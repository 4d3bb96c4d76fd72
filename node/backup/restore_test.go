package backup

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/net/pki"
	"parley/internal/param"
)

// archive returns a tar file. entries alternates between names and contents.
func archive(t *testing.T, entries ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for i := 0; i < len(entries); i += 2 {
		if err := addData(w, entries[i], []byte(entries[i+1])); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func restoreBytes(t *testing.T, data []byte, dir string) (int, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "backup.tar")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return Restore(file, dir)
}

func TestRestore(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	data := archive(t, headerFile, `{"format":1}`, "coordinator/a/job", "A", "coordinator/b/job", "B", "jobs/a/model/model.json", "M")
	if jobs, err := restoreBytes(t, data, dir); jobs != 2 || err != nil {
		t.Fatalf("%d jobs, %v", jobs, err)
	}
	for name, want := range map[string]string{"coordinator/b/job": "B", "jobs/a/model/model.json": "M"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s has %q, want %q: %v", name, got, want, err)
		}
	}
	if _, err := restoreBytes(t, data, dir); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "already contains jobs") {
		t.Errorf("restoring twice: %v", err)
	}
}

// TestRestoreRejects: an invalid backup leaves the data directory empty.
func TestRestoreRejects(t *testing.T) {
	valid := archive(t, headerFile, `{"format":1}`, "coordinator/a/job", "A")
	for want, c := range map[string]struct {
		data []byte
		kind param.ErrorKind
	}{
		"not a backup":           {archive(t, "README", "text"), param.Invalid},
		"use version 9.0":        {archive(t, headerFile, `{"format":3,"parley":"9.0"}`), param.Invalid},
		"the file is truncated":  {valid[:len(valid)-1024], param.Unknown},
		`unexpected file "cache`: {archive(t, headerFile, `{}`, "coordinator/a/job", "A", "cache/x", ""), param.Unknown},
		`unexpected file "jobs/`: {archive(t, headerFile, `{}`, "jobs/../../x", ""), param.Unknown},
		"corrupt backup":         {archive(t, headerFile, `{}`, "coordinator/a/job", "A", "security/x", ""), param.Corrupt},
	} {
		dir := t.TempDir()
		if _, err := restoreBytes(t, c.data, dir); err == nil || param.KindOf(err) != c.kind || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v of kind %v, want %q of kind %v", err, param.KindOf(err), want, c.kind)
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("%s: %v remains", want, left)
		}
	}
}

// TestRestoreCredentials: credentials are restored for their owner only, and never overwrite existing ones.
func TestRestoreCredentials(t *testing.T) {
	original := filepath.Join(t.TempDir(), "security")
	if _, err := pki.Create(original, pki.DefaultLife); err != nil {
		t.Fatal(err)
	}
	entries := []string{headerFile, `{"format":2}`}
	files, _ := filepath.Glob(filepath.Join(original, "*"))
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, "security/"+filepath.Base(file), string(data))
	}
	dir := t.TempDir()
	if _, err := restoreBytes(t, archive(t, entries...), dir); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(filepath.Join(dir, "security")); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the credentials directory: %v, %v", info, err)
	}
	if _, err := restoreBytes(t, archive(t, entries...), dir); param.KindOf(err) != param.Invalid {
		t.Errorf("restoring over credentials: %v", err)
	}
}

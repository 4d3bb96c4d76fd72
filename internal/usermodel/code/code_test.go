package code

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var sources = map[string]string{"models/net.py": "import layers\n", "lib/layers.py": "", "run": "#!/bin/sh\n"}

func packed(t *testing.T, mode os.FileMode) []byte {
	t.Helper()
	dir := t.TempDir()
	var files []string
	for name, text := range sources { // in a random order
		file := filepath.Join(dir, name)
		if os.MkdirAll(filepath.Dir(file), 0o700) != nil || os.WriteFile(file, []byte(text), mode) != nil {
			t.Fatal("cannot write", file)
		}
		files = append(files, file)
	}
	archive, err := Pack(files)
	if err != nil {
		t.Fatal(err)
	}
	return archive
}

func TestArchiveDependsOnlyOnNamesAndContent(t *testing.T) {
	if !bytes.Equal(packed(t, 0o600), packed(t, 0o755)) {
		t.Error("the same files in another directory give another archive")
	}
}

func TestUnpackRestoresTheFiles(t *testing.T) {
	dir := t.TempDir()
	if err := Unpack(packed(t, 0o600), dir); err != nil {
		t.Fatal(err)
	}
	for name, want := range sources {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil || string(text) != want {
			t.Fatalf("%s has %q: %v", name, text, err)
		}
		if info, _ := os.Stat(filepath.Join(dir, name)); (info.Mode()&0o100 != 0) != (name == "run") {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
	}
}

func TestUnpackStaysInItsDirectory(t *testing.T) {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	if _, err := w.CreateRaw(&zip.FileHeader{Name: "../outside"}); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	err := Unpack(archive.Bytes(), filepath.Join(t.TempDir(), "code"))
	if err == nil || !strings.Contains(err.Error(), "invalid entry") {
		t.Error(err)
	}
}

func TestPackNamesTheFileThatItCannotRead(t *testing.T) {
	dir := t.TempDir()
	for file, want := range map[string]string{filepath.Join(dir, "net.py"): "there is no such file", dir: "is not a regular file"} {
		if _, err := Pack([]string{file}); err == nil || !strings.Contains(err.Error(), file+": "+want) {
			t.Errorf("%s: %v", file, err)
		}
	}
}

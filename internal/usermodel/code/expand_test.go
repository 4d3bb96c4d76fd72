package code

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// tree makes empty files in a new directory.
func tree(t *testing.T, names ...string) (dir string) {
	dir = t.TempDir()
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestExpand(t *testing.T) {
	dir := tree(t, "a.py", "b[1].py", ".env", "out/model.json", "shop/net.py", "shop/sub/words.txt", "shop/sub/z.py",
		"shop/__pycache__/net.pyc", "shop/.git/config")
	for path, want := range map[string]string{
		"shop":         "shop/net.py shop/sub/words.txt shop/sub/z.py",
		"*.py":         "a.py b[1].py",
		"b[1].py":      "b[1].py",
		".env":         ".env",
		"shop/**/*.py": "shop/net.py shop/sub/z.py",
		"*":            "a.py b[1].py shop/net.py shop/sub/words.txt shop/sub/z.py",
		".":            "a.py b[1].py shop/net.py shop/sub/words.txt shop/sub/z.py",
		"*.pt":         "*.pt",
	} {
		files := Expand(filepath.Join(dir, path), filepath.Join(dir, "out"))
		got := strings.ReplaceAll(strings.Join(files, " "), dir+string(filepath.Separator), "")
		if filepath.ToSlash(got) != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

func TestCopyIsUnpackedAgain(t *testing.T) {
	files := Expand(filepath.Join(tree(t, "shop/net.py", "shop/layers.py"), "shop"), "")
	archive, err := Pack(files)
	if err != nil {
		t.Fatal(err)
	}
	temp := t.TempDir()
	c, err := NewCopy(archive, temp, Parents(files))
	if err != nil {
		t.Fatal(err)
	}
	var dirs []string
	for _, removed := range []string{"no such file", "layers.py", ".", "no such file"} {
		dir, err := c.Dir()
		_, gone := os.Stat(filepath.Join(dir, "layers.py"))
		if err != nil || gone != nil || filepath.Base(dir) != "shop" {
			t.Fatalf("the copy is in %s: %v, %v", dir, err, gone)
		}
		dirs = append(dirs, dir)
		os.RemoveAll(filepath.Join(dir, removed))
	}
	c.Remove()
	if left, _ := os.ReadDir(temp); len(slices.Compact(dirs)) != 3 || len(left) > 0 {
		t.Errorf("the copies were %v, and %v is left", dirs, left)
	}
}

package node

import (
	"os"
	"path/filepath"
	"testing"
)

func TestCgroupLimits(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{"a/memory.max": "300\n", "a/b/memory.max": "max\n", "memory/memory.limit_in_bytes": "500\n"} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for groups, want := range map[string]struct {
		limit int64
		dir   string
	}{
		"0::/a/b\n":                      {300, root + "/a"},
		"4:memory:/docker/x\n1:cpu:/a\n": {500, root + "/memory"},
		"0::/\n":                         {1000, ""},
	} {
		if limit, dir := leastLimit(root, groups, 1000); limit != want.limit || dir != want.dir {
			t.Errorf("%q: %d in %q, want %v", groups, limit, dir, want)
		}
	}
	for stat, want := range map[string]int64{
		"anon 104857600\nfile 999999999\nshmem 20971520\n":                        64 << 20,
		"rss 1\ntotal_cache 999999999\ntotal_rss 104857600\ntotal_shmem 20971520": 64 << 20,
		"anon 53000000\n": 0,
	} {
		if got := usedByOthers(stat, 50<<20); got != want {
			t.Errorf("%q: others use %d, want %d", stat, got, want)
		}
	}
}

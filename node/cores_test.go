package node

import (
	"math"
	"os"
	"path/filepath"
	"testing"
)

func TestCgroupQuotas(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"a/cpu.max": "150000 100000\n", "a/b/cpu.max": "max 100000\n",
		"cpu,cpuacct/cpu.cfs_quota_us": "2000\n", "cpu,cpuacct/cpu.cfs_period_us": "20000\n",
		"cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for groups, want := range map[string]float64{
		"0::/a/b\n":                              1.5,
		"4:memory:/a\n3:cpu,cpuacct:/docker/x\n": 0.1,
		"1:cpu:/\n0::/\n":                        math.Inf(1),
	} {
		if got := leastQuota(root, groups); got != want {
			t.Errorf("%q: %v cores, want %v", groups, got, want)
		}
	}
}

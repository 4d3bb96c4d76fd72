package node

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func TestSlurmMemory(t *testing.T) {
	t.Setenv("SLURM_CPUS_ON_NODE", "4")
	for _, c := range []struct {
		perNode, perCore, tasks string
		want                    int64
	}{{"300", "", "0", 300 << 20}, {"300", "", "3,4,5", 100 << 20}, {"", "50", "0,1", 100 << 20},
		{"0", "", "0,1", MemoryLimit()}, {"999999999", "", "0", MemoryLimit()}} {
		t.Setenv("SLURM_MEM_PER_NODE", c.perNode)
		t.Setenv("SLURM_MEM_PER_CPU", c.perCore)
		t.Setenv("SLURM_GTIDS", c.tasks)
		if got := MemoryLimit(); got != c.want {
			t.Errorf("%+v: the limit is %d", c, got)
		}
	}
}

func TestSlurmCores(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for values, want := range map[[2]string]int{{"3", ""}: 3, {"3", "4"}: 4, {"9", ""}: 4, {"", ""}: 4} {
		runtime.GOMAXPROCS(4)
		t.Setenv("SLURM_CPUS_PER_TASK", values[0])
		t.Setenv("GOMAXPROCS", values[1])
		if UseAllocatedCores(); runtime.GOMAXPROCS(0) != want {
			t.Errorf("%q: %d cores, want %d", values, runtime.GOMAXPROCS(0), want)
		}
	}
}

func TestMemoryHigh(t *testing.T) {
	for high, want := range map[string]int64{"100\n": 100, "300\n": 200, "max\n": 200} {
		root := t.TempDir()
		os.WriteFile(filepath.Join(root, "memory.max"), []byte("200\n"), 0o600)
		os.WriteFile(filepath.Join(root, "memory.high"), []byte(high), 0o600)
		if got, _ := leastLimit(root, "0::/job\n", 1000); got != want {
			t.Errorf("memory.high %q: the limit is %d, want %d", high, got, want)
		}
	}
}

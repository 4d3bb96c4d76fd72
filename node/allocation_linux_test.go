package node

import (
	"runtime"
	"testing"
)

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

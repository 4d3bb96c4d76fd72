package node

import (
	"cmp"
	"os"
	"runtime"
	"strconv"
	"strings"
)

// Slurm confines a task to the cores and the memory that it has asked for only if the site has configured that. In any
// case it describes them in the task's environment.

// UseAllocatedCores limits this process to the cores of its Slurm task, unless the user has set GOMAXPROCS.
func UseAllocatedCores() {
	cores := int(slurmNumber("SLURM_CPUS_PER_TASK"))
	if 0 < cores && cores < runtime.GOMAXPROCS(0) && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(cores)
	}
}

// allocatedMemory returns the bytes that Slurm has allocated on this machine, or 0, and how many tasks share them.
func allocatedMemory() (bytes, tasks int64) {
	ofCores := slurmNumber("SLURM_MEM_PER_CPU") * slurmNumber("SLURM_CPUS_ON_NODE")
	return cmp.Or(slurmNumber("SLURM_MEM_PER_NODE"), ofCores) << 20, int64(1 + strings.Count(os.Getenv("SLURM_GTIDS"), ","))
}

// slurmNumber returns the value of a variable, or 0 if that is not a positive number.
func slurmNumber(name string) int64 {
	n, _ := strconv.ParseInt(os.Getenv(name), 10, 32)
	return max(0, n)
}

package node

import (
	"os"
	"runtime"
	"strconv"
)

// Slurm confines a task to the cores that it has asked for only if the site has configured that. In any
// case it describes them in the task's environment.

// UseAllocatedCores limits this process to the cores of its Slurm task, unless the user has set GOMAXPROCS.
func UseAllocatedCores() {
	cores, _ := strconv.Atoi(os.Getenv("SLURM_CPUS_PER_TASK"))
	if 0 < cores && cores < runtime.GOMAXPROCS(0) && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(cores)
	}
}

package node

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"strconv"

	"parley/internal/process/kernelfile"
)

// cpuQuota returns the cores that the cgroups of this process allow it, or +Inf.
func cpuQuota() float64 { return leastQuota("/sys/fs/cgroup", kernelfile.Read("/proc/self/cgroup")) }

// leastQuota returns the lowest CPU quota among some cgroups and their ancestors.
func leastQuota(root, groups string) float64 {
	least := math.Inf(1)
	for _, dir := range kernelfile.Cgroups(root, groups, "cpu") {
		text := kernelfile.Read(dir + "/cpu.max") // of cgroup v2, with the quota and its period
		if text == "" {
			text = kernelfile.Read(dir+"/cpu.cfs_quota_us") + " " + kernelfile.Read(dir+"/cpu.cfs_period_us")
		}
		var quota, period float64
		if _, err := fmt.Sscan(text, &quota, &period); err == nil && quota > 0 && period > 0 { // not "max" or -1
			least = min(least, quota/period)
		}
	}
	return least
}

// Slurm confines a task to the cores that it has asked for only if the site has configured that. In any
// case it describes them in the task's environment.

// UseAllocatedCores limits this process to the cores of its Slurm task, unless the user has set GOMAXPROCS.
func UseAllocatedCores() {
	cores, _ := strconv.Atoi(os.Getenv("SLURM_CPUS_PER_TASK"))
	if 0 < cores && cores < runtime.GOMAXPROCS(0) && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(cores)
	}
}

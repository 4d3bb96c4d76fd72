package node

import (
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"parley/internal/storage/rowstore"
)

// MemoryLimit returns the bytes that this process may use: the least of its cgroup's limit, its share of a Slurm
// allocation and the machine's memory. It is 0 if unknown.
func MemoryLimit() int64 {
	limit, _ := tightestGroup()
	return limit
}

// tightestGroup returns MemoryLimit, and the directory of the cgroup that sets it, if one does.
func tightestGroup() (limit int64, dir string) {
	var machine syscall.Sysinfo_t
	if syscall.Sysinfo(&machine) != nil {
		return 0, ""
	}
	total := int64(machine.Totalram) * int64(machine.Unit)
	limit, dir = leastLimit("/sys/fs/cgroup", readKernelFile("/proc/self/cgroup"), total)
	if allocated, tasks := allocatedMemory(); 0 < allocated && allocated < limit { // no cgroup enforces it
		return allocated / tasks, ""
	}
	return limit, dir
}

// leastLimit returns the lowest limit below most among some cgroups and their ancestors, and that cgroup's directory.
// In a container the paths differ from the host's, and the root is the container's cgroup.
func leastLimit(root, groups string, most int64) (least int64, dir string) {
	least = most
	for line := range strings.Lines(groups) { // NUMBER:CONTROLLERS:PATH
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		files, known := limitFiles[controllers]
		for at := path.Clean("/" + group); known; at, known = path.Dir(at), at != "/" {
			for _, file := range files {
				text := strings.TrimSpace(readKernelFile(path.Join(root, controllers, at, file)))
				if limit, err := strconv.ParseInt(text, 10, 64); err == nil && limit < least { // not "max"
					least, dir = limit, path.Join(root, controllers, at)
				}
			}
		}
	}
	return least, dir
}

// limitFiles maps the controllers of a cgroup to its limit files, for cgroup v2 and v1. Above memory.high a process is
// not killed, but throttled until it nearly stands still.
var limitFiles = map[string][]string{"": {"memory.max", "memory.high"}, "memory": {"memory.limit_in_bytes"}}

// measureMemory returns how many bytes this process uses, and how many it may use now: no more than its
// container and the machine have left for it. The limit of a container may change while it runs. It also tells the
// row store how much of that is not swap.
func measureMemory() (used, limit int64) {
	used = memoryUsed()
	limit, group := recentGroup()
	if group != "" {
		stat := readKernelFile(path.Join(group, "memory.stat"))
		limit = max(1, limit-usedByOthers(stat, used))
	}
	if memory, swap, known := availableIn(readKernelFile("/proc/meminfo")); known {
		limit = min(limit, used+memory+swap)
		rowstore.Process.SetPhysicalLimit(used + memory)
	}
	return used, limit
}

// recentGroup returns a result of tightestGroup that is at most a second old. That reads a file for each ancestor of the
// cgroup, and memory is measured many times a second.
func recentGroup() (limit int64, dir string) {
	lastGroup.Lock()
	defer lastGroup.Unlock()
	if time.Since(lastGroup.read) > time.Second {
		lastGroup.limit, lastGroup.dir = tightestGroup()
		lastGroup.read = time.Now()
	}
	return lastGroup.limit, lastGroup.dir
}

var lastGroup struct {
	sync.Mutex
	read  time.Time
	limit int64
	dir   string
}

// usedByOthers returns the bytes of a cgroup that other processes and in-memory files use, given the text of its
// memory.stat and this process's own use. It rounds down to 16 MiB, so that a process alone in its cgroup gets 0.
func usedByOthers(stat string, own int64) int64 {
	const unit = 16 << 20
	sizes := map[string]int64{}
	for line := range strings.Lines(stat) { // NAME NUMBER
		name, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		sizes[name], _ = strconv.ParseInt(number, 10, 64)
	}
	all := max(sizes["anon"]+sizes["shmem"], sizes["total_rss"]+sizes["total_shmem"]) // of versions 2 and 1
	return max(0, all-own) / unit * unit
}

// availableIn returns the bytes of memory and swap that the text of /proc/meminfo calls available.
func availableIn(info string) (memory, swap int64, known bool) {
	for line := range strings.Lines(info) { // NAME: NUMBER kB
		name, rest, _ := strings.Cut(line, ":")
		if name != "MemAvailable" && name != "SwapFree" {
			continue
		}
		kB, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
		if err != nil {
			return 0, 0, false
		}
		if name == "SwapFree" {
			swap = kB << 10
		} else {
			memory, known = kB<<10, true
		}
	}
	return memory, swap, known
}

// memoryUsed returns how much memory this process takes. Mapped files do not count: the system can drop
// their pages.
func memoryUsed() int64 {
	var size, resident, files int64
	if _, err := fmt.Sscan(readKernelFile("/proc/self/statm"), &size, &resident, &files); err != nil {
		return 0
	}
	return (resident - files) * int64(os.Getpagesize())
}

// FatalMemoryLimit returns the bytes that this process uses, and those at which its cgroup would stop it. The limit is 0
// if no cgroup sets it, or if the process could go on by swapping.
func FatalMemoryLimit() (used, limit int64) {
	limit, group := recentGroup()
	if _, swap, _ := availableIn(readKernelFile("/proc/meminfo")); group == "" || swap > 0 {
		limit = 0
	}
	return memoryUsed(), limit
}

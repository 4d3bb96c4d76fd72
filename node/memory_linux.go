package node

import (
	"fmt"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
)

// MemoryLimit returns how many bytes this process may use: what its container allows, or what the
// machine has. 0 means that nobody can tell.
func MemoryLimit() int64 {
	var machine syscall.Sysinfo_t
	if syscall.Sysinfo(&machine) != nil {
		return 0
	}
	limit := int64(machine.Totalram) * int64(machine.Unit)
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return limit
	}
	for line := range strings.Lines(string(groups)) { // NUMBER:CONTROLLERS:PATH
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		switch controllers {
		case "": // version 2
			limit = min(limit, limitOf("/sys/fs/cgroup", group, "memory.max"))
		case "memory": // version 1
			limit = min(limit, limitOf("/sys/fs/cgroup/memory", group, "memory.limit_in_bytes"))
		}
	}
	return limit
}

// limitOf returns the least limit of a group and of those above it. Within a container the groups have
// other paths than outside, and the top is the container's own.
func limitOf(mount, group, file string) int64 {
	least := int64(math.MaxInt64)
	for at := path.Clean("/" + group); ; at = path.Dir(at) {
		if text, err := os.ReadFile(mount + at + "/" + file); err == nil {
			if limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil { // not "max"
				least = min(least, limit)
			}
		}
		if at == "/" {
			return least
		}
	}
}

// measureMemory returns how many bytes this process uses, and how many it may use now: no more than the
// machine has left for it. The limit of a container may change while it runs.
func measureMemory() (used, limit int64) {
	used, limit = memoryUsed(), MemoryLimit()
	if info, err := os.ReadFile("/proc/meminfo"); err == nil {
		if available, known := availableIn(string(info)); known {
			limit = min(limit, used+available)
		}
	}
	return used, limit
}

// availableIn returns the bytes of memory and swap that the text of /proc/meminfo calls available.
func availableIn(info string) (bytes int64, known bool) {
	for line := range strings.Lines(info) { // NAME: NUMBER kB
		name, rest, _ := strings.Cut(line, ":")
		if name != "MemAvailable" && name != "SwapFree" {
			continue
		}
		kB, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
		if err != nil {
			return 0, false
		}
		bytes, known = bytes+kB<<10, known || name == "MemAvailable"
	}
	return bytes, known
}

// memoryUsed returns how much memory this process takes. Mapped files do not count: the system can drop
// their pages.
func memoryUsed() int64 {
	text, err := os.ReadFile("/proc/self/statm")
	var size, resident, files int64
	if err == nil {
		_, err = fmt.Sscan(string(text), &size, &resident, &files)
	}
	if err != nil {
		return 0
	}
	return (resident - files) * int64(os.Getpagesize())
}

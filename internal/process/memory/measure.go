package memory

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/internal/process/kernelfile"
)

// Reading is the memory of the process at one moment, in bytes. Limits that are unknown are 0.
type Reading struct {
	Used int64 // without mapped files, whose pages the system can drop
	// Limit is what the process may use now: no more than any of its cgroups, or the machine, has left for it.
	Limit    int64
	Physical int64 // what it may use before the machine swaps
	Fatal    int64 // the use at which a cgroup would have a process killed; 0 if it could go on by swapping
}

// Measure returns the current Reading.
func Measure() Reading { return thisSystem.measure() }

// Limit returns the bytes that this process may use if others use none: the least of its cgroups' limits, its share of a
// Slurm allocation and the machine's memory. It is 0 if that is unknown.
func Limit() int64 { return thisSystem.readLimits().least }

// Kills returns how many processes the kernel has killed for lack of memory since the machine was started.
func Kills() int64 {
	n, _ := kernelfile.Field(kernelfile.Read("/proc/vmstat"), "oom_kill")
	return n
}

// system is a tree with the kernel's files proc and sys.
type system struct {
	root   string
	mu     sync.Mutex
	recent limits
	read   time.Time // of recent
}

var thisSystem = &system{root: "/"}

func (s *system) file(name string) string { return kernelfile.Read(path.Join(s.root, name)) }

type limits struct {
	least  int64
	groups []cgroup // those of the process and their ancestors, as far as they have a limit
}

type cgroup struct {
	dir    string
	limit  int64
	noSwap bool // the process cannot swap to stay within the limit
}

// limitFiles are those of cgroup v2 and v1. Above memory.high a process is not killed, but throttled until it nearly
// stands still.
var limitFiles = []string{"memory.max", "memory.high", "memory.limit_in_bytes"}

func (s *system) readLimits() limits {
	machine, _ := kernelfile.Field(s.file("proc/meminfo"), "MemTotal:")
	l, swapUsedUp := limits{least: machine << 10}, false
	for _, dir := range kernelfile.Cgroups(path.Join(s.root, "sys/fs/cgroup"), s.file("proc/self/cgroup"), "memory") {
		g := cgroup{dir: dir, limit: machine << 10}
		for _, file := range limitFiles {
			if limit, ok := kernelfile.Number(path.Join(dir, file)); ok {
				g.limit = min(g.limit, limit)
			}
		}
		// A container does not see the directories of its ancestors, but version 1 states the least of their limits.
		stat := kernelfile.Read(path.Join(dir, "memory.stat"))
		if inherited, ok := kernelfile.Field(stat, "hierarchical_memory_limit"); ok {
			g.limit = min(g.limit, inherited)
		}
		if swap, ok := kernelfile.Number(path.Join(dir, "memory.swap.max")); ok {
			used, _ := kernelfile.Number(path.Join(dir, "memory.swap.current"))
			swapUsedUp = swapUsedUp || used >= swap
		}
		if g.limit < machine<<10 {
			withSwap, ok := kernelfile.Field(stat, "hierarchical_memsw_limit")
			if !ok {
				withSwap, ok = kernelfile.Number(path.Join(dir, "memory.memsw.limit_in_bytes"))
			}
			g.noSwap = ok && withSwap <= g.limit
			l.least, l.groups = min(l.least, g.limit), append(l.groups, g)
		}
	}
	for i := 0; i < len(l.groups) && swapUsedUp; i++ { // the swap limit of any ancestor holds for the process
		l.groups[i].noSwap = true
	}
	if allocated, tasks := allocatedBySlurm(); 0 < allocated && allocated < l.least { // no cgroup enforces it
		l.least = allocated / tasks
	}
	return l
}

// allocatedBySlurm returns the bytes that Slurm has allocated on this machine, or 0, and how many tasks share them. Slurm
// confines a task to them only if the site has configured that.
func allocatedBySlurm() (bytes, tasks int64) {
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(os.Getenv(name), 10, 32)
		return max(0, n)
	}
	ofCores := number("SLURM_MEM_PER_CPU") * number("SLURM_CPUS_ON_NODE")
	return cmp.Or(number("SLURM_MEM_PER_NODE"), ofCores) << 20, int64(1 + strings.Count(os.Getenv("SLURM_GTIDS"), ","))
}

// recentLimits returns limits that are at most a second old. They may change while a container runs, but reading them
// takes several files for each cgroup, and memory is measured many times a second.
func (s *system) recentLimits() limits {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.read) > time.Second {
		s.recent, s.read = s.readLimits(), time.Now()
	}
	return s.recent
}

func (s *system) measure() Reading {
	var size, resident, files int64
	if _, err := fmt.Sscan(s.file("proc/self/statm"), &size, &resident, &files); err != nil {
		return Reading{}
	}
	l, info := s.recentLimits(), s.file("proc/meminfo")
	r := Reading{Used: (resident - files) * int64(os.Getpagesize()), Limit: l.least}
	swap, _ := kernelfile.Field(info, "SwapFree:")
	// The limits of a cgroup's children may add up to more than its own, so the lowest limit need not be the tightest.
	for _, g := range l.groups {
		left := max(1, g.limit-usedByOthers(kernelfile.Read(path.Join(g.dir, "memory.stat")), r.Used))
		r.Limit = min(r.Limit, left)
		if swap == 0 || g.noSwap {
			r.Fatal = min(cmp.Or(r.Fatal, left), left)
		}
	}
	if available, known := kernelfile.Field(info, "MemAvailable:"); known {
		r.Physical = r.Used + available<<10
		r.Limit = min(r.Limit, r.Physical+swap<<10)
	}
	return r
}

// usedByOthers returns the bytes of a cgroup that other processes and in-memory files use, given the text of its
// memory.stat and this process's own use. These are not read at the same moment, so a small difference counts as 0.
func usedByOthers(stat string, own int64) int64 {
	const noise = 16 << 20
	size := func(name string) int64 {
		bytes, _ := kernelfile.Field(stat, name)
		return bytes
	}
	others := max(size("anon")+size("shmem"), size("total_rss")+size("total_shmem")) - own // of versions 2 and 1
	if others < noise {
		return 0
	}
	return others
}

package memory

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
)

const mib = 1 << 20

// systemOf returns a machine of 8 GiB, with half of it available and no swap, in which this process uses 100 MiB. The
// files add to that, or replace its own.
func systemOf(t *testing.T, files map[string]string) *system {
	pages := mib / os.Getpagesize()
	all := map[string]string{
		"proc/meminfo":    "MemTotal:        8388608 kB\nMemFree:  1 kB\nMemAvailable:    4194304 kB\nSwapFree:              0 kB\n",
		"proc/self/statm": fmt.Sprintln(900*pages, 130*pages, 30*pages, 1, 0, 1, 0),
	}
	maps.Copy(all, files)
	s := &system{root: t.TempDir()}
	for name, text := range all {
		path := filepath.Join(s.root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func bytesOf(mebibytes int64) string { return fmt.Sprintln(mebibytes * mib) }

// statV2 has the first keys of memory.stat in the kernel's cgroup-v2.rst. The page cache does not count as used, but files
// of a tmpfs do, although "file" includes them.
func statV2(anon, shmem int64) string {
	return fmt.Sprintf("anon %d\nfile %d\nkernel 4096\nsock 0\nshmem %d\nfile_mapped 0\nanon_thp %[1]d\nshmem_thp 0\n",
		anon*mib, (2000+shmem)*mib, shmem*mib)
}

func TestCgroups(t *testing.T) {
	const (
		groups, pod, box = "proc/self/cgroup", "sys/fs/cgroup/pod/memory.", "sys/fs/cgroup/pod/box/memory."
		swapping         = "MemTotal: 8388608 kB\nMemAvailable: 4194304 kB\nSwapFree: 1048576 kB\n"
	)
	type files = map[string]string
	for name, c := range map[string]struct {
		files               files
		least, limit, fatal int64 // in MiB
	}{
		"no limit":                    {files{box + "max": "max\n", box + "high": "max\n"}, 8192, 4196, 0},
		"alone":                       {files{box + "max": bytesOf(500), box + "stat": statV2(105, 0)}, 500, 500, 500},
		"throttled below the maximum": {files{box + "max": bytesOf(500), box + "high": bytesOf(300)}, 300, 300, 300},
		"throttled above the maximum": {files{box + "max": bytesOf(500), box + "high": bytesOf(700)}, 500, 500, 500},
		"limit of the parent":         {files{box + "max": "max\n", pod + "max": bytesOf(300)}, 300, 300, 300},
		"beside a notebook":           {files{box + "max": bytesOf(550), box + "stat": statV2(500, 0)}, 550, 150, 150},
		"with files on a tmpfs":       {files{box + "max": bytesOf(550), box + "stat": statV2(100, 50)}, 550, 500, 500},
		"the higher limit is the tighter one": {files{box + "max": bytesOf(500), box + "stat": statV2(100, 0),
			pod + "max": bytesOf(600), pod + "stat": statV2(510, 0)}, 500, 190, 190},
		"may swap": {files{"proc/meminfo": swapping, box + "max": bytesOf(500), box + "swap.max": "max\n"}, 500, 500, 0},
		"may not swap": {files{"proc/meminfo": swapping, box + "max": bytesOf(500), box + "swap.max": "0\n",
			box + "swap.current": "0\n"}, 500, 500, 500},
		"the parent has used its swap": {files{"proc/meminfo": swapping, box + "max": bytesOf(500), box + "swap.max": "max\n",
			pod + "swap.max": bytesOf(64), pod + "swap.current": bytesOf(64)}, 500, 500, 500},
		"root of a cgroup namespace": {files{groups: "0::/\n", "sys/fs/cgroup/memory.max": bytesOf(400)}, 400, 400, 400},
		"version 1 in a container": {files{groups: "4:memory:/docker/x\n1:cpu:/a\n", "proc/meminfo": swapping,
			"sys/fs/cgroup/memory/memory.limit_in_bytes": bytesOf(500), "sys/fs/cgroup/memory/memory.memsw.limit_in_bytes": bytesOf(500),
			"sys/fs/cgroup/memory/memory.stat": "rss 1\nshmem 1\ntotal_cache 999999999\ntotal_rss " + bytesOf(150) + "total_shmem " + bytesOf(20)},
			500, 430, 430},
		"version 1 below a hidden parent": {files{groups: "4:memory:/task/x\n", "proc/meminfo": swapping,
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
			"sys/fs/cgroup/memory/memory.stat":           "hierarchical_memory_limit " + bytesOf(300) + "hierarchical_memsw_limit " + bytesOf(300)},
			300, 300, 300},
		"version 1 below a hidden parent that may swap": {files{groups: "4:memory:/task/x\n", "proc/meminfo": swapping,
			"sys/fs/cgroup/memory/memory.limit_in_bytes": bytesOf(500),
			"sys/fs/cgroup/memory/memory.stat":           "hierarchical_memory_limit " + bytesOf(300) + "hierarchical_memsw_limit " + bytesOf(600)},
			300, 300, 0},
		"version 1 without a limit": {files{groups: "4:memory:/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"},
			8192, 4196, 0},
	} {
		if c.files[groups] == "" {
			c.files[groups] = "0::/pod/box\n"
		}
		s := systemOf(t, c.files)
		want := Reading{Used: 100 * mib, Limit: c.limit * mib, Physical: 4196 * mib, Fatal: c.fatal * mib}
		if got, least := s.measure(), s.readLimits().least; got != want || least != c.least*mib {
			t.Errorf("%s: %#v with the least limit %d, want %#v and %d", name, got, least, want, c.least*mib)
		}
	}
}

func TestOtherSystems(t *testing.T) {
	s := &system{root: t.TempDir()}
	if r := s.measure(); r != (Reading{}) || s.readLimits().least != 0 || r.Free() < 1<<50 {
		t.Errorf("without the kernel's files: %#v", r)
	}
}

func TestSlurm(t *testing.T) {
	t.Setenv("SLURM_CPUS_ON_NODE", "4")
	for _, c := range []struct {
		perNode, perCore, tasks string
		want                    int64
	}{{"300", "", "0", 300}, {"300", "", "3,4,5", 100}, {"", "50", "0,1", 100}, {"0", "", "0,1", 8192}, {"999999999", "", "0", 8192}} {
		t.Setenv("SLURM_MEM_PER_NODE", c.perNode)
		t.Setenv("SLURM_MEM_PER_CPU", c.perCore)
		t.Setenv("SLURM_GTIDS", c.tasks)
		if got := systemOf(t, nil).measure().Limit; got != min(c.want, 4196)*mib {
			t.Errorf("%+v: the limit is %d", c, got)
		}
	}
}

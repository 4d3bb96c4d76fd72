package node

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"parley/internal/process/clock"
	"parley/internal/process/gpu"
	"parley/internal/storage/diskspace"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
)

// resourceInterval is how often a node measures its resources.
const resourceInterval = 2 * time.Second

// usage has the counters of a process and its network interface. Each is negative if it is unknown.
type usage struct {
	cpu            time.Duration
	sent, received int64 // bytes
}

// measureResources keeps n.resources up to date until ctx ends. Heartbeats and the coordinator only read the result,
// since a file system may take long to respond.
func (n *Node) measureResources(ctx context.Context) {
	device := interfaceOf(n.listener.Addr())
	n.noteRunning()
	defer os.Remove(filepath.Join(n.config.DataDir, runningFile))
	defer n.agent.ExpectModels(nil)
	var stored storedFiles
	size, free, _ := n.disk() // a job may arrive before the first rates are known
	n.resources.Store(&parleyv1.Resources{Disk: size, DiskFree: free})
	before, at := measureUsage(device), time.Now()
	for wait := resourceInterval / 8; ; wait = resourceInterval {
		if !clock.Sleep(ctx, wait) {
			return
		}
		now := measureUsage(device)
		r := now.ratesSince(before, time.Since(at))
		before, at = now, time.Now()
		r.Gpus = uint32(n.usableGPUs())
		r.GpusTaken = uint32(gpu.Taken())
		r.Disk, r.DiskFree, _ = n.disk() // both are 0 if it is unknown
		r.Stored = stored.measure(n.config.DataDir, r.DiskFree)
		n.resources.Store(r)
		if n.coord != nil {
			n.coord.WithPlans(n.agent.ExpectModels)
		}
		n.noteRunning()
	}
}

// storedFiles measures parleyv1.Resources.Stored. That visits every file, so it is repeated only when the free space has
// changed, and for at most a hundredth of the time.
type storedFiles struct {
	largest map[string]int64
	free    int64
	next    time.Time
}

func (s *storedFiles) measure(dataDir string, free int64) map[string]int64 {
	const most = 16 // since each heartbeat carries them
	began := time.Now()
	if free == s.free || began.Before(s.next) {
		return s.largest
	}
	sizes := map[string]int64{}
	for _, dir := range []string{ModelsDir, UploadsDir, filepath.Join(UploadsDir, upload.CheckpointsDir)} {
		entries, _ := os.ReadDir(filepath.Join(dataDir, dir)) // it may not exist yet
		for _, e := range entries {
			name := e.Name()
			if dir == UploadsDir {
				if e.IsDir() {
					continue
				}
				name, _ = upload.NameInJob(name)
			}
			sizes[name] += diskspace.Below(filepath.Join(dataDir, dir, e.Name()))
		}
	}
	names := slices.SortedFunc(maps.Keys(sizes), func(a, b string) int { return cmp.Compare(sizes[b], sizes[a]) })
	s.largest, s.free, s.next = map[string]int64{}, free, time.Now().Add(100*time.Since(began))
	for _, name := range names[:min(most, len(names))] {
		s.largest[name] = sizes[name]
	}
	return s.largest
}

func (u usage) ratesSince(before usage, d time.Duration) *parleyv1.Resources {
	r := new(parleyv1.Resources)
	if u.cpu >= 0 {
		r.Cpu, r.Cores = (u.cpu-before.cpu).Seconds()/d.Seconds(), uint32(runtime.GOMAXPROCS(0))
	}
	if before.sent >= 0 && u.sent >= before.sent && u.received >= before.received {
		r.Sent, r.Received = new(float64(u.sent-before.sent)/d.Seconds()), new(float64(u.received-before.received)/d.Seconds())
	}
	return r
}

// processID is a random nonzero number by which the coordinator tells which nodes share a process. The system's PID
// would not do, since PIDs repeat across containers.
var processID = rand.Uint64() | 1

// processStart is the origin of the time that counters carry.
var processStart = time.Now()

// countersOf returns the function that reads the counters for a heartbeat, which takes a system call and two files in
// /proc. It leaves out the bytes on loopback, since those are of all processes of the machine.
func countersOf(device string) func() *parleyv1.Counters {
	return func() *parleyv1.Counters {
		u := usage{cpu: processorTime()}
		if device != "lo" {
			u = measureUsage(device)
		}
		if u.cpu < 0 {
			return nil
		}
		return &parleyv1.Counters{Process: processID, Cpu: int64(u.cpu), Sent: max(0, u.sent), Received: max(0, u.received),
			MachineIdle: int64(machineIdle()), Uptime: int64(time.Since(processStart))}
	}
}

// usableGPUs returns how many GPUs the node has for PyTorch modules.
func (n *Node) usableGPUs() int {
	switch {
	case !n.config.Exec || !slices.Contains(n.config.Roles, Trainer):
		return 0
	// Listing them may take a second, which most commands need not spend. A job within one process has no other node to
	// wait for, and fails at once if its module finds no GPU.
	case n.config.Library != nil:
		return 1
	}
	return len(gpu.Visible())
}

// usableCores returns how many cores the process may keep busy. Under a CPU quota that can be a fraction, which
// GOMAXPROCS rounds up to at least 2.
func usableCores() float64 { return min(float64(runtime.GOMAXPROCS(0)), cpuQuota()) }

// disk returns the total and available bytes of the data directory's file system.
func (n *Node) disk() (size, free int64, err error) {
	u, err := diskspace.Of(n.config.DataDir)
	return u.Size, u.Free, err
}

package node

import (
	"context"
	"math/rand/v2"
	"runtime"
	"time"

	"parley/internal/process/clock"
	"parley/internal/storage/diskspace"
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
		r.Disk, r.DiskFree, _ = n.disk() // both are 0 if it is unknown
		n.resources.Store(r)
	}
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

// usableCores returns how many cores the process may keep busy. Under a CPU quota that can be a fraction, which
// GOMAXPROCS rounds up to at least 2.
func usableCores() float64 { return min(float64(runtime.GOMAXPROCS(0)), cpuQuota()) }

// disk returns the total and available bytes of the data directory's file system.
func (n *Node) disk() (size, free int64, err error) {
	u, err := diskspace.Of(n.config.DataDir)
	return u.Size, u.Free, err
}

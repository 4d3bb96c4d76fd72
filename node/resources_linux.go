package node

import (
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"parley/internal/process/kernelfile"
	"parley/internal/usermodel/modelprocess"
)

// interfaceOf returns the name of the network interface that has the host of an address, or "" if none has.
func interfaceOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	if ip.IsLoopback() {
		return "lo"
	}
	devices, _ := net.Interfaces() // on error, trafficIn picks a device
	for _, d := range devices {
		addresses, _ := d.Addrs()
		for _, a := range addresses {
			if own, ok := a.(*net.IPNet); ok && own.IP.Equal(ip) {
				return d.Name
			}
		}
	}
	return ""
}

// processorTime returns the user and system time of the process and of its model processes, or -1.
func processorTime() time.Duration {
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) != nil {
		return -1
	}
	return time.Duration(r.Utime.Nano()+r.Stime.Nano()) + modelprocess.ProcessorTime()
}

// machineIdle returns the summed idle time of the cores on which the process may run, or 0 if it is unknown.
func machineIdle() time.Duration {
	var allowed unix.CPUSet
	_ = unix.SchedGetaffinity(0, &allowed) // without it, all cores count
	return idleIn(kernelfile.Read("/proc/stat"), &allowed)
}

// idleIn returns the idle time of some cores in the text of /proc/stat, including the time that they waited for storage.
// It returns that of the whole machine if the text lacks one of them, as it does where it was cut off.
func idleIn(text string, cores *unix.CPUSet) time.Duration {
	const tick = 10 * time.Millisecond
	var all, own time.Duration
	found := 0
	for line := range strings.Lines(text) { // cpu or cpuN, and the ticks of user, nice, system, idle, iowait and more
		if !strings.HasPrefix(line, "cpu") {
			break
		}
		fields := strings.Fields(line)
		if len(fields) < 7 { // the sixth may have been cut off
			break
		}
		idle, _ := strconv.ParseInt(fields[4], 10, 64)
		iowait, _ := strconv.ParseInt(fields[5], 10, 64)
		if core, err := strconv.Atoi(fields[0][len("cpu"):]); err != nil {
			all = time.Duration(idle+iowait) * tick
		} else if cores.IsSet(core) {
			own, found = own+time.Duration(idle+iowait)*tick, found+1
		}
	}
	if found == 0 || found < cores.Count() {
		return all
	}
	return own
}

func measureUsage(device string) usage {
	u := usage{cpu: processorTime(), sent: -1, received: -1}
	if text, err := os.ReadFile("/proc/self/net/dev"); err == nil {
		u.sent, u.received = trafficIn(string(text), device)
	}
	return u
}

// trafficIn returns the byte counts of a device in the text of /proc/net/dev. Without a device it takes the busiest one
// but loopback: a sum would count bridges and bonds twice.
func trafficIn(text, device string) (sent, received int64) {
	sent, received = -1, -1
	for line := range strings.Lines(text) { // NAME: 8 counts of what is received, 8 of what is sent
		name, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		if counts := strings.Fields(rest); len(counts) == 16 && (name == device || device == "" && name != "lo") {
			in, _ := strconv.ParseInt(counts[0], 10, 64)
			out, _ := strconv.ParseInt(counts[8], 10, 64)
			if in+out > sent+received {
				sent, received = out, in
			}
		}
	}
	return sent, received
}

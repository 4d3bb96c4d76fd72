package node

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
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

// processorTime returns the user and system time of the process, or -1.
func processorTime() time.Duration {
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) != nil {
		return -1
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// machineIdle returns the summed idle time of the machine's cores, or 0 if it is unknown.
func machineIdle() time.Duration { return idleIn(readKernelFile("/proc/stat")) }

// idleIn returns the idle time in the text of /proc/stat, including that of cores that waited for storage.
func idleIn(text string) time.Duration {
	const tick = 10 * time.Millisecond
	var user, nice, system, idle, iowait time.Duration
	_, _ = fmt.Sscanf(text, "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &iowait) // what is missing stays 0
	return (idle + iowait) * tick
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

package coordinator

// This file divides the time of each node into computing, transferring and waiting. Nodes report only their processor
// time and the bytes of their network interface, so the time of transfers is an estimate. The usageMeter
// (utilization.go) uses it for the report, the lanes and the diagnosis.
//
// A processUse is what the process of one node has used during the job, with its number of Cores and its linkMeter. It
// works if it is a trainer or a server. Counters are one reading of its cumulative processor time and bytes, from a
// heartbeat. The lanes show each node's time on the job's web page, and the diagnosis names what has limited the job's
// speed. A "split" is here a division of time, and a "share" a fraction of it. A link is a node's network interface.

import (
	"time"

	"parley/internal/artifact"
)

// usage is what a process has used in a span of time: a phase, or an interval of the timeline.
type usage struct {
	// present is the number of seconds as a member of the job.
	present float64
	// busy is the processor time in seconds, summed over its cores.
	busy float64
	// contended has the core seconds that the process has not used, while its machine had no idle cores either: other
	// programs had them.
	contended float64
	// bytes are those of the link's busier direction, without those that it has carried while the cores were busy. Such
	// a transfer is hidden by the computing, and costs no time.
	bytes float64
}

// add adds o, multiplied by a factor.
func (u *usage) add(o usage, factor float64) {
	// The conversions prevent fused multiply-adds, which only some processors have.
	u.present += float64(factor * o.present)
	u.busy += float64(factor * o.busy)
	u.contended += float64(factor * o.contended)
	u.bytes += float64(factor * o.bytes)
}

// linkMeter measures the traffic of a process's network interface. Its arrays are indexed like directions.
type linkMeter struct {
	// bytes counts the traffic while the job was at work.
	bytes [2]int64
	// peak is the most bytes per second in a window.
	peak [2]float64
	// since is the reading at the start of the current window.
	since Counters
}

// directions names the two directions of a link.
var directions = [2]string{"sent", "received"}

const (
	// peakWindow spans two heartbeats. In a shorter one, the burst that a rate limiter allows would pass for its rate.
	peakWindow = 450 * time.Millisecond
	// minLinkSpeed is the least that a link is taken to carry, in bytes per second. No interface reports the speed that
	// a network really allows, so a link is taken to be as fast as its peak. One that has carried little would then
	// always seem busy.
	minLinkSpeed = 500e3
	// maxLinkSpread is how many times slower than the peak of the job's fastest link another is taken to be at most,
	// for the same reason.
	maxLinkSpread = 10
)

// bytesSince returns the bytes in each direction since an earlier reading.
func (c Counters) bytesSince(last Counters) [2]int64 {
	return [2]int64{max(0, c.Sent-last.Sent), max(0, c.Received-last.Received)}
}

// timeSince returns the time since an earlier reading, by the node's clock if it has sent that.
func (c Counters) timeSince(last Counters) time.Duration {
	// Uptime is by the node's clock, and At is when the coordinator received the reading.
	if c.Uptime == 0 {
		return c.At.Sub(last.At)
	}
	return c.Uptime - last.Uptime
}

// notePeak closes the current window if it is long enough.
func (l *linkMeter) notePeak(c Counters) {
	if window := c.timeSince(l.since); window >= peakWindow {
		for i, bytes := range c.bytesSince(l.since) {
			l.peak[i] = max(l.peak[i], float64(bytes)/window.Seconds())
		}
		l.since = c
	}
}

// speed returns the bytes per second that the link has been seen to carry, but at least minLinkSpeed.
func (l *linkMeter) speed() float64 { return max(l.peak[0], l.peak[1], minLinkSpeed) }

// timeSplit divides the seconds that a process was a member in a span of time. The rest of them is waiting.
type timeSplit struct {
	// present is the whole of these seconds.
	present float64
	// computing is the processor time divided by the number of cores.
	computing float64
	// transferring is the estimated time on the link that computing has not hidden.
	transferring float64
}

// add adds the seconds of another span.
func (t *timeSplit) add(o timeSplit) {
	t.present += o.present
	t.computing += o.computing
	t.transferring += o.transferring
}

// shares returns the three shares, which add up to 1 although they are rounded. The function rounded keeps three
// decimals, and turns NaN and infinity into 0, so a span without any seconds counts as all waiting.
func (t timeSplit) shares() *artifact.TimeShares {
	computing := rounded(t.computing / t.present)
	transferring := min(rounded(t.transferring/t.present), rounded(1-computing))
	return &artifact.TimeShares{
		Computing:    computing,
		Transferring: transferring,
		Waiting:      rounded(max(0, 1-computing-transferring)),
	}
}

// splitTime divides the time of each process in one span, whose usage it gets from a function.
//
// A process computes by the share of its cores that it keeps busy. It transfers for as long as its link needs for the
// bytes that computing has not hidden. On a fast network, a steady flow of small messages is its own peak, and would
// seem to fill the link. But while the busiest node computes, the others wait for it and not for the network, so
// transferring is limited to the rest of the span. That node is known to have computed for at least minBusiest of it.
// minBusiest is a fraction from 0 to 1, and is 0 if the caller knows no more than the processor times.
func splitTime(all []processUse, usageOf func(*processUse) usage, minBusiest float64) []timeSplit {
	splits := make([]timeSplit, len(all))
	var length, busiest, fastest float64
	for i := range all {
		u := usageOf(&all[i])
		splits[i] = timeSplit{present: u.present, computing: min(u.present, u.busy/all[i].Cores)}
		length = max(length, u.present)
		busiest = max(busiest, splits[i].computing)
		fastest = max(fastest, all[i].link.speed())
	}
	// exposed is the seconds in which even the busiest node did not compute.
	exposed := length - max(busiest, float64(minBusiest*length))
	for i := range all {
		s := &splits[i]
		speed := max(all[i].link.speed(), fastest/maxLinkSpread)
		s.transferring = min(usageOf(&all[i]).bytes/speed, s.present-s.computing, exposed)
	}
	return splits
}

// busiestLink returns the link and direction with the most bytes, or nil if no trainer or server has moved any. Its
// Ratio is its bytes over the mean of the trainers and servers in that direction.
func busiestLink(all []processUse) *artifact.LinkUse {
	var top *processUse
	var direction int
	var sums [2]float64
	nodes := 0.0
	for i := range all {
		p := &all[i]
		for d, bytes := range p.link.bytes {
			if top == nil || bytes > top.link.bytes[direction] {
				top, direction = p, d
			}
			if p.works() {
				sums[d] += float64(bytes)
			}
		}
		if p.works() {
			nodes++
		}
	}
	if sums[direction] == 0 {
		return nil
	}
	bytes := top.link.bytes[direction]
	return &artifact.LinkUse{
		Node:      string(top.Node),
		Direction: directions[direction],
		Bytes:     bytes,
		Ratio:     rounded(float64(bytes) * nodes / sums[direction]),
		PeakRate:  int64(top.link.peak[direction]),
	}
}

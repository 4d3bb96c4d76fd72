package coordinator

// This file measures how busy a job has kept its nodes, in each phase. The driver passes the counters of each heartbeat
// to Machine.Measure. timeshares.go estimates the time of transfers from them, and bottleneck.go names what has limited
// the job.
//
// A usage (timeshares.go) has four sums over a span of time: present, the seconds as a member of the job; busy, the
// core seconds of processor time; contended, the core seconds that other programs have taken; and bytes, the traffic
// that computing has not hidden. As a rate, it has the same for one second, so that busy and contended are numbers of
// cores. phaseClock returns the seconds that the job has spent in each phase up to some time. The series divides the
// usage by time instead, for the lanes: the chart of each node's time on the job's web page.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/linalg"
)

// usageMeter measures how busy the processes of a job's nodes are, from the counters in their heartbeats. The Machine
// asks it for the utilization in the report, and for the lanes of the timeline. Nothing is scheduled by it.
type usageMeter struct {
	jobParts
	// processes has those of all nodes that have been members, by Counters.Process.
	processes map[uint64]*processUse
	// created is when this coordinator got the job, and began to measure.
	created time.Time
}

// isBusySince reports whether the process of any member has used its processors in a reading from then on. Heartbeats
// alone take less than busyCores, which is 0.05 cores.
func (m *usageMeter) isBusySince(then time.Time) bool {
	return m.members.any(func(x *member) bool {
		p := m.processes[x.Counters.Process]
		return p != nil && p.rate.busy >= busyCores && !p.Counters.At.Before(then)
	})
}

// release frees the usage over time of a job that has ended. The sums by phase remain.
func (m *usageMeter) release() {
	for _, p := range m.processes {
		p.series = usageSeries{}
	}
}

// Counters are what the process of a node has used since it started.
type Counters struct {
	// Process is the same for nodes that share a process. It is 0 if the node has no counters.
	Process uint64
	// At is when they arrived, by the coordinator's clock.
	At time.Time
	// CPU is the processor time, summed over all cores.
	CPU time.Duration
	// Sent counts the bytes that the network interface has sent.
	Sent int64
	// Received counts those that it has received.
	Received int64
	// MachineIdle is the idle time of the machine, summed over the cores that the process may use. It is 0 if that is
	// unknown.
	MachineIdle time.Duration
	// Uptime is when they were read, by the node's clock; 0 if it is unknown. Rates are taken from it, since heartbeats
	// arrive late and in bunches on a busy link.
	Uptime time.Duration
}

// workPhases are the phases in which nodes work on a job.
var workPhases = [...]Phase{Scanning, Fitting, Preparing, Training, Recovering, Scoring, Evaluating, Saving}

// phaseSeconds has a number of seconds for each of workPhases.
type phaseSeconds [len(workPhases)]float64

// processUse has what a process has used during a job.
type processUse struct {
	// Member is its first node, with the roles of all its nodes and the last counters.
	Member
	// read is when these counters were read, by the coordinator's clock.
	read time.Time
	// clock is the job's time in each phase, as of then.
	clock phaseSeconds
	// rate is the usage per second between the last two readings, and zero before.
	rate usage
	// phases has the usage in each of workPhases.
	phases [len(workPhases)]usage
	// series has the usage over the time of the job.
	series usageSeries
	// link measures its network traffic.
	link linkMeter
	// speed is that of its cores relative to the fastest node's, if it was found slow and got less work. Otherwise it
	// is 1. Only the copies from measuredProcesses have it.
	speed float64
	// recentCores is the most cores that it has recently kept busy. A process may well get its cores on a full machine,
	// for example under a small quota, so only those beyond these can count as contended.
	recentCores float64
	// timedPasses says that the speed is that of training, and not only that of reading the data.
	timedPasses bool
}

// minReadingGap is the least time between two readings of a process. Closer ones would give a meaningless rate.
const minReadingGap = 100 * time.Millisecond

// recentCoresDecay is the time in which processUse.recentCores falls from all cores to none. It trades remembering a
// quiet process's share against noticing that it has lost its cores.
const recentCoresDecay = time.Minute

// Measure records the counters of a member's heartbeat.
func (m *Machine) Measure(x Member) { m.usage.measure(x) }

// measure adds the usage between a process's last reading and the counters of x.
func (m *usageMeter) measure(x Member) {
	c := x.Counters
	if c.Process == 0 || m.over() || m.members.find(x.Node) == nil {
		return
	}
	p := m.processes[c.Process]
	if p == nil {
		x.Cores = cmp.Or(x.Cores, 1)
		m.processes[c.Process] = &processUse{
			Member: x,
			read:   c.At,
			clock:  m.phaseClock(c.At),
			link:   linkMeter{since: c},
		}
		return
	}
	p.Trainer = p.Trainer || x.Trainer
	p.Server = p.Server || x.Server
	last := p.Counters
	gap := c.timeSince(p.Counters)
	if gap < minReadingGap || c.CPU < last.CPU {
		return
	}
	// A late heartbeat counts for the time at which it was sent. The margin lets a node catch up whose clock is slow.
	read := p.read.Add(gap + gap/20)
	if read.After(c.At) {
		read = c.At
	}
	clock := m.phaseClock(read)
	if clock != p.clock { // else the job was waiting
		for i, bytes := range c.bytesSince(last) {
			p.link.bytes[i] += bytes
		}
	}
	p.link.notePeak(c)
	p.rate = p.rateUntil(c)
	p.Counters = c
	p.recentCores = max(p.rate.busy, p.recentCores-p.Cores*gap.Seconds()/recentCoresDecay.Seconds())
	m.advanceUse(p, read)
}

// rateUntil returns the usage per second from the last reading to the next one.
func (p *processUse) rateUntil(c Counters) usage {
	last := p.Counters
	seconds := c.timeSince(p.Counters).Seconds()
	moved := c.bytesSince(p.Counters)
	rate := usage{present: 1, busy: (c.CPU - last.CPU).Seconds() / seconds}
	if last.MachineIdle > 0 && c.MachineIdle >= last.MachineIdle {
		// The process could have had the cores that it used, and those that were idle. Other programs had the rest.
		available := rate.busy + (c.MachineIdle-last.MachineIdle).Seconds()/seconds
		rate.contended = max(0, p.Cores-max(available, p.recentCores))
	}
	idle := max(0, 1-rate.busy/p.Cores)
	// moved has the bytes sent and received. link.speed is the most bytes per second that the link has been seen to
	// carry, which notePeak tracks.
	bytes := float64(max(moved[0], moved[1])) / seconds
	// Only the bytes count that the link could have carried while the cores were idle.
	rate.bytes = min(bytes, idle*max(bytes, p.link.speed()))
	return rate
}

// advanceUse adds the time since a process's last reading to the phases and to its series, at its current rate.
func (m *usageMeter) advanceUse(p *processUse, now time.Time) {
	clock := m.phaseClock(now)
	for i := range clock {
		p.phases[i].add(p.rate, max(0, clock[i]-p.clock[i]))
	}
	// The series counts time from the start of the job, which begun returns.
	if m.phase != Queued {
		p.series.add(p.rate, elapsed(m.begun(), p.read), elapsed(m.begun(), now))
	}
	p.read = now
	p.clock = clock
}

// measuredProcesses returns copies of the processes, by name, and the time up to which they are measured. Those that
// are still members are taken to have been as busy since their last heartbeat as before it.
func (m *usageMeter) measuredProcesses() (all []processUse, now time.Time) {
	now = m.now // the time of the last step, which may precede the last reading
	for _, p := range m.processes {
		if p.read.After(now) {
			now = p.read
		}
	}
	if m.over() {
		// The job's last phase began when it ended.
		now = m.times[m.phase]
	}
	live := map[uint64]bool{}
	for _, x := range m.members {
		live[x.Counters.Process] = true
	}
	for id, original := range m.processes {
		p := *original
		p.speed = 1
		p.series.intervals = slices.Clone(p.series.intervals)
		// x.speed is the one by which the node gets its work, and is 0 unless it was measured. latestSpeed is the last
		// measurement in training, or 0, and shows whether the node has recovered.
		if x := m.members.find(p.Node); x != nil && x.speed > 0 {
			p.speed = max(x.speed, x.latestSpeed)
			p.timedPasses = x.latestSpeed > 0
		}
		if live[id] {
			p.rate.busy = min(p.rate.busy, p.Cores)
			m.advanceUse(&p, now)
		}
		// All nodes run in one process, whose node names would mean nothing to the user.
		if m.limits.Local {
			p.Node = "local"
		}
		if p.in(allPhases).present > 0 {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b processUse) int { return cmp.Compare(a.Node, b.Node) })
	return all, now
}

// allPhases stands for the index of a phase where all are meant.
const allPhases = -1

// in returns the seconds of the phase with an index in workPhases, or of allPhases.
func (s phaseSeconds) in(phase int) (sum float64) {
	for i, seconds := range s {
		if phase == i || phase == allPhases {
			sum += seconds
		}
	}
	return sum
}

// in returns the usage in the phase with an index in workPhases, or in allPhases.
func (p *processUse) in(phase int) (sum usage) {
	for i, u := range p.phases {
		if phase == i || phase == allPhases {
			sum.add(u, 1)
		}
	}
	return sum
}

// share returns the share of its cores that the process has kept busy in a phase.
func (p *processUse) share(phase int) float64 {
	u := p.in(phase)
	return min(1, u.busy/max(u.present*p.Cores, 1e-9))
}

// works reports whether the process does more than coordinate.
func (p *processUse) works() bool { return p.Trainer || p.Server }

// loadOf returns the mean load of the trainers and servers in a phase that has lasted so many seconds.
func loadOf(all []processUse, phase int, seconds float64) artifact.Load {
	var l artifact.Load
	for _, p := range all {
		if p.works() {
			present := p.in(phase).present / seconds
			busy := float64(present * p.share(phase))
			l.Nodes += present
			l.Cores += float64(present * p.Cores)
			l.BusyNodes += busy
			l.BusyCores += float64(busy * p.Cores)
		}
	}
	return artifact.Load{
		Seconds:   rounded(seconds),
		BusyCores: rounded(l.BusyCores),
		Cores:     rounded(l.Cores),
		BusyNodes: rounded(l.BusyNodes),
		Nodes:     rounded(l.Nodes),
	}
}

// rounded returns x with three decimals, or 0 if it is not finite. JSON has no such numbers, and a measurement must
// never keep a job from writing its report.
func rounded(x float64) float64 {
	if !linalg.FiniteScalar(x) {
		return 0
	}
	return math.Round(x*1000) / 1000
}

// utilization returns how busy the nodes have been under this coordinator, or nil if none has been measured. Stream
// jobs have none: their source sets their pace.
func (m *usageMeter) utilization(workers []WorkerTiming) *artifact.Utilization {
	all, now := m.measuredProcesses()
	if len(all) == 0 || m.job.IsStream() {
		return nil
	}
	clock := m.phaseClock(now)
	u := &artifact.Utilization{Load: loadOf(all, allPhases, clock.in(allPhases))}
	// The job has had an earlier coordinator, whose measurements are lost.
	if m.incarnation > 0 {
		u.From = rounded(elapsed(m.begun(), m.created).Seconds())
	}
	for i, seconds := range clock {
		if seconds > 0 {
			u.Phases = append(u.Phases, artifact.PhaseLoad{Phase: string(workPhases[i]), Load: loadOf(all, i, seconds)})
		}
	}
	// The diagnosis divides each process's time in each phase into computing, transferring and waiting (splits).
	d := m.newDiagnosis(all, clock, workers)
	for i, p := range all {
		var sum timeSplit
		for _, splits := range d.splits {
			sum.add(splits[i])
		}
		u.ByNode = append(u.ByNode, artifact.NodeUse{
			Node:       string(p.Node),
			Cores:      rounded(p.Cores),
			Busy:       rounded(p.share(allPhases)),
			Sent:       p.link.bytes[0],
			Received:   p.link.bytes[1],
			TimeShares: sum.shares(),
		})
	}
	u.BusiestLink = d.link
	// bottleneck names what has limited the job, and explains that for the user.
	u.LimitedBy, u.Summary = d.bottleneck()
	return u
}

package coordinator

import (
	"cmp"
	"math"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/linalg"
)

// Counters are what the process of a node has used since it started.
type Counters struct {
	Process        uint64    // the same for nodes that share a process; 0 if the node has no counters
	At             time.Time // when they arrived
	CPU            time.Duration
	Sent, Received int64         // bytes of the network interface
	MachineIdle    time.Duration // summed over all cores of the machine; 0 if it is unknown
	// Uptime is when they were read, by the node's clock; 0 if it is unknown. Rates are taken from it, since heartbeats
	// arrive late and in bunches on a busy link.
	Uptime time.Duration
}

// workPhases are the phases in which nodes work on a job. phaseSeconds has a number of seconds for each of them.
var workPhases = [...]Phase{Scanning, Fitting, Preparing, Training, Recovering, Scoring, Evaluating, Saving}

type phaseSeconds [len(workPhases)]float64

// processUse has the processor time of a process by phase.
type processUse struct {
	Member                      // its first node, with the roles of all its nodes and the last counters
	clock          phaseSeconds // the job's time in each phase, as of these counters
	rate           float64      // mean number of busy cores between the last two readings; NaN before
	present, busy  phaseSeconds // the time as a member, and the processor time
	sent, received int64
	speed          float64 // as in capacity, if its share was reduced and it has not recovered since; otherwise 1
	// Cores are contended if the process has not used them, but its machine had no idle ones either: other programs
	// had them. contendedRate is their mean number between the last two readings.
	contendedRate float64
	contended     phaseSeconds
}

// minReadingGap is the least time between two readings of a process. Closer ones would give a meaningless rate.
const minReadingGap = 100 * time.Millisecond

// Measure records the counters of a member's heartbeat. Stream jobs are not measured: their source sets their pace.
func (m *Machine) Measure(x Member) {
	c := x.Counters
	if c.Process == 0 || m.over() || m.job.IsStream() || m.members.find(x.Node) == nil {
		return
	}
	p, clock := m.processes[c.Process], m.phaseClock(c.At)
	if p == nil {
		x.Cores = cmp.Or(x.Cores, 1)
		m.processes[c.Process] = &processUse{Member: x, clock: clock, rate: math.NaN()}
		return
	}
	p.Trainer, p.Server = p.Trainer || x.Trainer, p.Server || x.Server
	last := p.Counters
	if gap := c.At.Sub(last.At); gap >= minReadingGap && c.CPU >= last.CPU {
		if clock != p.clock { // else the job was waiting
			p.sent, p.received = p.sent+max(0, c.Sent-last.Sent), p.received+max(0, c.Received-last.Received)
		}
		p.Counters, p.rate = c, (c.CPU-last.CPU).Seconds()/gap.Seconds()
		if last.MachineIdle > 0 && c.MachineIdle >= last.MachineIdle {
			p.contendedRate = max(0, p.Cores-p.rate-(c.MachineIdle-last.MachineIdle).Seconds()/gap.Seconds())
		}
		p.advance(clock)
	}
}

// advance adds the time since the last reading to the phases in which it was spent, at the current rate.
func (p *processUse) advance(clock phaseSeconds) {
	for i := range clock {
		passed := max(0, clock[i]-p.clock[i])
		p.present[i] += passed
		p.busy[i] += float64(passed * p.rate)
		p.contended[i] += float64(passed * p.contendedRate)
	}
	p.clock = clock
}

// measuredProcesses returns copies of the processes, by name. Those that are still members are taken to have been as busy
// since their last heartbeat as before it.
func (m *Machine) measuredProcesses(clock phaseSeconds) (all []processUse) {
	live := map[uint64]bool{}
	for _, x := range m.members {
		live[x.Counters.Process] = true
	}
	for id, original := range m.processes {
		p := *original
		p.speed = 1
		if x := m.members.find(p.Node); x != nil && x.speed > 0 {
			p.speed = max(x.speed, x.latestSpeed)
		}
		if live[id] && !math.IsNaN(p.rate) {
			p.rate = min(p.rate, p.Cores)
			p.advance(clock)
		}
		if p.present != (phaseSeconds{}) {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b processUse) int { return cmp.Compare(a.Node, b.Node) })
	return all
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

// share returns the share of its cores that the process has kept busy in a phase.
func (p *processUse) share(phase int) float64 {
	return min(1, p.busy.in(phase)/max(p.present.in(phase)*p.Cores, 1e-9))
}

// loadOf returns the mean load of the trainers and servers in a phase that has lasted so many seconds.
func loadOf(all []processUse, phase int, seconds float64) artifact.Load {
	var l artifact.Load
	for _, p := range all {
		if p.Trainer || p.Server {
			present := p.present.in(phase) / seconds
			busy := float64(present * p.share(phase))
			l.Nodes += present
			l.Cores += float64(present * p.Cores)
			l.BusyNodes += busy
			l.BusyCores += float64(busy * p.Cores)
		}
	}
	return artifact.Load{Seconds: rounded(seconds), BusyCores: rounded(l.BusyCores), Cores: rounded(l.Cores), BusyNodes: rounded(l.BusyNodes), Nodes: rounded(l.Nodes)}
}

// rounded returns x with three decimals, or 0 if it is not finite. JSON has no such numbers, and a measurement must never
// keep a job from writing its report.
func rounded(x float64) float64 {
	if !linalg.FiniteScalar(x) {
		return 0
	}
	return math.Round(x*1000) / 1000
}

// utilization returns how busy the nodes have been under this coordinator, or nil if none has been measured.
func (m *Machine) utilization(workers []WorkerTiming) *artifact.Utilization {
	now := m.now // the time of the last step, which may precede the last reading
	for _, p := range m.processes {
		if p.Counters.At.After(now) {
			now = p.Counters.At
		}
	}
	clock := m.phaseClock(now)
	all := m.measuredProcesses(clock)
	if len(all) == 0 {
		return nil
	}
	u := &artifact.Utilization{Load: loadOf(all, allPhases, clock.in(allPhases))}
	if m.incarnation > 0 {
		u.From = rounded(elapsed(m.begun(), m.created).Seconds())
	}
	for i, seconds := range clock {
		if seconds > 0 {
			u.Phases = append(u.Phases, artifact.PhaseLoad{Phase: string(workPhases[i]), Load: loadOf(all, i, seconds)})
		}
	}
	for _, p := range all {
		if m.limits.Local {
			p.Node = "local"
		}
		u.ByNode = append(u.ByNode, artifact.NodeUse{Node: string(p.Node), Cores: rounded(p.Cores), Busy: rounded(p.share(allPhases)), Sent: p.sent, Received: p.received})
	}
	u.LimitedBy, u.Summary = bottleneck(all, clock, workers)
	return u
}

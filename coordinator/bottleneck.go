package coordinator

// This file finds what has limited the speed of a job: its processors, the network, one node, or a phase with too
// little parallel work. usageMeter.utilization calls it for the report, and advice.go words the findings. A phase is
// given by its index in workPhases. The thresholds affect only that text. Each is a judgement between missing a real
// cause and blaming noise.
//
// Throughout, a share is a fraction from 0 to 1, of some time or of some cores. The evidence is a processUse
// (utilization.go) for each process that has run nodes of the job:
//   - Cores is the number of cores that it may use, and share(phase) the share of them that it kept busy.
//   - in(phase).present is the number of seconds for which it was a member in that phase. in(phase).contended is in
//     core-seconds: what it could not have used, because other programs had the cores.
//   - speed is that of its cores relative to the other trainers'. It is 1 unless the job has found the node slow, and
//     given it less work. timedPasses says that this was measured in training, and not only while it read the data.
//
// A second source is each worker's time in the steps of its rounds: reading rows, computing, pushing, waiting for the
// next version to exist, and pulling it.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
)

const (
	// minDiagnosed is the least duration of a job, in seconds. In a shorter one, heartbeats are too rare to tell the
	// phases apart.
	minDiagnosed = 3
	// nearlyBusy is the busy share of the trainers' cores from which the processors count as the limit in any case.
	nearlyBusy = 0.8
	// halfBusy is the share from which they count as the limit unless there is a major delay.
	halfBusy = 0.5
	// majorDelay is the share of the job's time from which a delay is major.
	majorDelay = 0.25
	// minorDelay is the share of a job's time from which a second delay is mentioned after the limit.
	minorDelay = 0.1
	// minorTransfers replaces minorDelay for the network. It is higher, because the time of transfers is overestimated
	// on links that were never full.
	minorTransfers = 0.2
	// clearLead is by how much a node's busy fraction must exceed that of the other trainers for them to wait for it.
	clearLead = 0.25
	// slowSpeed is the measured speed up to which a node is named the bottleneck, although its share was reduced.
	slowSpeed = 0.5
	// slowFactor is how many times as long as any other a slow node takes to compute a mini-batch.
	slowFactor = 3
)

// otherProcesses is the subject of the delay that other programs on the same machines cause.
const otherProcesses = "Other processes"

// trainingPhase is the index of Training in workPhases.
var trainingPhase = slices.Index(workPhases[:], Training)

// diagnosis finds what has limited a job's speed. It divides the time for which the trainers' cores were idle among
// its causes, and names the largest. Nodes that are only parameter servers are expected to be idle for most of a round.
type diagnosis struct {
	jobParts
	// all has the measured processes, sorted by name. There is at least one.
	all []processUse
	// clock is the job's time in each phase.
	clock phaseSeconds
	// splits has, for each phase, how each process of all has divided its seconds. It has nothing to do with the
	// splits of files. The field transferring is an estimate: the bytes that computing has not hidden, divided by the
	// highest rate seen on the link.
	splits [len(workPhases)][]timeSplit
	// link is the busiest link, or nil if no bytes were moved.
	link *artifact.LinkUse
	// rounds has an entry for each node that has workers.
	rounds map[param.NodeID]roundShares

	// stalled is the training time that failures have cost.
	stalled time.Duration
}

// roundShares are the largest fractions of its time that any worker of a node has spent on some steps. They are not
// means, because one worker may compute or transfer on behalf of all workers of its node.
type roundShares struct {
	// computing is the share for computing contributions.
	computing float64
	// exchanging is the share for pushes and pulls.
	exchanging float64
	// notWaiting is the share for everything but waiting for a version.
	notWaiting float64
}

// delay is the time that a job has lost to one cause.
type delay struct {
	// limitedBy is "phase", "node" or "network", as in artifact.Utilization.
	limitedBy string
	// subject begins the sentence about it, such as "The network".
	subject string
	// seconds is the job's time, weighted by the share of the trainers' cores that was idle for this cause.
	seconds float64
	// explain returns the evidence and the advice.
	explain func() string
}

// newDiagnosis prepares the diagnosis of the measured processes, from the job's time in each phase and the times of its
// workers.
func (m *usageMeter) newDiagnosis(all []processUse, clock phaseSeconds, workers []WorkerTiming) *diagnosis {
	d := &diagnosis{
		jobParts: m.jobParts,
		all:      all,
		clock:    clock,
		link:     busiestLink(all),
		rounds:   map[param.NodeID]roundShares{},
		stalled:  m.recovery.stalled,
	}
	// splitTime counts no transfers for the share of a phase in which the busiest node computes, since the others then
	// wait for that node. computing has a lower bound of that share for each phase, not seconds. It is known only for
	// training, where it is the largest share that any worker has spent computing.
	var computing phaseSeconds
	for _, w := range workers {
		s := w.Spent
		if total := s.Total().Seconds(); total > 0 {
			r := d.rounds[w.Node]
			r.computing = max(r.computing, s.Compute.Seconds()/total)
			r.notWaiting = max(r.notWaiting, 1-s.Wait.Seconds()/total)
			r.exchanging = max(r.exchanging, (s.Push+s.Pull).Seconds()/total)
			d.rounds[w.Node] = r
			computing[trainingPhase] = max(computing[trainingPhase], r.computing)
		}
	}
	for phase := range d.splits {
		d.splits[phase] = splitTime(all, func(p *processUse) usage { return p.phases[phase] }, computing[phase])
	}
	return d
}

// bottleneck returns LimitedBy and Summary of artifact.Utilization.
func (d *diagnosis) bottleneck() (limitedBy, summary string) {
	// allPhases stands in for the index of a phase, and selects the sum over all of them.
	total := d.clock.in(allPhases)
	idle, _, measured := d.idleCores(allPhases)
	if total < minDiagnosed || !measured {
		return "", "The job has not run long enough to tell what limits it."
	}
	delays := d.delays()
	slowest := slices.MinFunc(d.all, func(a, b processUse) int { return cmp.Compare(a.speed, b.speed) })
	top := delays[0]
	busy := 1 - idle
	// A node that was measured as slow has been relieved of work, so the delays may not show it. Other trainers then
	// fetch its rows, which appears as a delay of the network. The node is therefore named in place of the longest
	// delay, with two exceptions. If other programs are that delay, it is chance which node was slowest. If the
	// network is, slow links may have made the node late at reading, so only a speed from training counts.
	isSlow := slowest.speed <= slowSpeed && top.subject != otherProcesses &&
		(slowest.timedPasses || top.limitedBy != "network")
	switch {
	case busy < nearlyBusy && isSlow:
		return "node", fmt.Sprintf("Node %s limited the job: its cores worked at about %.0f%% of the speed of the "+
			"others, which took over some of its rows; give it less other work, or remove it.", slowest.Node,
			100*slowest.speed)
	case busy >= nearlyBusy || busy >= halfBusy && top.seconds < majorDelay*total:
		summary = fmt.Sprintf("The processors limited the job: the trainers were %.0f%% busy; "+
			"more or faster cores would shorten it.", 100*busy)
	default:
		limitedBy = top.limitedBy
		summary = top.subject + " limited the job: " + top.explain() + "."
		delays = delays[1:]
	}
	next := delays[0]
	if share := next.seconds / total; share >= minorTransfers || share >= minorDelay && next.limitedBy != "network" {
		summary += fmt.Sprintf(" %s cost another %.0f%% of the time.", next.subject, 100*share)
	}
	return limitedBy, summary
}

// idleCores returns the share of the trainers' cores that was idle in a phase, and the part of that share which other
// programs had. measured is false if there was no trainer.
func (d *diagnosis) idleCores(phase int) (idle, contended float64, measured bool) {
	var cores float64
	for _, p := range d.all {
		if u := p.in(phase); p.Trainer {
			// All three sums are in core-seconds.
			cores += float64(u.present * p.Cores)
			idle += float64(u.present * p.Cores * (1 - p.share(phase)))
			contended += u.contended
		}
	}
	if cores == 0 {
		return 0, 0, false
	}
	return idle / cores, contended / cores, true
}

// delays divides the trainers' idle time among failures, a slow node, the links, round trips, other programs and the
// phases themselves. The longest delay comes first.
func (d *diagnosis) delays() (list []delay) {
	var failures, node, links, trips, programs phaseSeconds
	slow, slowBusy, others := d.busiestNode(trainingPhase)
	// Here a node is slow if it was nearly always busy in training while the other trainers were not, and so waited
	// for it. It is blamed in each phase in which it has such a lead.
	isSlow := slowBusy >= nearlyBusy && slowBusy-others >= clearLead
	for phase, seconds := range d.clock {
		idle, contended, _ := d.idleCores(phase)
		left := idle
		// take attributes up to a share of the cores to one cause, and returns the seconds that this amounts to. The
		// causes take in turn from the idle share that is left, so no time counts twice. The rest is the phase's own.
		take := func(share float64) float64 {
			share = max(0, min(share, left))
			left -= share
			return float64(share * seconds)
		}
		if phase == trainingPhase {
			failures[phase] = take(d.stalled.Seconds() / max(seconds, 1e-9))
		}
		if top, busy, others := d.busiestNode(phase); isSlow && top == slow && busy-others >= clearLead {
			node[phase] = take(busy - others)
		}
		// Other programs are blamed only if they had at least half of the idle cores. With a mini-batch method they
		// claim before the links: a node that waits for a core responds late, and the steady traffic of short rounds
		// then resembles a full link. With a full-batch method they claim after the links.
		isContended := contended >= idle/2
		if isContended && !d.job.Method().FullBatch() {
			programs[phase] = take(contended)
		}
		links[phase] = take(d.transferring(phase))
		if isContended && d.job.Method().FullBatch() {
			programs[phase] = take(contended)
		}
		if phase == trainingPhase {
			// Round trips get the time of pushes and pulls that the links have not claimed for moving the bytes.
			trips[phase] = take(d.exchanging() - links[phase]/max(seconds, 1e-9))
		}
		list = append(list, delay{"phase", fmt.Sprintf("The %s phase", workPhases[phase]), float64(left * seconds),
			func() string { return d.explainPhase(phase, idle) }})
	}
	list = append(list,
		delay{"node", "Failures", failures.in(allPhases), func() string {
			return fmt.Sprintf("training waited for lost nodes or repeated rounds for %.0f s; %s",
				d.stalled.Seconds(), phaseAdvice[Recovering])
		}},
		delay{"node", "Node " + string(slow), node.in(allPhases), func() string {
			return fmt.Sprintf("in training it worked %.0f%% of the time and the other trainers %.0f%%; "+
				"give it more cores or less other work, or remove it", 100*slowBusy, 100*others)
		}},
		delay{"node", otherProcesses, programs.in(allPhases), func() string {
			phase := programs.largest()
			_, contended, _ := d.idleCores(phase)
			return fmt.Sprintf("in the %s phase they had %.0f%% of the trainers' cores; run fewer programs or nodes "+
				"on each machine", workPhases[phase], 100*contended)
		}},
		delay{"network", "The network", links.in(allPhases) + trips.in(allPhases), func() string {
			if trips.in(allPhases) > links.in(allPhases) {
				return d.explainRoundTrips()
			}
			return d.explainLinks(links)
		}})
	slices.SortStableFunc(list, func(a, b delay) int { return cmp.Compare(b.seconds, a.seconds) })
	return list
}

// largest returns the index of the phase with the most seconds.
func (s phaseSeconds) largest() int { return slices.Index(s[:], slices.Max(s[:])) }

// transferring returns the largest share of a phase that any node has spent transferring. The other nodes wait for
// that link. The link of a single process carries nothing that is exchanged between nodes.
func (d *diagnosis) transferring(phase int) (share float64) {
	if len(d.all) == 1 || d.clock[phase] == 0 || d.link == nil {
		return 0
	}
	for _, s := range d.splits[phase] {
		share = max(share, s.transferring/d.clock[phase])
	}
	return share
}

// exchanging returns the share of a round that pushes and pulls take on the trainer where they take least. On the
// others they include waiting, since a full-batch method acknowledges a push only when all trainers have sent theirs.
// The processor time that a node uses beside its workers' computing goes into messages and ranges, and is left out.
func (d *diagnosis) exchanging() float64 {
	least := 1.0
	found := false
	for _, p := range d.all {
		if r, hosts := d.rounds[p.Node]; hosts {
			least = min(least, r.exchanging-max(0, p.share(trainingPhase)-r.computing))
			found = true
		}
	}
	if len(d.all) == 1 || !found {
		return 0
	}
	return max(0, least)
}

// busiestNode returns the busiest node of a phase, how busy it was, and the mean of the other trainers, which is 1 if
// there are none. In training, only trainers with workers count. They are then also busy while their workers compute,
// because one that loses its cores to other programs is slow with little processor time of its own.
func (d *diagnosis) busiestNode(phase int) (node param.NodeID, busy, others float64) {
	load := func(p processUse) float64 {
		if phase == trainingPhase {
			return max(p.share(phase), d.working(p.Node))
		}
		return p.share(phase)
	}
	top := slices.MaxFunc(d.all, func(a, b processUse) int { return cmp.Compare(load(a), load(b)) })
	sum, count := 0.0, 0.0
	for _, p := range d.all {
		if _, hosts := d.rounds[p.Node]; p.Trainer && p.Node != top.Node && (hosts || phase != trainingPhase) {
			sum, count = sum+load(p), count+1
		}
	}
	if count == 0 {
		return top.Node, load(top), 1
	}
	return top.Node, load(top), sum / count
}

// working returns the share of training for which a node's workers have worked. That is their computing, unless the
// node computes far longer than all others, although mini-batches are equal. Its cores are slow then, so its reading,
// pushing and pulling are slow for that reason too, and count as work.
func (d *diagnosis) working(node param.NodeID) float64 {
	own := d.rounds[node]
	others := 0.0
	for id, r := range d.rounds {
		if id != node {
			others = max(others, r.computing)
		}
	}
	if !d.job.Method().FullBatch() && others > 0 && own.computing >= slowFactor*others {
		return own.notWaiting
	}
	return own.computing
}

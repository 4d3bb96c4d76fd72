package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/param"
)

const (
	minDiagnosed = 3   // seconds; in a shorter job, heartbeats are too rare to tell the phases apart
	nearlyBusy   = 0.8 // the share of its time or cores from which a node counts as fully used
	// clearLead is by how much a node's busy fraction must exceed that of the other trainers to be named the
	// bottleneck.
	clearLead = 0.25
	// slowSpeed is the measured speed up to which a node is named the bottleneck, although its share was reduced.
	slowSpeed = 0.5
)

// phaseAdvice says what a user can do about a phase that leaves cores idle.
var phaseAdvice = map[Phase]string{
	Scanning:   "store the data as Parquet or as more files, on fast storage",
	Fitting:    "parts of it run on one node, so faster cores help more than further nodes",
	Preparing:  "check the speed of the storage that has the data and the checkpoints",
	Training:   "the job has too few workers or too little work in a round, so use fewer nodes or cores, or see run.workers and run.batch",
	Recovering: "the job's events name the failures, and run.replicas: 2 avoids rollbacks",
	Scoring:    "store the data as Parquet or as more files, and check the speed of the output's storage",
	Evaluating: "evaluate fewer rows, or use fewer nodes or cores",
	Saving:     "one node writes the model, so give the coordinator a faster disk and link",
}

// bottleneck diagnoses what has limited a job's speed, and returns LimitedBy and Summary of artifact.Utilization. It
// looks at the phase in which the trainers left the most CPU time unused. Nodes that are only parameter servers do not
// count, because they are expected to be idle for most of a round.
func bottleneck(all []processUse, clock phaseSeconds, workers []WorkerTiming) (limitedBy, summary string) {
	var idle, contended, available phaseSeconds
	for _, p := range all {
		for i, present := range p.present {
			if p.Trainer {
				available[i] += float64(present * p.Cores)
				idle[i] += float64(present * p.Cores * (1 - p.share(i)))
				contended[i] += p.contended[i]
			}
		}
	}
	if clock.in(allPhases) < minDiagnosed || available.in(allPhases) == 0 {
		return "", "The job has not run long enough to tell what limits it."
	}
	if busy := 1 - idle.in(allPhases)/available.in(allPhases); busy >= nearlyBusy {
		return "", fmt.Sprintf("The trainers were %.0f%% busy: more or faster cores would shorten the job.", 100*busy)
	}
	i := slices.Index(idle[:], slices.Max(idle[:]))
	phase, unused := workPhases[i], idle[i]/available[i]
	hasRounds := phase == Training && len(all) > 1 // between processes
	computing, transferring := roundShares(all, i, workers)
	node, busy, others := busiestNode(all, i, computing)
	slowest := slices.MinFunc(all, func(a, b processUse) int { return cmp.Compare(a.speed, b.speed) })
	switch {
	case slowest.speed <= slowSpeed: // The rows that it had to hand over would otherwise count against the network.
		return "node", fmt.Sprintf("Node %s limited the job: its cores worked at about %.0f%% of the speed of the others, which took over some of its rows; "+
			"give it less other work, or remove it.", slowest.Node, 100*slowest.speed)
	case hasRounds && busy >= nearlyBusy && busy-others >= clearLead:
		return "node", fmt.Sprintf("Node %s limited the job: in training it worked %.0f%% of the time and the other trainers %.0f%%; "+
			"give it more cores or less other work, or remove it.", node, 100*busy, 100*others)
	case contended[i] >= idle[i]/2: // A node without a core also responds late, so this comes before the network.
		return "node", fmt.Sprintf("Other processes limited the job: in the %s phase they had %.0f%% of the trainers' cores; "+
			"run fewer programs or nodes on each machine.", phase, 100*contended[i]/available[i])
	case hasRounds && transferring >= unused/2: // transfers explain most of the idle time
		return "network", fmt.Sprintf("The network limited the job: in training the trainers were %.0f%% idle, and waited up to %.0f%% of the time "+
			"for rows, pulls and pushes; use faster links, more servers or fewer trainers.", 100*unused, 100*transferring)
	}
	advice, threads := phaseAdvice[phase], 0.0
	for _, p := range all {
		threads += p.threads(i)
	}
	if threads < nearlyBusy { // serial work would have kept one thread running
		advice = "often no node computed at all, so check the network, the storage and other programs on these machines"
		if len(all) == 1 {
			advice = "often the process did not compute at all, so check the storage and other programs on this machine"
		}
	}
	return "phase", fmt.Sprintf("The %s phase limited the job: it took %.0f%% of the time and left %.0f%% of the trainers' cores idle; %s.",
		phase, 100*clock[i]/clock.in(allPhases), 100*unused, advice)
}

// threads returns how many threads of a process ran in a phase on average. One thread can use up a quota below one core.
func (p *processUse) threads(phase int) float64 { return float64(p.share(phase) * max(1, p.Cores)) }

// roundShares returns two fractions of a worker's time: for each node, the largest that one of its workers spent
// computing, and over all workers, the largest spent waiting for the network. It takes maxima, not means, because one
// worker may compute or transfer on behalf of all workers of its node.
func roundShares(all []processUse, phase int, workers []WorkerTiming) (computing map[param.NodeID]float64, transferring float64) {
	// A worker's read time includes both parsing rows and fetching them from other trainers. Parsing cannot exceed the
	// node's CPU time, so the read time beyond that counts as fetching.
	running := map[param.NodeID]float64{}
	for _, p := range all {
		running[p.Node] = p.threads(phase)
	}
	computing = map[param.NodeID]float64{}
	for _, w := range workers {
		if s, total := w.Spent, w.Spent.Total().Seconds(); total > 0 {
			computing[w.Node] = max(computing[w.Node], s.Compute.Seconds()/total)
			fetching := max(0, s.Read.Seconds()/total-running[w.Node])
			transferring = max(transferring, fetching+(s.Pull+s.Push).Seconds()/total)
		}
	}
	return computing, transferring
}

// busiestNode returns the busiest node of a phase, how busy it was, and the mean of the other nodes that
// have workers. Without such nodes, the mean is 1. A node also counts as busy while its workers compute, because one
// that loses its cores to other programs is slow with little processor time of its own.
func busiestNode(all []processUse, phase int, computing map[param.NodeID]float64) (node param.NodeID, busy, others float64) {
	load := func(p processUse) float64 { return max(p.share(phase), computing[p.Node]) }
	top := slices.MaxFunc(all, func(a, b processUse) int { return cmp.Compare(load(a), load(b)) })
	sum, count := 0.0, 0.0
	for _, p := range all {
		if _, hosts := computing[p.Node]; hosts && p.Node != top.Node {
			sum, count = sum+load(p), count+1
		}
	}
	if count == 0 {
		return top.Node, load(top), 1
	}
	return top.Node, load(top), sum / count
}

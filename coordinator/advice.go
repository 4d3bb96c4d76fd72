package coordinator

// This file words the evidence and the advice for each cause of delay that a diagnosis (bottleneck.go) can find. The
// sentences become the summary of the utilization in a job's report.
//
// A phase is given by its index in workPhases, and a share is a fraction from 0 to 1. The fields of the diagnosis are:
//   - all has the measured process of each node. Its share(phase) is the fraction of its Cores that it kept busy.
//   - clock has the job's seconds in each phase, and in(allPhases) adds them up.
//   - link is the node and the direction with the most bytes. Ratio is these bytes over the mean of all trainers and
//     servers, and PeakRate is in bytes per second.
//   - placement.bounds limits the job's nodes. Gathered says that the job has itself chosen to run on one node, and
//     ungathered returns only the limits that the user has set.

import (
	"fmt"
	"slices"

	"parley/internal/job/kind"
	"parley/internal/param"
)

// phaseAdvice says what a user can do about a phase that leaves cores idle.
var phaseAdvice = map[Phase]string{
	Scanning:   "store the data as Parquet or as more files, on fast storage",
	Fitting:    "parts of it run on one node, so faster cores help more than further nodes",
	Preparing:  "check the speed of the storage that has the data and the checkpoints",
	Training:   "the job has too few workers or too short rounds, so use fewer nodes or cores, or raise run.workers",
	Recovering: "the job's events name the failures, and run.replicas: 2 avoids rollbacks",
	Scoring:    "store the data as Parquet or as more files, and check the speed of the output's storage",
	Evaluating: "evaluate fewer rows, or use fewer nodes or cores",
	Saving:     "one node writes the model, so give the coordinator a faster disk and link",
}

const (
	// unevenLink is the multiple of the mean traffic from which the advice is to spread the ranges of the busiest node,
	// if that is possible.
	unevenLink = 1.5
	// overloadedLink is the multiple from which the advice is otherwise to give that node a faster link. It is higher,
	// since an upgrade of one link helps only if the others carry much less.
	overloadedLink = 2.5
)

// explainPhase describes a phase that has left a share of the trainers' cores idle, for want of parallel work. phase is
// an index into workPhases.
func (d *diagnosis) explainPhase(phase int, idle float64) string {
	advice := phaseAdvice[workPhases[phase]]
	threads := 0.0            // the mean number of running threads, over all nodes
	for _, p := range d.all { // one thread can use up a quota below one core
		threads += float64(p.share(phase) * max(1, p.Cores))
	}
	switch {
	case d.placement.bounds.Gathered && (phase == trainingPhase || workPhases[phase] == Evaluating):
		advice = "the job is too small to gain from several nodes, so it has used one, " +
			"and only faster cores would shorten it"
	// nearlyBusy is 0.8, so on average not even one thread was running.
	case threads < nearlyBusy && len(d.all) == 1: // serial work would have kept one thread running
		advice = "often the process did not compute at all, so check the storage and other programs on this machine"
	case threads < nearlyBusy:
		advice = "often no node computed at all, so check the network, the storage and other programs on " +
			"these machines"
	case phase == trainingPhase && !d.job.Method().FullBatch():
		advice += " or run.batch"
	}
	// One node is named if it was nearly always busy (80%), and clearly busier than the other trainers (by 25 points).
	if node, busy, others := d.busiestNode(phase); busy >= nearlyBusy && busy-others >= clearLead {
		advice = fmt.Sprintf("node %s worked %.0f%% of that time; %s", node, 100*busy, advice)
	}
	return fmt.Sprintf("it took %.0f%% of the time and left %.0f%% of the trainers' cores idle; %s",
		100*d.clock[phase]/d.clock.in(allPhases), 100*idle, advice)
}

// explainRoundTrips describes rounds that are slow although the links carry little. d.exchanging is the share of a
// round that pulls and pushes take, on the trainer where they take least.
func (d *diagnosis) explainRoundTrips() string {
	advice := "use fewer nodes, or nodes that are closer to each other"
	if !d.job.Method().FullBatch() {
		advice = "raise run.batch for fewer rounds, or " + advice
	}
	return fmt.Sprintf("in training every trainer spent at least %.0f%% of the time "+
		"on the round trips of pulls and pushes; %s", 100*d.exchanging(), advice)
}

// explainLinks describes links that have held up the job for some seconds of each phase.
func (d *diagnosis) explainLinks(seconds phaseSeconds) string {
	phase := seconds.largest()
	l := d.link
	text := fmt.Sprintf("transfers held it up for %.0f%% of the time, most of all in the %s phase, "+
		"and the busiest node, %s, %s %.1f times the mean, at up to %.0f Mbit/s",
		100*seconds.in(allPhases)/d.clock.in(allPhases), workPhases[phase], l.Node, l.Direction, l.Ratio,
		float64(l.PeakRate)*8/1e6) // from bytes per second
	advice := "use faster links"
	if spread := d.spreadRanges(param.NodeID(l.Node)); spread != "" && l.Ratio >= unevenLink && phase == trainingPhase {
		advice = spread
	} else if l.Ratio >= overloadedLink {
		advice = "give that node a faster link"
	}
	switch {
	case workPhases[phase] == Scanning || workPhases[phase] == Scoring:
		advice += ", or keep the data in compressed files on the nodes' own disks"
	case phase == trainingPhase && !d.job.Method().FullBatch():
		advice += ", or raise run.batch for fewer rounds"
	}
	return text + "; " + advice
}

// spreadRanges says how to spread a node's parameters over more servers, or returns "" if that is not possible.
func (d *diagnosis) spreadRanges(node param.NodeID) string {
	var servers, trainers int
	for _, p := range d.all {
		if p.Server {
			servers++
		}
		if p.Trainer {
			trainers++
		}
	}
	// holders are the distinct nodes that have ranges, whereas d.ranges.servers has an element for each range.
	holders := d.ranges.nodes()
	ranges := len(d.ranges.servers)
	limit := d.placement.bounds.ungathered().Servers
	method := d.job.Method()
	// Ranges begin at multiples of AlignKeys parameters. The method of model.inference sets that so high that one
	// range holds its largest model, which further ranges therefore cannot spread.
	divisible := method.AlignKeys < kind.MaxInferenceColumns
	switch {
	case !slices.Contains(holders, node) || len(holders) >= trainers: // it has no ranges, or they are spread already
	case limit > 0 && limit <= len(holders):
		return "raise the job's limit on servers (run.max_servers)"
	// Every server has a range already. New servers would get some if there are more ranges than servers, or if
	// run.ranges is left to grow with the servers (AutoRanges).
	case servers <= len(holders) && (ranges > servers || divisible && method.FullBatch() && d.job.AutoRanges):
		return "give the trainers the role ps too, so that they share the parameters"
	case servers <= len(holders) && divisible:
		return fmt.Sprintf("give the trainers the role ps too, and set run.ranges to %d", trainers)
	case ranges < min(servers, trainers) && divisible:
		return fmt.Sprintf("set run.ranges to %d, so that more servers share the parameters", min(servers, trainers))
	}
	return ""
}

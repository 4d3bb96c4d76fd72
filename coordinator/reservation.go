package coordinator

// This file decides which nodes a job prefers when it may use only some of them (docs/adr/0019-several-jobs.md). The
// Machine calls reserve before its steps, and placement.go sorts candidates by the ranks that are defined here.
//
// The bounds are the job's NodeLimits: the most trainers and servers that it may use, where 0 means all. They come from
// the user, unless the job is gathered: it has then limited itself to one node, because it would be slower on several.
// A draining node is one that is leaving the cluster. A server's storage says whether a probe has shown that it can
// access the checkpoint location (visible) or cannot (invisible). A trainer is prepared once it has opened the data.

import (
	"cmp"
	"slices"

	"parley/internal/job"
	"parley/internal/param"
)

// reservation lists the nodes that a job with NodeLimits has chosen. The job prefers them in all its phases, so that
// the trainers that have parsed its rows also train on them, next to its ranges. Other such jobs avoid them, also at
// moments when they have no work. That is only a preference: jobs share nodes when no others are left.
type reservation struct {
	// trainers are sorted by name. The list is nil if the job has no limit for that role.
	trainers []param.NodeID
	// servers is the same for servers.
	servers []param.NodeID
	// share is the result of Placement.Share, or 0 while nothing has been reserved.
	share float64
}

// reserve brings the reservation up to date with the limits, the members, and where the work is.
func (p *Placement) reserve() {
	if p.bounds == (NodeLimits{}) {
		return
	}
	if p.phase == Waiting { // nothing ties it to the nodes that were there first
		p.reserved = reservation{}
	}
	// held counts the work that each node has of this job. limitNodes prefers the nodes that hold most, so that little
	// moves, and then those of the lowest rank.
	choose := func(bound int, role func(*member) bool, held map[param.NodeID]int,
		rank func(param.NodeID) int) (chosen []param.NodeID, share float64) {
		all := p.members.filter(func(x *member) bool { return role(x) && !x.draining })
		if bound == 0 || len(all) == 0 {
			return nil, 1
		}
		return limitNodes(bound, all, held, rank), min(1, float64(bound)/float64(len(all)))
	}
	r := &p.reserved
	couldServe := func(x *member) bool { return x.Server && x.storage != storageInvisible }
	var ofTrainers, ofServers float64
	// couldTrain accepts the trainers that have not proved unable to read the data. loads counts this job's workers and
	// units on each, where a unit is a piece of work on the data outside of rounds.
	r.trainers, ofTrainers = choose(p.bounds.Trainers, couldTrain, p.loads(), p.trainerRank)
	r.servers, ofServers = choose(p.bounds.Servers, couldServe, countByNode(p.ranges.servers), p.serverRank)
	r.share = max(ofTrainers, ofServers)
}

// Share returns the fraction of the trainers or of the servers that the job may use, whichever is larger.
func (p *Placement) Share() float64 { return cmp.Or(p.reserved.share, 1) }

const (
	// poorHostRank is added for a node that a gathered job should avoid, since it lacks a role or is clearly smaller
	// than the node that the job has reckoned with. The ranks are powers of two that are far enough apart for each
	// criterion to outweigh those below it, and the last one any realistic load.
	poorHostRank = 1 << 30
	// takenGPURank is added, in a job that needs a GPU, for each process that other jobs have on every GPU of the node.
	takenGPURank = 1 << 26
	// reservedRank is added for each other job that has reserved the node.
	reservedRank = 1 << 21
	// unpreparedRank is added for a node that has yet to open the data or to pass the probe of the storage.
	unpreparedRank = 1 << 20
	// rowlessRank is added, in a gathered job, for each node but the firstReader. That one has drawn the sample or
	// scanned the first split, and so has most rows of a small dataset already.
	rowlessRank = 1 << 19
)

// trainerRank orders the trainers by how much the job prefers them. The lowest rank comes first. Apart from the
// constants above, a rank is the number of workers and units that other jobs have on the node. A node that the job has
// reserved already ranks before all others, so that the choice is stable.
func (p *Placement) trainerRank(node param.NodeID) int {
	if _, own := slices.BinarySearch(p.reserved.trainers, node); own {
		return -1
	}
	others := p.otherLoad(node)
	rank := others.Reservations*reservedRank + others.Workers
	if p.isPoorHost(node) {
		rank += poorHostRank
	} else if p.bounds.Gathered && node != p.firstReader {
		rank += rowlessRank
	}
	x := p.members.find(node)
	if needsGPU(p.job) {
		rank += others.GPUs / max(1, x.GPUs) * takenGPURank
	}
	if x.trainer != prepared {
		rank += unpreparedRank
	}
	return rank
}

// serverRank is trainerRank for servers. Those that are also the job's trainers come first.
func (p *Placement) serverRank(node param.NodeID) int {
	if _, trains := slices.BinarySearch(p.reserved.trainers, node); trains {
		return -1
	}
	others := p.otherLoad(node)
	rank := others.Reservations*reservedRank + others.Ranges
	if p.members.find(node).storage != storageVisible {
		rank += unpreparedRank
	}
	return rank
}

// limitWhileWaiting returns how many of the ready nodes may have work. It keeps a place for each reserved one that is
// not ready yet. An unreserved node would take that place otherwise, although it may be busy with another job.
func (p *Placement) limitWhileWaiting(bound int, reserved []param.NodeID, ready func(*member) bool) int {
	for _, node := range reserved {
		if x := p.members.find(node); x != nil && !ready(x) && bound > 1 {
			bound--
		}
	}
	return bound
}

// needsGPU reports whether only nodes with a GPU can be a job's trainers.
func needsGPU(j *job.Job) bool {
	if j.Task != nil {
		return j.Task.Device == job.CUDA
	}
	return j.Model.Device == job.CUDA
}

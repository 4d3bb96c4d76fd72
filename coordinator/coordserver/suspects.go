package coordserver

// This file finds the job that kills nodes (docs/adr/0063-jobs-that-share-nodes.md). When membership loses a node, the
// jobs that had a part on it are its suspects. They are blamed only if the node counts as dead: its memory was full, or
// its successor reports that the process has died while the machine went on. Machines that are taken away raise no
// suspicion. Jobs that are blamed together repeatedly then run one at a time, and one that keeps killing nodes alone
// fails.
//
// A successor is the process that is started in the place of a dead node, at the same address. The verdicts are kept in
// each job's sharingState, which the queue consults before it starts a job.

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/linalg"
	"parley/internal/param"
)

// nodeDeath is the death of a node that had a part in a job. It is stored with that job, in sharingState.Deaths.
type nodeDeath struct {
	Bind        string        // the node's address, which its successor shares
	At          time.Time     // the system time at which it was lost
	Round       param.Version // the round from which the job went on
	Bytes       int64         `json:",omitempty"` // the job's memory on the node
	OutOfMemory bool          `json:",omitempty"` // if false, the reason is unknown, and somebody may have killed it
	Alone       bool          `json:",omitempty"` // no other job was a suspect
}

// suspect is a job that had a part on a node when that was lost.
type suspect struct {
	job       *jobRecord // it may have ended since
	nodeDeath            // is added to the job's deaths if it is blamed
}

const (
	// maxDeaths is the number of nodes that must have died with a job alone before it fails. One may be chance, and
	// each further one costs a node.
	maxDeaths = 2
	// maxUnexplained applies if these nodes have not run out of memory: the same node must then also have died so many
	// times without progress of the job. It is higher, because people kill nodes too.
	maxUnexplained = 4
	// sameIncident is the time within which deaths count as one before jobs are separated, since one burst of work may
	// kill several nodes together.
	sameIncident = time.Second
)

// suspectsLocked returns the jobs that may be the reason for the loss of the node x. It must be called before they
// learn of the loss. A nil x stands for the previous coordinator, which had a part in all running jobs.
func (jd *jobDriver) suspectsLocked(x *session) (all []suspect) {
	// If the node has just stopped a job for lack of memory, that job was the reason, and has been dealt with.
	if x != nil && jd.nowLocked().Sub(x.shortageAt) < sameIncident {
		return nil
	}
	for _, r := range jd.jobs.active {
		jd.guardLocked(r, func() {
			// A stream that waits for new rows is doing nothing that could kill a node.
			if !r.running() || r.machine.AwaitsRows() {
				return
			}
			// reached is the job's last round, and saved that of its newest checkpoint. It goes on from the latter if
			// the node had a range without a ready replica.
			reached, saved := r.machine.Position()
			death := nodeDeath{At: time.Now(), Round: reached}
			involved := true
			if x != nil {
				// The job had a part on the node if it had memory there at the last heartbeat, or has work there.
				death.Bytes, involved = x.jobMemory[string(r.id)]
				_, works := r.machine.Placement().Loads()[x.member.Node]
				involved = involved || works
				if !r.machine.Placement().CanFailOver(x.member.Node) {
					death.Round = saved
				}
			}
			if involved {
				// A job that has to run alone is cleared once it has a checkpoint beyond the round Reached.
				r.sharing.Reached = max(r.sharing.Reached, reached)
				all = append(all, suspect{r, death})
			}
		})
	}
	return all
}

// predecessorDiedLocked takes a new node's report that its predecessor has died, and blames the suspects that were
// noted when that was lost.
func (ms *membership) predecessorDiedLocked(x *session, predecessor string, outOfMemory bool) {
	var suspects []suspect
	isPredecessor := func(l lostNode) bool { return l.Status.GetNode() == predecessor }
	if i := slices.IndexFunc(ms.roster.lost, isPredecessor); i >= 0 {
		suspects = ms.roster.lost[i].suspects
		ms.roster.lost[i].suspects = nil
	}
	ms.driver.blameLocked(x, suspects, outOfMemory)
}

// blameLocked counts a death against its suspects. It fails one that keeps killing nodes alone, and separates several
// after the second incident. x is the dead node or its successor.
func (jd *jobDriver) blameLocked(x *session, suspects []suspect, outOfMemory bool) {
	alone := len(suspects) == 1
	suspects = slices.DeleteFunc(suspects, func(c suspect) bool { return c.job.over || !jd.jobs.has(c.job) })
	repeated := false
	for _, c := range suspects {
		c.Bind = x.member.Bind
		c.OutOfMemory = outOfMemory
		c.Alone = alone
		deaths := &c.job.sharing.Deaths
		// A death of unknown reason counts only while the job makes no progress.
		outdated := func(d nodeDeath) bool { return !d.OutOfMemory && d.Round != c.Round }
		*deaths = append(slices.DeleteFunc(*deaths, outdated), c.nodeDeath)
		repeated = repeated || c.At.Sub((*deaths)[0].At) > sameIncident
		jd.markDirtyLocked(c.job)
	}
	switch {
	case alone && len(suspects) == 1:
		jd.failIfCauseLocked(x, suspects[0].job)
	case repeated:
		// The suspects return to the queue. sharing.Alone, unlike the Alone of a death, keeps other jobs from starting
		// while this one waits or runs. Suspect says that deaths are the reason, and not a lack of memory. The Rivals
		// must have left the nodes before the job starts again.
		ids := make([]param.JobID, len(suspects))
		for i, c := range suspects {
			ids[i] = c.job.id
			c.job.sharing.Alone = true
			c.job.sharing.Suspect = true
		}
		for _, c := range suspects {
			c.job.sharing.Rivals = ids
			if c.job.running() {
				jd.stepLocked(c.job, func() {
					jd.requeueLocked(c.job, fmt.Sprintf("nodes have died repeatedly, the last one at %s. The jobs %s "+
						"had work there, and now run one at a time", x.member.Bind, listJobs(ids)))
				})
			}
		}
	}
}

// failIfCauseLocked fails a job if it has killed enough nodes alone, which clears all other suspects. x is the last
// dead node or its successor.
func (jd *jobDriver) failIfCauseLocked(x *session, r *jobRecord) {
	alone := 0       // the deaths with no other suspect
	outOfMemory := 0 // those of them for lack of memory
	here := 0        // all deaths at the address of x
	for _, d := range r.sharing.Deaths {
		alone += linalg.OneIf(d.Alone)
		outOfMemory += linalg.OneIf(d.Alone && d.OutOfMemory)
		here += linalg.OneIf(d.Bind == x.member.Bind)
	}
	err := &param.Error{Kind: param.Unknown}
	switch {
	case outOfMemory >= maxDeaths:
		err.Kind = param.Full
		// An error with a Shortage is not always final: retryShortageLocked requeues the job if there are larger nodes.
		err.Shortage = &param.Shortage{Node: x.member.Node}
		err.Err = fmt.Errorf("%d nodes ran out of memory while working on job %s alone; the last one was at %s: "+
			"add nodes or use nodes with more memory, and continue with parley job resume %[2]s",
			outOfMemory, r.id, x.member.Bind)
	case alone >= maxDeaths && here >= maxUnexplained:
		err.Err = fmt.Errorf("the node at %s has died %d times without progress of job %s, the last %d times with "+
			"that job alone: look for the reason in its log, and continue with parley job resume %[3]s",
			x.member.Bind, here, r.id, alone)
	default:
		return
	}
	for _, other := range jd.jobs.active {
		if y := &other.sharing; other != r && y.Suspect {
			y.Alone = false
			y.Suspect = false
			y.Deaths = nil
			y.Rivals = nil
			jd.markDirtyLocked(other)
		}
	}
	jd.stepLocked(r, func() { r.machine.Fail(jd.nowLocked(), err) })
}

// bytesAtDeath returns the job's memory on the last node that has died with it, or 0.
func (x *sharingState) bytesAtDeath() int64 {
	if len(x.Deaths) == 0 {
		return 0
	}
	return x.Deaths[len(x.Deaths)-1].Bytes
}

package coordserver

// This file finds the job that kills nodes. A lost node counts as dead only if its successor reports that the process has
// died while the machine went on, or if its memory was full. Machines that are taken away raise no suspicion.

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/linalg"
	"parley/internal/param"
)

// nodeDeath is the death of a node that had a part in a job.
type nodeDeath struct {
	Bind        string
	At          time.Time
	Round       param.Version // from which the job went on
	Bytes       int64         `json:",omitempty"` // the job's memory there
	OutOfMemory bool          `json:",omitempty"` // otherwise the reason is unknown, and somebody may have killed it
	Alone       bool          `json:",omitempty"` // no other job was a suspect
}

// suspect is a job that had a part on a node when that was lost.
type suspect struct {
	job *jobRecord
	nodeDeath
}

const (
	// A job fails when maxDeaths nodes have run out of memory with it alone. If the reason is unknown, the same node must
	// also have died maxUnexplained times without progress of the job.
	maxDeaths, maxUnexplained = 2, 4
	// Deaths within sameIncident count as one before jobs are separated.
	sameIncident = time.Second
)

// suspectsLocked returns the jobs that may be the reason for the loss of a node, before they learn of it. For nil, that is
// the previous coordinator, which had a part in all.
func (jd *jobDriver) suspectsLocked(x *session) (all []suspect) {
	if x != nil && jd.nowLocked().Sub(x.shortageAt) < sameIncident { // the job that it has just stopped was the reason
		return nil
	}
	for _, r := range jd.jobs.active {
		jd.guardLocked(r, func() {
			if !r.running() || r.machine.AwaitsRows() {
				return
			}
			reached, saved := r.machine.Position()
			death, involved := nodeDeath{At: time.Now(), Round: reached}, true
			if x != nil {
				death.Bytes, involved = x.jobMemory[string(r.id)]
				_, works := r.machine.Placement().Loads()[x.member.Node]
				involved = involved || works
				if !r.machine.Placement().CanFailOver(x.member.Node) {
					death.Round = saved
				}
			}
			if involved {
				r.sharing.Reached = max(r.sharing.Reached, reached)
				all = append(all, suspect{r, death})
			}
		})
	}
	return all
}

// predecessorDiedLocked takes a new node's report that its predecessor has died.
func (ms *membership) predecessorDiedLocked(x *session, predecessor string, outOfMemory bool) {
	var suspects []suspect
	if i := slices.IndexFunc(ms.roster.lost, func(l lostNode) bool { return l.Status.GetNode() == predecessor }); i >= 0 {
		suspects, ms.roster.lost[i].suspects = ms.roster.lost[i].suspects, nil
	}
	ms.driver.blameLocked(x, suspects, outOfMemory)
}

// blameLocked counts a death against its suspects. It fails one that keeps killing nodes alone, and separates several after
// the second incident. x is the dead node or its successor.
func (jd *jobDriver) blameLocked(x *session, suspects []suspect, outOfMemory bool) {
	alone := len(suspects) == 1
	suspects = slices.DeleteFunc(suspects, func(c suspect) bool { return c.job.over || !jd.jobs.has(c.job) })
	repeated := false
	for _, c := range suspects {
		c.Bind, c.OutOfMemory, c.Alone = x.member.Bind, outOfMemory, alone
		deaths := &c.job.sharing.Deaths
		*deaths = append(slices.DeleteFunc(*deaths, func(d nodeDeath) bool { return !d.OutOfMemory && d.Round != c.Round }), c.nodeDeath)
		repeated = repeated || c.At.Sub((*deaths)[0].At) > sameIncident
		jd.markDirtyLocked(c.job)
	}
	switch {
	case alone && len(suspects) == 1:
		jd.failIfCauseLocked(x, suspects[0].job)
	case repeated:
		ids := make([]param.JobID, len(suspects))
		for i, c := range suspects {
			ids[i], c.job.sharing.Alone, c.job.sharing.Suspect = c.job.id, true, true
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

// judgeLocked fails a job that has killed enough nodes alone, which clears all other suspects.
func (jd *jobDriver) failIfCauseLocked(x *session, r *jobRecord) {
	var alone, outOfMemory, here int
	for _, d := range r.sharing.Deaths {
		alone, outOfMemory = alone+linalg.OneIf(d.Alone), outOfMemory+linalg.OneIf(d.Alone && d.OutOfMemory)
		here += linalg.OneIf(d.Bind == x.member.Bind)
	}
	err := &param.Error{Kind: param.Unknown}
	switch {
	case outOfMemory >= maxDeaths:
		err.Kind, err.Shortage = param.Full, &param.Shortage{Node: x.member.Node}
		err.Err = fmt.Errorf("%d nodes ran out of memory while working on job %s alone; the last one was at %s: add nodes "+
			"or use nodes with more memory, and continue with parley job resume %[2]s", outOfMemory, r.id, x.member.Bind)
	case alone >= maxDeaths && here >= maxUnexplained:
		err.Err = fmt.Errorf("the node at %s has died %d times without progress of job %s, the last %d times with that job alone: "+
			"look for the reason in its log, and continue with parley job resume %[3]s", x.member.Bind, here, r.id, alone)
	default:
		return
	}
	for _, other := range jd.jobs.active {
		if y := &other.sharing; other != r && y.Suspect {
			y.Alone, y.Suspect, y.Deaths, y.Rivals = false, false, nil, nil
			jd.markDirtyLocked(other)
		}
	}
	jd.stepLocked(r, func() { r.machine.Fail(jd.nowLocked(), err) })
}

// bytesAtDeath returns the job's memory on the last node that has died with it.
func (x *sharingState) bytesAtDeath() int64 {
	if len(x.Deaths) == 0 {
		return 0
	}
	return x.Deaths[len(x.Deaths)-1].Bytes
}

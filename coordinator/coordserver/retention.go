package coordserver

// This file decides how long ended jobs are kept, and removes them. The cluster keeps a job's model, of modelBytes,
// after its end. That is the only copy until the job's delivery has written the results to its output. If the servers
// share no storage, they keep the checkpoints in their own data directories, under the name Uploads.Checkpoints, which
// is otherwise "". An outcome has a fault if the job has failed or was stopped. A Forget is the message that has a node
// delete a job's model, and the checkpoints that it names.

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/storage/diskspace"
	parleyv1 "parley/proto/parley/v1"
)

// retention removes ended jobs: those beyond the RetentionPolicy, when the Server calls expireJobsLocked, and those
// that a user removes. The storeWriter then deletes the job's directory, and the nodes are told to delete its model and
// its checkpoints.
type retention struct {
	*environment
	jobs   *jobTable     // from which it removes jobs
	nodes  *sessionTable // the nodes that are told to delete files
	driver *jobDriver    // sends the last orders of a removed job

	// pendingRemovals has the removed jobs whose directories still have to be deleted. The storeWriter takes them.
	pendingRemovals []*parleyv1.Forget
	// failedRemovals has those whose deletion has failed. The storeWriter takes them again from retryAt on, which is a
	// system time.
	failedRemovals []*parleyv1.Forget
	retryAt        time.Time
	// checkpointRemovals has the latest removed jobs that had checkpoints on the nodes. They are repeated to every node
	// that registers, since it may have been away at the time.
	checkpointRemovals []*parleyv1.Forget
}

// resetLocked forgets all removals, since another coordinator now leads.
func (rt *retention) resetLocked() {
	rt.pendingRemovals = nil
	rt.failedRemovals = nil
	rt.checkpointRemovals = nil
}

// takeRemovalsLocked returns the removals that the storeWriter must now persist. Unless urgent, it leaves those that
// are backing off after a failure.
func (rt *retention) takeRemovalsLocked(urgent bool) []*parleyv1.Forget {
	due := rt.pendingRemovals
	rt.pendingRemovals = nil
	if urgent || !time.Now().Before(rt.retryAt) {
		due = append(rt.failedRemovals, due...)
		rt.failedRemovals = nil
	}
	return due
}

// RetentionPolicy says how long the cluster keeps ended jobs and their models.
type RetentionPolicy struct {
	Models int64         // the total bytes of models, beyond which the oldest jobs are removed
	For    time.Duration // how long a job is kept after its end
}

// DefaultRetention applies unless the agent's flags say otherwise. It trades the coordinator's disk against the time
// that users have to fetch their results.
var DefaultRetention = RetentionPolicy{Models: 50 << 30, For: 30 * 24 * time.Hour}

// maxRetainedJobs bounds the number of ended jobs that are kept, apart from those with the only copy of a model or a
// checkpoint. Each takes some memory, a line in the list of jobs, and time at a restart.
const maxRetainedJobs = 10_000

// hasOnlyModel reports whether the job is done, and its model has not reached its output.
func (r *jobRecord) hasOnlyModel() bool {
	return r.over && r.modelBytes > 0 && r.delivery != nil && !r.delivery.Done && r.outcome.GetFault() == nil
}

// hasOnlyCheckpoint reports whether the job has ended early, and only the nodes have its work.
func (r *jobRecord) hasOnlyCheckpoint() bool {
	return r.outcome.GetFault() != nil && r.outcome.GetHasCheckpoint() && r.job.Uploads.Checkpoints != ""
}

// expireJobsLocked removes the ended jobs that are beyond the limits, in the order of submission. A job that has the
// only copy of its model or checkpoint is removed only for its age. now is the system time.
func (rt *retention) expireJobsLocked(now time.Time) {
	ended := 0
	bytes := int64(0)
	for _, r := range rt.jobs.byID {
		if r.over {
			ended++
			bytes += r.modelBytes
		}
	}
	keep := rt.config.Keep
	for _, r := range slices.Clone(rt.jobs.all) {
		// Removing a job without a model would free none of the bytes.
		withinLimits := ended <= maxRetainedJobs && (r.modelBytes == 0 || bytes <= keep.Models)
		mayStay := withinLimits || r.hasOnlyModel() || r.hasOnlyCheckpoint()
		// over says that the job has ended. A delivery is pending until its first attempt has ended, or after a success
		// until the job's claim on the output is removed. Such a job stays, however old it is.
		if !r.over || r.delivery.pending() || mayStay && now.Sub(r.ended) < keep.For {
			continue
		}
		ended--
		bytes -= r.modelBytes
		rt.removeLocked(r)
	}
}

// removeLocked deletes a job, and its model and checkpoints on the nodes.
func (rt *retention) removeLocked(r *jobRecord) {
	// Orders that wait for a write, such as those that end the job on its nodes, would otherwise never be sent.
	rt.driver.releaseOrdersLocked(r, len(r.orders))
	rt.jobs.remove(r)
	forget := &parleyv1.Forget{Job: string(r.id)}
	if r.outcome.GetFault() != nil { // a job that is done has removed them itself
		forget.Checkpoints = r.job.Uploads.Checkpoints
	}
	rt.pendingRemovals = append(rt.pendingRemovals, forget)
	// In a Raft group, storeWriter.finishRemoval does this once the removal is committed.
	if !rt.replicated() {
		rt.dropFilesLocked(forget)
	}
	rt.driver.markDirtyLocked(r)
}

// maxCheckpointRemovals is how many removals of checkpoints are remembered for the nodes that are away. It is small,
// since each costs a message to every node that registers.
const maxCheckpointRemovals = 100

// dropFilesLocked tells all nodes to delete the files of a removed job, and remembers its checkpoints for the nodes
// that are away.
func (rt *retention) dropFilesLocked(forget *parleyv1.Forget) {
	if forget.GetCheckpoints() != "" {
		excess := max(0, len(rt.checkpointRemovals)+1-maxCheckpointRemovals)
		rt.checkpointRemovals = append(rt.checkpointRemovals[excess:], forget)
	}
	rt.sendForgetLocked(forget, rt.nodes.filter(anySession)...)
}

// sendForgetLocked has nodes drop the files of a removed job. A job that is resumed shares its checkpoints with the
// earlier one, so they stay while another job may need them.
func (rt *retention) sendForgetLocked(forget *parleyv1.Forget, nodes ...*session) {
	// A job needs them while it runs, or if it has ended early and so may be resumed.
	needs := func(r *jobRecord) bool {
		return r.job.Uploads.Checkpoints == forget.GetCheckpoints() && (!r.over || r.outcome.GetFault() != nil)
	}
	if forget.GetCheckpoints() != "" && slices.ContainsFunc(rt.jobs.all, needs) {
		forget = &parleyv1.Forget{Job: forget.GetJob()}
	}
	for _, x := range nodes {
		x.out.Put(parleyv1.ToAgent(forget))
	}
}

// storedByJob sets JobDisk in the status of each node, by dividing the files that the node reports among the jobs. What
// several jobs share, such as an upload, counts for the latest one.
func (t *jobTable) storedByJob(members []*parleyv1.MemberStatus) {
	owners := map[string]string{}
	for _, r := range t.all {
		// A node reports its files under the name of an upload, or under the id of a job.
		for _, name := range append(r.job.Uploads.Names(), string(r.id)) {
			owners[name] = string(r.id)
		}
	}
	for _, m := range members {
		m.JobDisk = map[string]int64{}
		for name, bytes := range m.GetResources().GetStored() {
			if id := owners[name]; id != "" {
				m.JobDisk[id] += bytes
			}
		}
	}
}

// onlyModelsHint returns a sentence for the status of a job that waits for room on the coordinator's disk. It says how
// much is taken by models that cannot be evicted, since they have no other copy. It is "" if there are none.
func (t *jobTable) onlyModelsHint() string {
	var largest *jobRecord
	var bytes int64
	for _, r := range t.all {
		if r.hasOnlyModel() {
			bytes += r.modelBytes
			if largest == nil || r.modelBytes > largest.modelBytes {
				largest = r
			}
		}
	}
	if largest == nil {
		return ""
	}
	return fmt.Sprintf(". Models that have no other copy take %v there. The largest has %v: parley job fetch %s DIR "+
		"copies it, and parley job rm %[3]s then frees its space",
		diskspace.Size(bytes), diskspace.Size(largest.modelBytes), largest.id)
}

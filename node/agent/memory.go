package agent

import (
	"fmt"
	"slices"

	"parley/internal/param"
	"parley/internal/process/memory"
	"parley/trainer"
)

// trainerMemory asks the node's memory.Guard before a job's large allocations on a trainer. It implements
// trainer.MemoryGuard, and is safe for concurrent use.
type trainerMemory struct{ *jobScope }

const moreMemory = "give the node more memory, or "

// Limit implements trainer.MemoryGuard.
func (m *trainerMemory) Limit() int64 { return m.agent.config.Memory.Measure().Limit }

// Require implements trainer.MemoryGuard.
func (m *trainerMemory) Require(bytes int64, purpose, advice string) error {
	return m.agent.config.Memory.Require(bytes, func(u memory.Usage) error {
		what := fmt.Sprintf("it needs %s more for %s, and %v", memory.Megabytes(bytes), purpose, u)
		return m.outOfMemory(u, bytes, what, moreMemory+advice)
	})
}

// outOfMemory ends the job's work on this node, and has the coordinator told at once. more is what the job has asked for.
func (m *trainerMemory) outOfMemory(u memory.Usage, more int64, what, advice string) error {
	config := &m.agent.config
	where := "on trainer " + string(config.Node)
	if config.Embedded { // whose servers use the same memory
		where = "in this process"
	}
	err := u.Errorf(config.Node, m.id, more, "job %s is out of memory %s: %s: %s", m.id, where, what, advice)
	m.fail(err)
	return err
}

// Holdings implements memory.Holder.
func (a *Agent) Holdings() (all []memory.Holding) {
	for id, bytes := range a.config.Ranges.Bytes() {
		all = append(all, memory.Holding{Job: id, Parameters: bytes, Activity: memory.Steady})
	}
	for _, w := range a.runners() {
		h := memory.Holding{Job: w.id, Activity: memory.Growing, Processes: w.data.user.bytes()}
		if host := w.trainer(); w.steady.Load() || host != nil && host.Plan().Job.IsStream() { // its steps are all alike
			h.Activity = memory.Steady
		}
		all = append(all, h)
	}
	return all
}

// StopForMemory implements memory.Holder.
func (a *Agent) StopForMemory(id param.JobID, u memory.Usage) {
	a.mu.Lock()
	w := a.mu.jobs[id]
	a.mu.Unlock()
	share := u.Jobs[id]
	if w == nil || share.Parameters > share.Other+share.Processes || !slices.Contains(a.config.Roles, "trainer") {
		if a.config.Ranges.Bytes()[id] > 0 {
			err := a.config.Ranges.OutOfMemory(u, id, 0)
			a.failRanges(id, err)
			a.config.Ranges.StopGrowth(id, err)
			return
		}
	}
	if w == nil {
		return
	}
	advice := moreMemory
	if share.Parameters > u.Limit/10 {
		advice += "divide the parameters among more machines, or "
	}
	what := fmt.Sprintf("it takes about %s, and %v", memory.Megabytes(share.Bytes()), u)
	if share.Processes > share.Parameters+share.Other {
		what = fmt.Sprintf("its model processes take %s, and %v", memory.Megabytes(share.Processes), u)
	}
	err := w.memory.outOfMemory(u, 0, what, advice+"lower run.batch, or make the model smaller "+memory.SizeKeys)
	a.config.Ranges.StopGrowth(id, err)
}

// noteRounds marks the job as steady once its workers repeat their rounds. The first rounds allocate the buffers and cache
// the rows.
func (w *jobRunner) noteRounds(workers []trainer.WorkerStatus) {
	const firstRounds = 2
	if len(workers) > 0 {
		w.steady.Store(!slices.ContainsFunc(workers, func(x trainer.WorkerStatus) bool { return x.Spent.Rounds <= firstRounds }))
	}
}

package agent

import (
	"fmt"
	"math"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/memory"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// footprint estimates the memory that a job needs in a trainer's process, in all roles that the process has. Checks of
// single allocations cannot replace it: the system counts memory only once it is written, so a server and a trainer
// would both find room for their parts, and fill it together. It implements trainer.Footprint.
type footprint struct {
	memory *trainerMemory
	plan   *plan.Plan
	usable int64 // the bytes that the process has for the job
	ranges int64 // the bytes of the process's ranges, once they have all columns of the data
	own    int64 // their number
	saving int64 // the bytes of the buffers through which the process saves the model
	hosts  int64 // how many trainers of the process have workers
}

// otherBytes is a generous allowance for the program, and for the dictionaries and buffered rows of a typical job.
const otherBytes = 200e6

// savingBytes is the memory for saving a transposed model of any size: the pieces that are read ahead, and a tile.
const savingBytes = 48 << 20

// connectionBytes bounds the pooled buffers that large batches leave with the connections of a node.
const connectionBytes = 32 << 20

// programBytes is the least memory of a process, beside that of its jobs.
const programBytes = 30e6

// CheckSaver returns an error if this node is too small to save the model of a plan, even with nothing else on it, or
// if the job's own scratch files are in the way. For a disk that is merely full the job warns, and waits when it saves.
func (a *Agent) CheckSaver(p *plan.Plan) error {
	if err := a.reserveRoom(p); err != nil {
		return err
	}
	bytes := p.SavedBytes()
	if p.Job.Model.About().VariableSize || bytes <= memory.Negligible {
		return nil
	}
	limit := a.config.Memory.Measure().Limit
	if need := programBytes + min(bytes, savingBytes); 0 < limit && limit < need && !a.config.Embedded {
		return param.Errorf(param.Full, "the coordinator %s needs about %d MB of memory to save the model, but has %d MB: "+
			"give it %d MB", a.config.Node, need/1e6, limit/1e6, 2*need/1e6)
	}
	return nil
}

// newFootprint returns the footprint of the job that an order prepares.
func newFootprint(guard *trainerMemory, p *plan.Plan, m *parleyv1.Prepare) (*footprint, error) {
	node := &guard.agent.config
	f := &footprint{memory: guard, plan: p, usable: memory.Reading{Limit: guard.Limit()}.Free(), hosts: 1}
	if node.Embedded {
		f.hosts = int64(max(1, min(len(m.GetTrainers()), p.Job.Run.Workers)))
	}
	used, _ := p.UsedKeys()
	dense := !p.MaySaveSparse() || !p.Wide() && 2*used > int64(p.Keys)
	if (node.Embedded || node.ModelFiles != nil) && dense && isTransposed(p.Layout) {
		f.saving = min(4*int64(p.Keys), savingBytes)
	}
	own := &parleyv1.Create{Spec: m.GetSpec(), PerTally: p.PerEpoch, Penalized: p.Penalized(),
		Wide: p.Wide(), Keys: p.Keys, Layers: rpc.Numbers[uint64](p.Layers)}
	for i, r := range p.Ranges {
		if node.Embedded || m.GetRanges()[i] == node.Bind {
			own.Ranges = append(own.Ranges, &parleyv1.Range{Range: param.RangeID(i), Lo: r.Lo, Hi: r.Hi,
				Dense: r.Dense, Width: uint32(r.Width)})
		}
	}
	specs, err := specsOf(own)
	f.ranges, f.own = grownBytes(specs, float64(used)/float64(p.Keys)), int64(len(specs))
	if err == nil && node.Embedded && f.ranges > f.usable {
		// Such a job is refused before it begins, like one whose ranges a server refuses. The size of a round is not
		// known yet, so the remedies assume that it takes as much as the ranges, and a quarter of the parameters.
		err = f.Admit(f.ranges, used/4, 4*used, "")
	}
	return f, err
}

// Room implements trainer.Footprint.
func (f *footprint) Room() int64 { return (f.usable - f.ranges) / f.hosts }

// Spares implements trainer.Footprint. It leaves half of the room to rows and dictionaries, and also measures what is
// free, since other jobs may share the node.
func (f *footprint) Spares(bytes int64) bool {
	all := bytes*f.hosts + f.saving
	all += all / 4 // for the garbage that reading leaves
	return bytes <= f.Room()/2 && f.memory.agent.config.Memory.UsageFor(all).Free() >= all
}

// Admit implements trainer.Footprint.
func (f *footprint) Admit(round, keys, evaluation int64, advice string) error {
	kept := f.roundOnServers(keys) // its buffers outlast the training
	if f.plan.Job.Model.About().PartsOnWorkers && !f.memory.agent.config.Embedded {
		kept = min(round, 3*f.ranges) // a server receives about as much as a trainer pushes, and adds it up in new memory
	}
	round = round*f.hosts + kept
	if f.roundOnServers(keys) > 0 && !f.memory.agent.config.Embedded {
		round += min(round/2, connectionBytes)
	}
	// Up to half of an evaluation is for parameters in transit, which the hosts do not all have at once.
	ending := evaluation*(f.hosts+1)/2 + f.saving + kept
	need := f.ranges + max(round, ending)
	if need <= max(f.usable, memory.Negligible) {
		return f.promise(f.ranges + round)
	}
	// Fewer columns shrink everything in proportion, except a round that has only some of them. So either the rest must
	// fit beside today's round, or a round with all remaining columns must fit.
	used, _ := f.plan.UsedKeys()
	wholeRound := float64(round) * max(1, float64(used)/float64(max(1, keys)))
	share := max(float64(f.usable-round)/float64(max(1, f.ranges+ending)),
		float64(f.usable)/(float64(f.ranges)+max(wholeRound, float64(ending))))
	size := fmt.Sprintf("%d columns of %d parameters", f.plan.Train.Columns, f.plan.Width)
	if f.plan.Job.Model.About().RunsCode {
		size = fmt.Sprintf("%d parameters", f.plan.Keys)
	}
	what := fmt.Sprintf("%s need about %d MB in all (%d for the parameters and the "+
		"optimizer's state, and either %d for a round or %d to evaluate and save), but only %d MB are usable",
		size, need/1e6, f.ranges/1e6, round/1e6, ending/1e6, f.usable/1e6)
	enough := (need + need/3 + otherBytes) / 1e6 // with the headroom, and a margin for the errors of the estimate
	remedies := fmt.Sprintf("give the node %d MB, or %s", enough, f.smallerModel(share))
	if f.ranges+ending-kept <= f.usable {
		remedies += ", or " + advice
	}
	// On more machines, ranges should get half of what is left, since a checkpoint may copy them.
	if room := f.usable - programBytes - (max(round, ending)-kept)/f.hosts; room > 0 && f.own > 0 {
		remedies += ", or " + moreMachines((f.ranges+kept)/f.own, int64(len(f.plan.Ranges)), room/2)
	} else if advice == "" { // the size of a round is only a guess: see newFootprint
		remedies += ", or divide the parameters among more machines, each with room for a round"
	} else if f.ranges+ending-kept > f.usable {
		remedies += ", or add machines and also " + advice
	}
	return f.memory.outOfMemory(memory.Usage{}, need, what, remedies) // other jobs make no difference
}

// promise sets aside the memory that the job needs while it trains.
func (f *footprint) promise(bytes int64) error {
	u, ok := f.memory.agent.config.Memory.Promise(f.memory.id, bytes)
	if ok {
		return nil
	}
	what := fmt.Sprintf("it needs about %s of %s, and other jobs need the rest", memory.Megabytes(bytes), memory.Megabytes(u.Limit))
	return f.memory.outOfMemory(u, 0, what, moreMemory+"run fewer jobs at a time")
}

// moreMachines says how many machines hold a number of ranges of one size, if each has so many bytes of room for them.
func moreMachines(rangeBytes, ranges, room int64) string {
	const remedy = "divide the parameters among more machines (%d like this one%s)"
	if each := room / max(1, rangeBytes); each > 0 {
		return fmt.Sprintf(remedy, (ranges+each-1)/each, "")
	}
	machines := 1 + rangeBytes*ranges/max(1, room)
	return fmt.Sprintf(remedy, machines, fmt.Sprintf(", with run.ranges=%d", machines))
}

// roundOnServers returns the memory that the process's ranges need for a synchronous round of sparse batches with so
// many keys each: the previous values of those keys, and the contributions that wait or their partial sums. The ranges
// of other jobs include this in their size.
func (f *footprint) roundOnServers(keys int64) int64 {
	const keyBytes = 2 * 4 // no update rule pulls or pushes more than two floats
	j := f.plan.Job
	used, _ := f.plan.UsedKeys()
	if used == 0 || j.SparseCounts() || j.Method().FullBatch() || j.Run.Consistency != "bsp" || f.plan.Whole {
		return 0
	}
	touched := min(used, int64(math.Sqrt(float64(j.Run.Workers))*float64(keys))) // batches share the frequent columns
	// There are two partial sums, as much again that is not added yet, and the garbage from their growth.
	waiting := 5 * touched
	if j.Run.Workers <= ps.FewWorkers {
		waiting = (int64(j.Run.Workers) - f.hosts) * keys // each host has counted one
	}
	if !f.memory.agent.config.Embedded { // responses and pushes are also in the buffers of the network
		waiting += int64(min(j.Run.Workers, ps.FewWorkers)) * keys
	}
	return int64(float64(touched+waiting) * min(keyBytes, float64(f.ranges)/float64(used)))
}

// smallerModel says which keys shrink the model to a share of its size.
func (f *footprint) smallerModel(share float64) string {
	const margin = 0.8 // for the rows and dictionaries, which do not shrink
	p, key := f.plan, "data.min_count"
	columns := p.Train.Columns
	if used, _ := p.UsedKeys(); used > 0 {
		columns = used / int64(p.Width)
	}
	switch {
	case p.Job.Model.About().RunsCode:
		return fmt.Sprintf("shrink the model to %.0f%% of its parameters (narrower tables, or a higher data.min_count)", 100*margin*share)
	case p.Job.Model.About().IDsOnly:
		return fmt.Sprintf("lower model.rank to %.0f", max(1, margin*share*float64(p.Width)))
	case p.Layers.Count() > 1 && float64(p.Layers.Tail()) > share*float64(p.Keys): // the later layers alone are too large
		return "use smaller hidden layers (model.hidden or model.layers)"
	case p.Hashed() || p.Train.Sparse && p.Job.Data.Text == nil:
		key = "data.hash.bits"
	case p.Train.Sparse:
		key = "data.text.min_df"
	case p.Job.Data.Text != nil:
		key = "data.text.max_terms"
	}
	return fmt.Sprintf("keep at most %.0f columns (%s)", margin*share*float64(columns), key)
}

package plan

import (
	"cmp"
	"slices"

	"parley/internal/usermodel"
)

// This file has what differs in the plan of a user's own model (kind.Kind.RunsCode): the results of its first steps, and
// how its rows are divided into batches. sections.go divides its keys.

// Program is what a trainer has learned from the model process before it read any data.
type Program struct {
	Module     *usermodel.Module // without Encoding and Outputs
	CodeSHA256 string
}

// Probe is what the trainer of the unit SetSample has found by running the probe batch.
type Probe struct {
	Outputs []usermodel.Output
	// Retrieval is nil without model.retrieval.
	Retrieval *usermodel.Retrieval `json:",omitempty"`
	// Digest is a hash of the batch's loss and gradients, which every other model process must reproduce. It is empty if
	// not even the first one does. Runtime names the library and the instruction set that have computed it.
	Digest, Runtime string
	// Start has the initial values of the dense tensors. Only the coordinator's manifest has them, and each server gets
	// its part in a Seed.
	Start SparseWeights `json:",omitempty"`
}

// Module returns the description of a user's model, as far as the manifest has it. m must have a Program.
func (m *Manifest) Module() *usermodel.Module {
	module := *m.Program.Module
	module.Encoding = m.Encoding
	if m.Probe != nil {
		module.Outputs = m.Probe.Outputs
		module.Retrieval = m.Probe.Retrieval
	}
	return &module
}

// BatchBounds returns which of a worker's rows in an epoch belong to a step. Usually these are the next run.batch rows,
// or as many as are left.
//
// With Run.Consecutive every round must have rows of all workers, since they differ if the data is sorted. A user's model
// gets batches of nearly equal size, because BatchNorm refuses a single row, and a last batch of a few would distort its
// statistics and in-batch negatives.
func (p *Plan) BatchBounds(step, rows int64) (from, to int64) {
	size, steps := int64(p.Job.Run.Batch), int64(p.PerEpoch)
	switch {
	case p.Job.Model.About().RunsCode:
		steps = max(1, min((rows+size-1)/size, rows/2))
	case !p.Job.Run.Consecutive:
		return step * size, (step + 1) * size
	}
	return min(rows, step*rows/steps), min(rows, (step+1)*rows/steps)
}

// An evaluation unit of a user's model has at least so many batches and rows. Its last batch is usually short, which
// changes a loss that depends on the size of the batch, so such batches must be rare.
const leastUnitBatches, leastUnitRows = 16, 1 << 14

// batchUnits returns the number of units in which a user's model is evaluated on a set. It is a multiple of the workers
// if possible, since a unit then has only shards that one worker has trained on.
func (p *Plan) batchUnits(set Set, m *Manifest) int {
	rows := p.HeldOut
	switch {
	case set == SetTest:
		rows = m.Rows
	case set == SetTrain && p.TrainRows >= largeRows:
		rows = sampleRows
	case set == SetTrain:
		rows = p.TrainRows
	}
	units := min(len(m.Shards), int(rows)/max(leastUnitRows, leastUnitBatches*p.Job.Run.Batch))
	if workers := p.Job.Run.Workers; units >= workers {
		return units / workers * workers
	}
	return max(1, units)
}

// batchUnitShards returns the shards of such a unit, by position. They are random ones, so that batches are random even
// if the data is sorted.
func (p *Plan) batchUnitShards(u Unit, m *Manifest) (shards []Shard) {
	units := p.batchUnits(u.Set, m)
	if u.Set == SetTest {
		order := SampleOrder(m)
		for i := u.Number; i < len(order); i += units {
			shards = append(shards, order[i])
		}
	} else {
		order := p.firstPermutation()
		for i := u.Number; i < len(order); i += units {
			shards = append(shards, m.Shards[order[i]])
		}
	}
	slices.SortFunc(shards, func(a, b Shard) int { return cmp.Compare(a.ID, b.ID) })
	return shards
}

// ShuffleForEvaluation permutes the shards or the rows of an evaluation unit. Each position gives another permutation.
func ShuffleForEvaluation[T any](x []T, u Unit, position int) {
	shuffle(newGenerator(forEvaluation, uint64(u.Number), uint64(position)), x)
}

// EvaluationSeed returns the random seed of a batch of an evaluation unit, for a model that adds noise even then.
func EvaluationSeed(u Unit, batch int) uint64 {
	return uint64(newGenerator(forEvaluation, forBatches, uint64(u.Number), uint64(batch)))
}

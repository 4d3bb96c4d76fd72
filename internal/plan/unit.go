package plan

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"parley/internal/diagnostics/related"
	"parley/internal/job"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/conformal"
	"parley/internal/param"
	"parley/internal/plan/scaling"
)

// Set names the rows that an evaluation is about.
type Set string

// The sets of rows that are evaluated.
const (
	SetTrain   Set = "train"
	SetHoldout Set = "holdout"
	SetTest    Set = "test"
	// SetValidation are the training rows that a trial is scored on, or that choose the number of trees.
	// No report has them.
	SetValidation Set = "validation"
	// SetWeighted are the rows of StopSet, weighted by their classes. No report has them.
	SetWeighted Set = "weighted"
)

// StopSet returns the rows that run.stop validates on.
func StopSet(j *job.Job) Set {
	if j.Data.Test != nil {
		return SetTest
	}
	return SetHoldout
}

// RowsOf returns the set that has the same rows as another one, without class weights.
func (p *Plan) RowsOf(set Set) Set {
	if set == SetWeighted {
		return StopSet(p.Job)
	}
	return set
}

// SetSplit are the units of the training data while the boundaries of data.split are searched.
const SetSplit Set = "split"

// SetCategories are the units that merge the counts of categories, one for each of fitting.CategoryPartitions.
const SetCategories Set = "categories"

// SetSample is the one unit that computes the statistics of the training data, and SetBaseline the one that
// completes Manifest.Baseline. Each reads a sample, on a trainer of its own if there are two. A kind that
// tunes its settings has a unit of SetSample for each trainer of a TuningRound.
const (
	SetSample   Set = "sample"
	SetBaseline Set = "baseline"
)

// IsSample reports whether the set is SetSample or SetBaseline.
func (s Set) IsSample() bool { return s == SetSample || s == SetBaseline }

// UnitShards is the number of shards in a unit. It is a constant, since it determines the order of sums.
const UnitShards = 64

// Unit is a fixed group of shards to fit or to evaluate. Its term fences earlier assignments.
type Unit struct {
	Set    Set
	Number int // shards Number*UnitShards and following, but see FitShards and Plan.Measured
	Term   param.Term
}

// Units returns the number of units into which a number of data shards is grouped.
func Units(shards int) int { return (shards + UnitShards - 1) / UnitShards }

// Shards returns the unit's part of a manifest's data shards.
func (u Unit) Shards(m *Manifest) []Shard {
	first := min(u.Number*UnitShards, len(m.Shards))
	return m.Shards[first:min(first+UnitShards, len(m.Shards))]
}

// FitUnits returns the number of units in which the features are fitted. Data of up to two million rows mostly has 17
// to 32 Units, and 17 take 16 cores as long as 32 do. So a few more than 16 become 16, which the usual numbers of cores
// and nodes share evenly. Sparse rows are parsed in aligned blocks, and data.split keeps counts for each unit, so both
// keep the usual units.
func (m *Manifest) FitUnits() int {
	const even, most = 16, 27
	n := Units(len(m.Shards))
	if m.Sparse || m.Folds != nil || n > most {
		return n
	}
	return min(n, even)
}

// FitShards returns the shards of one of the FitUnits.
func (u Unit) FitShards(m *Manifest) []Shard {
	n, shards := m.FitUnits(), len(m.Shards)
	if n == Units(shards) {
		return u.Shards(m)
	}
	return m.Shards[min(u.Number, n)*shards/n : min(u.Number+1, n)*shards/n]
}

// From largeRows on, mini-batch methods evaluate a sample of the training rows. That gives the loss to three digits,
// and all rows would take about as long as one more epoch.
const (
	sampleRows = 1 << 18
	largeRows  = 1 << 20
	// A large model with costlyWidth parameters or more for each column, such as its classes, has a smaller sample.
	costlyWidth, costlyRows = 256, 1 << 15
)

// evaluatesByWorker reports whether each unit of a set's evaluation has shards of one worker, whose trainer has
// parsed them already. Otherwise units have consecutive shards.
func (p *Plan) evaluatesByWorker(set Set) bool {
	return p.RowsOf(set) != SetTest && !p.Train.redeals() || hasWorkerUnits(&p.Job.Model) || p.Job.Model.About().RunsCode
}

// hasWorkerUnits reports whether a set has one unit for each worker, since workers own users or groups and not shards.
func hasWorkerUnits(m *job.Model) bool {
	return m.About().PartsOnWorkers || m.RowLoss().Ranks
}

// EvaluationUnits returns the number of units in which a set is evaluated. m is the manifest of its data.
func (p *Plan) EvaluationUnits(set Set, m *Manifest) int {
	if !p.evaluatesByWorker(set) {
		return Units(len(m.Shards))
	}
	if p.Job.Model.About().RunsCode {
		return p.batchUnits(set, m)
	}
	workers := p.Job.Run.Workers
	if hasWorkerUnits(&p.Job.Model) {
		return workers
	}
	if p.Job.Method().FullBatch() {
		return min(workers, len(m.Shards)) * p.unitsOfPass()
	}
	return len(m.Shards)/(workers*UnitShards)*workers + min(workers, len(m.Shards)%(workers*UnitShards))
}

// unitsOfPass returns into how many evaluation units a worker's Pass is divided.
func (p *Plan) unitsOfPass() int { return Units(max(1, len(p.Train.Shards)/p.Job.Run.Workers)) }

// WorkerOf returns the worker that trains on the shards of an evaluation unit, if there is only one.
func (p *Plan) WorkerOf(u Unit) (w param.Worker, ok bool) {
	return param.Worker(u.Number % p.Job.Run.Workers), p.evaluatesByWorker(u.Set)
}

// evaluationShards returns all data shards of an evaluation unit, by position.
func (p *Plan) evaluationShards(u Unit, m *Manifest) (shards []Shard) {
	if p.Job.Model.About().RunsCode {
		return p.batchUnitShards(u, m)
	}
	w, ok := p.WorkerOf(u)
	if !ok {
		return u.Shards(m)
	}
	workers := p.Job.Run.Workers
	if p.Job.Method().FullBatch() {
		return p.unitOfPass(p.PassOf(w, m.Shards), u.Number/workers)
	}
	for i := int(w) + u.Number/workers*workers*UnitShards; i < len(m.Shards) && len(shards) < UnitShards; i += workers {
		shards = append(shards, m.Shards[p.firstPermutation()[i]])
	}
	slices.SortFunc(shards, func(a, b Shard) int { return cmp.Compare(a.ID, b.ID) })
	return shards
}

// Measured returns the shards of a unit that are evaluated: all, or a stratified sample. The sample is random, since
// neighboring shards are often alike, and dated rows are periodic. With kind.Kind.ShortRuns it has only a run of
// rows from each of more shards.
func (p *Plan) Measured(u Unit, m *Manifest) []Shard {
	shards, share := p.evaluationShards(u, m), 1
	few := p.Job.Model.About().MeasuredRows
	if p.Width >= costlyWidth && p.Keys > MaxSmallKeys && !p.Job.Method().FullBatch() {
		few = cmp.Or(few, costlyRows)
	}
	if u.Set == SetTrain && (few > 0 || p.TrainRows >= largeRows && !p.Job.Method().FullBatch()) {
		for p.TrainRows/int64(2*share) >= cmp.Or(few, sampleRows) && share < UnitShards {
			share *= 2
		}
	}
	if share == 1 {
		return shards
	}
	parts := int64(1)
	if p.Job.Model.About().ShortRuns {
		parts = int64(min(share, 16))
		share /= int(parts)
	}
	some := make([]Shard, (len(shards)+share-1)/share)
	draw := newGenerator(forSamples, uint64(u.Number))
	for i := range some {
		stratum := shards[i*len(shards)/len(some) : (i+1)*len(shards)/len(some)]
		some[i] = stratum[draw.below(len(stratum))]
		if s := &some[i]; parts > 1 && s.Rows >= parts {
			s.Rows /= parts
			s.FirstRow += s.Rows * int64(draw.below(int(parts)))
		}
	}
	return some
}

// SampleStatistics is the result of the unit SetSample.
type SampleStatistics struct {
	Statistics *scaling.Statistics
	Warnings   []param.Warning
	Rows       *related.Sketch `json:",omitempty"`
	Learned    *LearnedRows    `json:",omitempty"`
	Expansion  *Expansion      `json:",omitempty"`
	Additive   *AdditiveSearch `json:",omitempty"`
	Prepared   []byte          `json:",omitempty"`
	Probe      *Probe          `json:",omitempty"`
	// Unfinished says that tuning needs another TuningRound. Trial is then the result of the unit's trial, if it had one.
	Unfinished bool            `json:",omitempty"`
	Trial      json.RawMessage `json:",omitempty"`
	// CutTrial is the trial, from 1, before which tuning was ended early, or 0.
	CutTrial int `json:",omitempty"`
}

// TuningRound is the input of the units of SetSample, for a kind with kind.Kind.Tunes. Each unit runs another trial. A
// single unit runs all that remain, unless the round is Timed.
type TuningRound struct {
	Units  int
	Trials []json.RawMessage // the results of the earlier rounds, in any order

	Timed bool `json:",omitempty"` // the job has a time limit, which the coordinator checks between rounds
	Last  bool `json:",omitempty"` // the time is up, so tuning ends with the trials that have run
	Cut   int  `json:",omitempty"` // as in job.Cut.Trial
}

// TuningFunc runs one unit of a TuningRound. It is safe for concurrent use.
type TuningFunc func(ctx context.Context, round TuningRound, unit int) (SampleStatistics, error)

// SampleOrder returns the data shards in the order in which they join a sample: at random, so that
// sorted data is represented, and the same for every seed.
func SampleOrder(m *Manifest) []Shard {
	shards := slices.Clone(m.Shards)
	shuffle(newGenerator(forSamples), shards)
	return shards
}

// AdditiveSearch is what the search of an additive model has found in the sample.
type AdditiveSearch struct {
	Basis *basis.Basis
	// Start has the parameters that fit the sample, from which training starts. Only the coordinator's manifest has
	// them, and each server gets its part in a Seed.
	Start SparseWeights `json:",omitempty"`
	// FromEarlier says that Start has the parameters of the model at model.start_from instead.
	FromEarlier bool `json:",omitempty"`
	// Summary says what was chosen, and why.
	Summary string
	// Backtest has the errors of a regression's forecast, if it has one.
	Backtest *conformal.Backtest `json:",omitempty"`
}

// CodedRows is the number of rows from which full-batch methods keep a table as coded blocks. The blocks of a smaller
// table would be too short for their values to recur. It is a constant, since it determines the order of sums.
const CodedRows = 1 << 18

// Blocks divides the shards of a worker's pass into runs of at most maxRows rows, which must be enough for one shard.
// Each run lies within one evaluation unit.
func (p *Plan) Blocks(w param.Worker, maxRows int64) (blocks [][]Shard) {
	most := int(maxRows / p.Train.Shards[0].Rows)
	for part := range p.unitsOfPass() {
		shards := p.unitOfPass(p.PassOf(w, p.Train.Shards), part)
		n := (len(shards) + most - 1) / most
		for i := range n {
			blocks = append(blocks, shards[len(shards)*i/n:len(shards)*(i+1)/n])
		}
	}
	return blocks
}

// unitOfPass returns the shards of one of the evaluation units of a worker that has the shards own.
func (p *Plan) unitOfPass(own []Shard, part int) []Shard {
	parts := p.unitsOfPass()
	return own[len(own)*min(part, parts)/parts : len(own)*min(part+1, parts)/parts]
}

// A task (job.Task) alternates between two sets of work units. The single unit of SetNextPass plans the next Pass, and
// the units of SetPass carry it out.
const (
	SetNextPass Set = "next-pass"
	SetPass     Set = "pass"
)

// Pass is the next step of a task: units that trainers run in any order, and perhaps more than once.
type Pass struct {
	Units int    // may be 0
	Doing string // what they do, for the job's status: "scores the rows"
	// State is given to each unit, and with their results to the planning of the next pass. With Done it is the task's result.
	State []byte
	Done  bool
}

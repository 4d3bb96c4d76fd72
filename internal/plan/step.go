package plan

import "parley/internal/param"

// Endless is Plan.Rounds and Plan.PerEpoch of a stream job. No job gets that far, so learning rates do not decay
// and ranges keep no totals by epoch.
const Endless param.Round = 1 << 40

// Step is the part of a stream's segment that is scored and then learned from, before the next part is looked at.
// The steps of a segment depend only on the job, on the segment's row count and on the rows learned before.
type Step struct {
	Segment int64 // its number
	Rows    int64 // of the segment, including bad ones
	// First and Shards select from the shuffled shards of the segment.
	First, Shards int
	Round         param.Round // the first one
	Batch         int
	Last          bool // of its segment
}

// A stream's segments, steps and batches grow with the number of rows learned so far, so that the model is updated and
// evaluated often at first, and with less overhead later.
const (
	// A segment or a step has at most 1/growth of the rows before it.
	growth = 4
	// A batch of local steps has at most 1/batchGrowth of the rows that its worker has learned.
	batchGrowth, minStreamBatch = 16, 16
	minSegmentRows, minStepRows = 8192, 256
	// These bound the rows, nonzeros and rounds of one worker in a step, since a step's rows are held in memory and no
	// model is published during it.
	maxStepRows, maxStepValues, maxStepRounds = 1 << 16, 1 << 22, 64
	// rowBytes converts a number of rows to a size, for sources that cannot count rows.
	rowBytes, maxSegmentBytes = 256, 64 << 20
)

// SegmentLimit returns the most rows and stored bytes of the segment that follows so many rows.
func (p *Plan) SegmentLimit(before int64) (rows, bytes int64) {
	rows = min(max(before/growth, minSegmentRows), maxStepRows*int64(p.Job.Run.Workers))
	return rows, min(rows*rowBytes, maxSegmentBytes)
}

// RowValues returns the mean number of nonzeros in a row, or a guess if no rows were sampled.
func (p *Plan) RowValues() int64 {
	if s := p.Train.Statistics; s != nil {
		return 1 + int64(s.Nonzeros)
	}
	return 256
}

// NextStep returns the step that begins in a round, after the first shards of a segment with so many rows.
// learned counts the rows of all earlier steps.
func (p *Plan) NextStep(segment, rows int64, first int, learned int64, round param.Round) Step {
	workers, batch := int64(p.Job.Run.Workers), int64(p.Job.Run.Batch)
	most := workers * min(maxStepRows, maxStepValues/p.RowValues(), maxStepRounds*batch)
	if g := p.Job.Method().StreamBatch; g.Divisor > 0 {
		batch = min(batch, max(g.Min, learned/workers/g.Divisor))
	} else if p.Job.TakesLocalSteps() {
		batch = min(batch, max(minStreamBatch, learned/workers/batchGrowth))
	}
	size := segmentShardRows(rows, p.Job.Run.Workers)
	left := (rows+size-1)/size - int64(first)
	each := (min(max(learned/growth, minStepRows), most) + size*workers - 1) / (size * workers)
	shards := max(1, each) * workers
	if left < shards+shards/2 {
		shards = left
	}
	return Step{Segment: segment, Rows: rows, First: first, Shards: int(shards), Round: round, Batch: int(batch), Last: shards == left}
}

// segmentShardRows returns the size of the shards of a segment with so many rows.
func segmentShardRows(rows int64, workers int) int64 {
	size := int64(16)
	for size < 1024 && size*32*int64(workers) <= rows {
		size *= 2
	}
	return size
}

// ForStep returns the plan of a step, which is one epoch from the round s.Round on, and where each of its shards
// is in the segment. A step without rows has one empty round, so that no two steps end at the same version.
func (p *Plan) ForStep(s Step) (*Plan, []Shard) {
	size := segmentShardRows(s.Rows, p.Job.Run.Workers)
	all := make([]Shard, (s.Rows+size-1)/size)
	for i := range all {
		all[i] = Shard{FirstRow: int64(i) * size, Rows: min(size, s.Rows-int64(i)*size)}
	}
	shuffle(newGenerator(p.Job.Run.Seed, forShards, uint64(s.Segment), uint64(s.Rows)), all)
	places := all[s.First : s.First+s.Shards]

	step, j, train := *p, *p.Job, *p.Train
	train.Rows, train.Shards, train.Bad, step.kept = 0, nil, nil, nil
	for i, place := range places {
		train.Shards = append(train.Shards, Shard{ID: param.ShardID(i), FirstRow: train.Rows, Rows: place.Rows})
		train.Rows, step.kept = train.Rows+place.Rows, append(step.kept, place.Rows)
	}
	j.Run.Batch = s.Batch
	step.Job, step.Train, step.TrainRows, step.first = &j, &train, train.Rows, s.Round
	step.firstPermutation = func() []param.ShardID { return step.permutation(0) }
	step.PerEpoch = step.perEpoch()
	step.Rounds = s.Round + step.PerEpoch
	rounds := int64(step.PerEpoch)
	j.Run.Batch = int(max(1, (step.mostRows()+rounds-1)/rounds)) // a small last batch would make a noisy step
	return &step, places
}

// ShardsOf returns the shards that a worker learns from in the plan of a step.
func (p *Plan) ShardsOf(w param.Worker) []param.ShardID { return p.shardsOf(0, w) }

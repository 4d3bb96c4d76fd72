package plan

import (
	"cmp"
	"encoding/json"
	"slices"

	"parley/internal/param"
	"parley/internal/scaling"
)

// Set names the rows that an evaluation is about.
type Set string

// The sets of rows: those trained on, those held out of the training data, and
// the test data.
const (
	SetTrain   Set = "train"
	SetHoldout Set = "holdout"
	SetTest    Set = "test"
	// SetValidation are the training rows that a trial is scored on. No report has them.
	SetValidation Set = "validation"
)

// SetSplit are the units of the training data while the boundaries of data.split are searched.
const SetSplit Set = "split"

// SetSample is the one unit that computes the statistics of the training data.
const SetSample Set = "sample"

// UnitShards is the number of data shards that are evaluated as one unit. It is
// a constant, since sums are grouped by it.
const UnitShards = 64

// Unit is the evaluation of a fixed group of data shards, handed out under a
// term.
type Unit struct {
	Set    Set
	Number int // shards Number*UnitShards and following
	Term   param.Term
}

// Units returns how many units so many data shards make.
func Units(shards int) int { return (shards + UnitShards - 1) / UnitShards }

// Shards returns the unit's part of a manifest's data shards.
func (u Unit) Shards(m *Manifest) []Shard {
	first := min(u.Number*UnitShards, len(m.Shards))
	return m.Shards[first:min(first+UnitShards, len(m.Shards))]
}

// A sample of the training rows is measured instead of all of a dataset that is as large
// as the second of these, by methods that do not see all rows at once: some hundred
// thousand rows tell the loss to three digits, and measuring all would take about as long
// as one more epoch.
const (
	sampleRows = 1 << 18
	largeRows  = 1 << 20
)

// Measured returns the data shards of a unit that are evaluated: all, or one of every few
// where a sample is enough. Which one is drawn: neighbours are often alike, and rows in the
// order of time come round by the day.
func (p *Plan) Measured(u Unit, m *Manifest) []Shard {
	shards, share := u.Shards(m), 1
	few := p.Job.Model.About().MeasuredRows
	if u.Set == SetTrain && (few > 0 || p.TrainRows >= largeRows && !p.Job.Method().FullBatch()) {
		for p.TrainRows/int64(2*share) >= cmp.Or(few, sampleRows) && share < UnitShards {
			share *= 2
		}
	}
	if share == 1 {
		return shards
	}
	var some []Shard
	draw := newGenerator(forSamples, uint64(u.Number))
	for few := range slices.Chunk(shards, share) {
		some = append(some, few[draw.below(len(few))])
	}
	return some
}

// SampleStatistics is the result of the unit SetSample.
type SampleStatistics struct {
	Statistics *scaling.Statistics
	Warnings   []param.Warning
	Additive   *AdditiveSearch `json:",omitempty"`
	Baseline   json.RawMessage `json:",omitempty"` // replaces Manifest.Baseline
}

// SampleOrder returns the data shards in the order in which they join a sample: at random, so that
// sorted data is represented, and the same for every seed.
func SampleOrder(m *Manifest) []Shard {
	shards, g := slices.Clone(m.Shards), newGenerator(forSamples)
	g.shuffle(len(shards), func(i, j int) { shards[i], shards[j] = shards[j], shards[i] })
	return shards
}

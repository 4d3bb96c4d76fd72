package plan

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// A worker learns from rows in random order within a window of shards, and holds that window in memory.
const (
	// windowRows is the usual size of a shuffle window. With its 32 or more shards, each batch has about the overall
	// label frequencies even if the data is sorted by label. That includes the last batch, which affects the model
	// most.
	windowRows = 32 << 10
	// minWindowRows is the size of the smallest windows: 8 shards or more. Windows are stratified, which
	// mixes sorted rows about as well as four times as many random shards do.
	minWindowRows = 8 << 10
	// allWindowRows is the total size of all workers' windows when there are many workers. Each window can then be
	// smaller, since a round combines rows from all of them.
	allWindowRows = 16 * windowRows
	// manyWorkers is the number of workers at which windows of minWindowRows give a round as many shards as the usual
	// four workers have with windowRows. With fewer shards, data that is sorted by time is learned less reliably.
	manyWorkers = 16
	// fewRows is the dataset size up to which WindowIsBatch is false, since all windows together take little memory
	// anyway.
	fewRows = 8 * windowRows
)

// ShuffleWindow is a set of a worker's data shards whose rows are shuffled together.
type ShuffleWindow struct {
	Shards []param.ShardID
	Rows   int64 // trained on; held out rows are not counted
}

// WindowIsBatch reports whether each batch is one whole window, so that a worker holds no rows between its
// rounds. Batches then have run.batch rows to within a shard or two. A batch of a few shards could lack most
// classes of a sorted dataset, so multiclass models keep larger windows. So does a user's model, whose
// labels are unknown.
func (p *Plan) WindowIsBatch() bool {
	run := &p.Job.Run
	return !p.Job.Method().FullBatch() && run.Batch >= minWindowRows && run.Workers >= manyWorkers &&
		p.Train.Rows > fewRows && p.Job.Model.RowLoss().Labels != objective.Classes && !p.Job.Model.About().RunsCode
}

// windowSize returns the least number of rows of a window, or 0 if it is a batch.
func (p *Plan) windowSize() int {
	switch {
	case p.WindowIsBatch():
		return 0
	case p.Job.Method().FullBatch() || p.Train.Rows <= allWindowRows:
		return windowRows
	}
	return min(windowRows, max(minWindowRows, allWindowRows/p.Job.Run.Workers))
}

// Stream returns what a worker reads in an epoch, in windows. Over all workers each shard comes once.
func (p *Plan) Stream(epoch int, w param.Worker) []ShuffleWindow {
	own, size := p.shardsOf(epoch, w), p.windowSize()
	if len(own) == 0 {
		return nil
	}
	count := int(p.PerEpoch)
	if size > 0 {
		count = max(1, len(own)/(size/int(ShardRows(p.Train.Rows))))
	}
	windows := make([]ShuffleWindow, count)
	add := func(n int, id param.ShardID) {
		windows[n].Shards = append(windows[n].Shards, id)
		windows[n].Rows += p.kept[id]
	}
	if size < windowRows || count > 1 {
		stratify(own, count, newGenerator(p.Job.Run.Seed, forWindows, uint64(epoch), uint64(w)), add)
		return windows
	}
	for i, id := range own {
		add(i*count/len(own), id)
	}
	return windows
}

// stratify deals shards to count windows. Each run of count shards, in the order of the dataset, gives one
// at random to every window. So a window spans the whole dataset evenly, whatever that is sorted by.
func stratify(shards []param.ShardID, count int, g splitMix64, add func(window int, id param.ShardID)) {
	windows := buffer.Sequence[int](count)
	slices.Sort(shards)
	for stratum := range slices.Chunk(shards, count) {
		g = shuffle(g, windows)
		for i, id := range stratum {
			add(windows[i], id)
		}
	}
}

// Order returns the rows of window n of a worker's stream in the order in which
// they are learned from; a Row's Part is the shard's place in the window. loaded are the window's
// shards, which only jobs with data.split need.
func (p *Plan) Order(epoch int, w param.Worker, n int, window ShuffleWindow, loaded []*batch.CSR) []batch.Row {
	rows := make([]batch.Row, 0, window.Rows)
	for part, id := range window.Shards {
		s := p.Train.Shards[id]
		var folds []uint8
		if p.Train.HasFolds() {
			folds = loaded[part].Folds
		}
		trains := p.Members(SetTrain, s.FirstRow, folds)
		for i := range int(s.Rows) {
			if trains(i) {
				rows = append(rows, batch.Row{Part: uint32(part), Row: uint32(i)})
			}
		}
	}
	shuffle(newGenerator(p.Job.Run.Seed, forRows, uint64(epoch), uint64(w), uint64(n)), rows)
	return rows
}

package plan

import (
	"slices"
	"sync"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan/scaling"
)

// Plan is the work of a job. It does not say which node does what.
type Plan struct {
	Job       *job.Job
	Train     *Manifest        // expanded, if the weights are counts
	Ranges    []Range          // of the key space, in order
	Layers    Layers           // of mlp and wide_deep, else nil
	Whole     bool             // each round updates all parameters
	Layout    *kind.Layout     // which keys the model's tensors have
	Scaling   *scaling.Scaling // of the rows for training; nil for none
	Width     int              // keys of a column, as the layout has them
	Keys      param.Key        // size of the key space: Width a column, then the layout's tail
	PerEpoch  param.Round      // rounds of one epoch
	Rounds    param.Round      // rounds of the whole run
	TrainRows int64            // rows of an epoch: those not held out
	HeldOut   int64            // rows held out; under Manifest.Learned, an estimate of those that are measured

	kept  []int64     // each shard's rows that are trained on
	first param.Round // the first round of a stream step's plan; 0 in other plans
	data  *dataHash   // shared by the plans that For makes
	// firstPermutation returns the order of the shards in the first epoch. It is computed once.
	firstPermutation func() []param.ShardID
}

// New makes the plan of a job over a dataset.
func New(j *job.Job, train *Manifest) *Plan { return newPlan(j, train.Expanded(), new(dataHash), nil) }

// For makes the plan of another job over the same dataset. Once one of the two plans has been hashed,
// the other one's Hash takes no time. Rows are not counted again if both jobs hold out the same ones.
func (p *Plan) For(j *job.Job) *Plan {
	if was := p.Job; was.Data.Holdout != j.Data.Holdout || was.Data.Fold != j.Data.Fold || was.Run.Validation != nil || j.Run.Validation != nil {
		return newPlan(j, p.Train, p.data, nil)
	}
	return newPlan(j, p.Train, p.data, p.kept)
}

func newPlan(j *job.Job, train *Manifest, data *dataHash, kept []int64) *Plan {
	p := &Plan{Job: j, Train: train, data: data, kept: kept, Layers: LayersFor(j, train)}
	p.firstPermutation = sync.OnceValue(func() []param.ShardID {
		if j.Run.Consecutive {
			return p.consecutiveOrder()
		}
		return p.permutation(0)
	})
	m := &j.Model
	p.Layout = m.Layout(train.Columns, max(1, len(train.Labels)), p.Layers)
	p.Width = p.Layout.Width
	if !j.Method().RawRows && !j.Run.HasRawUnits() {
		p.Scaling = scaling.New(j, train.Statistics, scaling.ShapeOf(p.Layout, train.Fields, m.FM), train.LabelRows())
	}
	p.Whole = p.Layers.whole(m)
	p.Keys = param.Key(p.Layout.Keys())
	p.Ranges = p.cutKeys()
	if kept == nil {
		p.kept = buffer.Map(train.Shards, p.keptRows)
	}
	p.TrainRows = linalg.Sum(p.kept)
	p.HeldOut = train.Rows - int64(len(train.Bad)) - p.TrainRows
	if train.Folds != nil && train.Expansion == nil {
		p.HeldOut -= train.Folds.UnusedRows
	}
	p.HeldOut = train.Learned.measured(p.HeldOut)
	p.PerEpoch = p.perEpoch()
	p.Rounds = p.PerEpoch * param.Round(j.Run.Epochs)
	if j.IsStream() {
		p.PerEpoch, p.Rounds = Endless, Endless
	}
	return p
}

// Penalized returns the end of the regularized keys.
func (p *Plan) Penalized() param.Key {
	if p.Job.Model.PenalizeBias {
		return p.Keys
	}
	return p.Bias() + param.Key(p.Layout.Weights)
}

// TrainRowsOf returns the number of rows of a shard that are learned from.
func (p *Plan) TrainRowsOf(id param.ShardID) int64 { return p.kept[id] }

func (p *Plan) keptRows(s Shard) int64 {
	if e := p.Train.Expansion; e != nil {
		return rowsWithout(e.FoldCounts, s.ID, trialFold(&p.Job.Run))
	}
	if f := p.Train.Folds; f != nil {
		return rowsWithout(f.Counts, s.ID, trialFold(&p.Job.Run))
	}
	if p.Job.Data.Holdout <= 0 && p.Job.Run.Validation == nil && len(p.Train.BadIn(s.FirstRow, s.Rows)) == 0 {
		return s.Rows
	}
	kept := int64(0)
	for row := s.FirstRow; row < s.FirstRow+s.Rows; row++ {
		if p.Trains(row) {
			kept++
		}
	}
	return kept
}

// Trains reports whether the row at a position of the training data is learned
// from: it is neither held out, nor bad, nor a validation row. It is not for jobs with data.split: see Members.
func (p *Plan) Trains(row int64) bool {
	return !HeldOut(row, p.Job.Data.Holdout, p.Job.Data.Fold) && !p.Train.IsBad(row) && !p.inFold(row)
}

// perEpoch returns the rounds that an epoch needs for the worker with the most
// rows. It has to hold for every epoch's permutation, so it is taken over the
// largest shards; a round in which no worker has rows left is an empty one.
func (p *Plan) perEpoch() param.Round {
	if method := p.Job.Method(); method.FullBatch() {
		rounds := max(method.Rounds, p.Job.Run.Rounds)
		if method.ChunkKeys > 0 && !p.Job.Run.HasUndividedPasses() {
			rounds = max(rounds, (int(p.Bias())+method.ChunkKeys-1)/method.ChunkKeys)
		}
		return param.Round(rounds)
	}
	batch := int64(p.Job.Run.Batch)
	return param.Round(max(1, (p.mostRows()+batch-1)/batch))
}

// mostRows bounds the rows that a worker has in an epoch.
func (p *Plan) mostRows() int64 {
	workers := p.Job.Run.Workers
	each := (len(p.kept) + workers - 1) / workers
	largest := slices.Clone(p.kept)
	slices.SortFunc(largest, func(a, b int64) int { return int(b - a) })
	return linalg.Sum(largest[:each])
}

// Position returns the epoch of a round and the round's number within it.
func (p *Plan) Position(r param.Round) (epoch int, step int64) {
	r -= p.first
	return int(r / p.PerEpoch), int64(r % p.PerEpoch)
}

// redealtRows is the number of rows up to which shards are reassigned to the workers in each epoch. That mixes a small
// dataset better, and every trainer can afford to parse all of it.
const redealtRows = 1 << 16

func (m *Manifest) redeals() bool { return m.Rows <= redealtRows }

// shardsOf returns a worker's data shards in the order of an epoch. The workers take turns at the shards of a random
// permutation. Unless the data is small (see redealtRows), a worker keeps its shards from the first epoch and only
// reorders them, so that its trainer fetches, parses and caches no other rows.
func (p *Plan) shardsOf(epoch int, w param.Worker) (own []param.ShardID) {
	var order []param.ShardID
	redealt := p.Train.redeals()
	if redealt {
		order = p.permutation(epoch)
	} else {
		order = p.firstPermutation()
	}
	for i := int(w); i < len(order); i += p.Job.Run.Workers {
		own = append(own, order[i])
	}
	if !redealt && epoch > 0 {
		shuffle(newGenerator(p.Job.Run.Seed, forShards, uint64(epoch), uint64(w)), own)
	}
	return own
}

// consecutiveOrder returns an order of the shards in which taking turns gives each worker a consecutive run of them, in
// random order.
func (p *Plan) consecutiveOrder() []param.ShardID {
	order, workers := make([]param.ShardID, len(p.Train.Shards)), p.Job.Run.Workers
	for w := range workers {
		first, end := consecutiveRun(w, workers, len(p.kept))
		own := buffer.Sequence[int](end - first)
		shuffle(newGenerator(p.Job.Run.Seed, forShards, 0, uint64(w)), own)
		for turn, i := range own {
			order[turn*workers+w] = param.ShardID(first + i)
		}
	}
	return order
}

// consecutiveRun returns the bounds of a worker's shards under job.ResolvedRun.Consecutive.
func consecutiveRun(w, workers, shards int) (first, end int) {
	each, more := shards/workers, shards%workers
	return w*each + min(w, more), (w+1)*each + min(w+1, more)
}

// HasEvenRuns reports whether consecutive runs of shards would give so many workers nearly the same number of training rows.
// They would not if the latest rows are held out, for example.
func (p *Plan) HasEvenRuns(workers int) bool {
	const leastShare = 0.9
	rows := make([]int64, workers)
	for w := range rows {
		first, end := consecutiveRun(w, workers, len(p.kept))
		rows[w] = linalg.Sum(p.kept[first:end])
	}
	return float64(slices.Min(rows)) >= leastShare*float64(slices.Max(rows))
}

func (p *Plan) permutation(epoch int) []param.ShardID {
	order := buffer.Sequence[param.ShardID](len(p.Train.Shards))
	shuffle(newGenerator(p.Job.Run.Seed, forShards, uint64(epoch)), order)
	return order
}

// Pass returns the data shards of a worker's contribution to a full-batch method, all that it ever reads. Over all
// workers each shard comes once. They are consecutive, so that the trainer that has scanned them can run the worker
// without fetching rows.
func (p *Plan) Pass(w param.Worker) (ids []param.ShardID) {
	for i, n := p.passStart(int(w), len(p.Train.Shards)), p.passStart(int(w)+1, len(p.Train.Shards)); i < n; i++ {
		ids = append(ids, param.ShardID(i))
	}
	return ids
}

// PassOf is like Pass, but selects from the shards of any data set.
func (p *Plan) PassOf(w param.Worker, all []Shard) []Shard {
	return all[p.passStart(int(w), len(all)):p.passStart(int(w)+1, len(all))]
}

// passStart returns the first of a worker's shards. With fewer shards than workers, the first workers have one each.
func (p *Plan) passStart(w, shards int) int {
	return min(shards, w*shards/min(max(1, shards), p.Job.Run.Workers))
}

// Bias returns the first key of the tail: the bias, or the later layers of a network.
func (p *Plan) Bias() param.Key { return p.Layout.TailKey() }

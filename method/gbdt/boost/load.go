package boost

import (
	"slices"
	"sync/atomic"
	"unsafe"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
	"parley/ps"
	"parley/trainer"
)

// loader reads the rows of workers into blocks. It is safe for concurrent use.
type loader struct {
	host    *trainer.Host
	setup   *setup
	encoder *encoder
	// The initial margins are the predictions of model with the parameters tail. That is null, which has no trees, or in
	// a warm start the earlier model, whose trees are also in forest.
	null, model *gbdt.Model
	tail        []float32
	forest      *gbdt.Forest
	statistics  atomic.Pointer[statistics] // nil until they are known
}

// begin sets the model to which the job adds its trees. prior is as in setup.initial.
func (l *loader) begin(prior []byte) (err error) {
	l.model = l.null
	if l.forest, l.tail, err = l.setup.initial(prior); err != nil || l.setup.Warm == nil {
		return err
	}
	l.tail = append(l.forest.Words(), l.tail...)
	model, err := l.null.Compile(l.tail)
	if err == nil {
		l.model = model.(*gbdt.Model)
	}
	return err
}

// inherits reports whether the initial margins depend on the job's statistics. See inherited.
func (l *loader) inherits() bool { return len(l.forest.Statistics) > 0 && l.setup.Statistics != nil }

// learnStatistics computes the statistics from the result of the tallying round.
func (l *loader) learnStatistics(tallies []tally) error {
	t, err := newStatistics(l.setup, tallies, l.forest)
	if err != nil {
		return err
	}
	t.chooseBins()
	l.statistics.Store(t)
	return nil
}

// addStatistics completes the codes of a block, once the statistics are known.
func (l *loader) addStatistics(k *block) {
	for fit := len(k.codes) - 1; fit >= 0; fit-- { // the first fit has the codes from which the others start
		if fit > 0 {
			copy(k.codes[fit].words, k.codes[0].words)
			for c, column := range k.codes[0].narrow {
				copy(k.codes[fit].narrow[c], column)
			}
		}
		l.encoder.addStatistics(k, fit, l.statistics.Load().bins[fit])
	}
	k.pending = nil
}

// workerRows are the rows of a worker.
type workerRows struct {
	training, validation []*block
	counted              int64 // the number of training rows, including those of weight 0, which blocks leave out
	unread               bool  // the worker owns groups, which are yet to be loaded with those of the other workers
}

func (l *loader) load(a trainer.Assignment) (*workerRows, error) {
	own, j := new(workerRows), l.host.Plan().Job
	if own.unread = j.Model.RowLoss().Ranks; own.unread {
		return own, nil
	}
	var err error
	own.training, own.counted, err = l.loadSet(a, plan.SetTrain)
	if err == nil && j.Run.Stop != nil {
		own.validation, _, err = l.loadSet(a, plan.StopSet(j))
	}
	return own, err
}

// loadSet loads the worker's share of a data set into blocks. count includes the rows of weight 0, which are dropped.
func (l *loader) loadSet(a trainer.Assignment, set plan.Set) (blocks []*block, count int64, err error) {
	var spare batch.RowBuffer
	var memory []uint32
	for _, shards := range l.blocksOf(a.Worker(), set) {
		capacity := 0
		for _, shard := range shards {
			capacity += int(shard.Rows)
		}
		k, err := l.newBlock(set, capacity, set == plan.SetTrain && a.Round() == 0)
		if err != nil {
			return nil, 0, err
		}
		for _, shard := range shards {
			rows, belongs, err := l.host.LoadSet(a, set, shard.ID, &spare)
			if err != nil {
				return nil, 0, err
			}
			kept := make([]int, 0, rows.Rows())
			for i := range rows.Rows() {
				if belongs(i) {
					kept = append(kept, i)
				}
			}
			count += int64(len(kept))
			kept = slices.DeleteFunc(kept, func(i int) bool { return batch.Weight(rows.Weights, i) == 0 })
			if len(kept) > 0 {
				memory = l.encoder.encode(k, rows, kept, memory)
				k.shards = append(k.shards, shardRows{shard.ID, k.rows, k.rows + len(kept)})
				l.addRows(k, rows, kept)
			}
		}
		blocks = append(blocks, k)
	}
	return blocks, count, nil
}

// blocksOf divides a worker's shards into blocks of similar size.
func (l *loader) blocksOf(w param.Worker, set plan.Set) [][]plan.Shard {
	p := l.host.Plan()
	all := p.Train.Shards
	if set == plan.SetTest {
		all = l.host.Config().Held.Shards
	}
	own, largest := p.PassOf(w, all), int64(1)
	for _, shard := range own {
		largest = max(largest, shard.Rows)
	}
	most := int(maxBlockRows / largest)
	blocks := make([][]plan.Shard, (len(own)+most-1)/most)
	for i := range blocks {
		blocks[i] = own[len(own)*i/len(blocks) : len(own)*(i+1)/len(blocks)]
	}
	return blocks
}

// addRows appends the initial margins, labels, weights and folds of the rows listed in kept to a block. encoder.encode
// must have stored their features already.
func (l *loader) addRows(k *block, rows *batch.CSR, kept []int) {
	for i, row := range kept {
		k.labels[k.rows+i] = rows.Labels[row]
		if k.exposure != nil {
			k.exposure[k.rows+i] = float32(batch.Weight(rows.Exposure, row))
		}
		weight := batch.Weight(rows.Weights, row)
		if !k.validation {
			weight /= l.setup.WeightUnit
			k.folds[k.rows+i] = l.foldOf(rows, row)
		}
		if k.weights != nil {
			k.weights[k.rows+i] = float32(weight)
		}
	}
	margins := l.addMargins(k, rows, kept)
	if width := l.setup.width(); k.pending != nil && len(k.pending.terms) > 0 {
		if l.model != l.null {
			margins = l.null.Margins(rows, l.tail)
		}
		terms := rowTerms(l.null, l.tail[len(l.tail)-len(l.setup.Bias):], rows, margins)
		for i, row := range kept {
			l.setup.Statistics.quantize(k.pending.terms[(k.rows+i)*width:], terms[row*width:][:width])
		}
	}
	k.rows += len(kept)
}

// addMargins stores the initial margins of the rows that addRows is adding. It returns those of all rows in the last fit.
func (l *loader) addMargins(k *block, rows *batch.CSR, kept []int) (margins []float64) {
	for fit, outputs := range k.margins {
		if l.inherits() && !k.provisional {
			margins = l.model.MarginsWith(rows, l.tail, l.statistics.Load().ofRows(k, fit, rows, kept))
		} else if fit == 0 {
			margins = l.model.Margins(rows, l.tail)
		}
		for output, dst := range outputs {
			for i, row := range kept {
				dst[k.rows+i] = margins[row*len(outputs)+output]
			}
		}
	}
	return margins
}

// foldOf returns the validation fold of a training row, counted from 1. To shrink fold 1 to setup.FoldShare of its
// size, a hash of the row number or of the group spreads the rest of its rows over the other folds.
func (l *loader) foldOf(rows *batch.CSR, i int) uint8 {
	fold, hash := l.host.Plan().Part(rows, i), linalg.Mix(uint64(rows.FirstRow)+uint64(i))
	if rows.Groups != nil {
		hash = linalg.Mix(rows.Groups[i])
	}
	if fold == 1 && float64(hash>>11) >= l.setup.FoldShare*(1<<53) {
		return uint8(2 + hash%(param.Parts-1))
	}
	return uint8(fold)
}

// newBlock returns a block with room for some rows of a set, in memory or in a mapped temporary file. tallies says
// that the rows will take part in the tallying round, if the job has one.
func (l *loader) newBlock(set plan.Set, rows int, tallies bool) (k *block, err error) {
	k = &block{validation: set != plan.SetTrain, provisional: l.inherits() && l.statistics.Load() == nil}
	k.onDisk, err = allocateRows(l.host.Config(), k, rows, func(a *arena) { l.carve(k, a) })
	if err != nil || l.setup.Statistics == nil {
		return k, err
	}
	p := new(pendingRows)
	k.pending = p
	_, err = allocateRows(l.host.Config(), p, rows, func(a *arena) {
		p.categories = vectors[uint32](a, len(l.encoder.tallied))
		if tallies {
			p.terms = vector[int32](a, l.setup.width())
		}
	})
	return k, err
}

// allocateRows allocates the vectors that carve takes from an arena. Their memory lasts as long as owner.
func allocateRows[T any](c *trainer.Config, owner *T, rows int, carve func(*arena)) (onDisk bool, err error) {
	a := arena{rows: rows}
	carve(&a)
	if a.memory, onDisk, err = trainer.CacheMemory(c, owner, a.used, "the binned rows"); err != nil {
		return false, err
	}
	if !onDisk {
		ps.AdviseHugePages(buffer.View[float32](a.memory))
	}
	a.used = 0
	carve(&a)
	return onDisk, nil
}

// arena divides one allocation into vectors. While memory is nil it only counts bytes, so that a dry run gives the size
// to allocate.
type arena struct {
	memory     []byte
	rows, used int
}

// vector takes a vector with perRow elements for each row from the arena, padded to whole cache lines.
func vector[T any](a *arena, perRow int) []T {
	const cacheLine = 64
	var x T
	at, bytes := a.used, a.rows*perRow*int(unsafe.Sizeof(x))
	a.used += (bytes + cacheLine - 1) &^ (cacheLine - 1)
	if a.memory == nil {
		return nil
	}
	return buffer.View[T](a.memory[at : at+bytes])
}

func vectors[T any](a *arena, n int) (all [][]T) {
	for range n {
		all = append(all, vector[T](a, 1))
	}
	return all
}

func (l *loader) carve(k *block, a *arena) {
	s, e, p := l.setup, l.encoder, l.host.Plan()
	k.codes = make([]codes, 1)
	if s.Statistics != nil {
		k.codes = make([]codes, len(s.Folds))
	}
	wide := vectors[uint16](a, len(e.columns)-e.narrow) // statistics are narrow, so the fits share these
	for fit := range k.codes {
		k.codes[fit] = codes{narrow: vectors[uint8](a, e.narrow), wide: wide}
		if !k.validation {
			k.codes[fit].words = vector[uint64](a, e.words())
		}
	}
	k.labels, k.folds = vector[float32](a, 1), vector[uint8](a, 1)
	if p.Job.Data.Weight != nil || p.Job.Model.ClassWeight != "" || p.Train.Sparse {
		k.weights = vector[float32](a, 1)
	}
	if p.Job.Model.RowLoss().Ranks {
		k.ids = vector[uint32](a, 1)
	}
	k.margins, k.trees = make([][][]float64, len(s.Folds)), make([]blockTree, len(s.Folds)*s.Outputs)
	for fit := range k.margins {
		k.margins[fit] = vectors[float64](a, len(s.Bias))
	}
	for i := range k.trees {
		k.trees[i].order = vector[uint16](a, 1)
	}
	if k.validation {
		if p.Job.Data.Exposure != nil {
			k.exposure = vector[float32](a, 1)
		}
		return
	}
	for i := range k.trees {
		k.trees[i].derivatives = vector[derivatives](a, 1)
	}
	if len(s.Bias) > 1 {
		k.logSums = vectors[float64](a, len(s.Folds))
	}
}

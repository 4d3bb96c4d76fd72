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
	"parley/internal/rows/coded"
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
	allocated   atomic.Int64               // the number of training rows for which blocks have been made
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

// rulesForRanges returns the rules with which each range computes the statistics of its own features, so that not every
// trainer has to compute all. It returns nil if the trainers must: because only they have the statistics of the earlier
// model, or because the job has several fits. Such a job is small, and the bins of all fits would be many times as
// large as the tallies.
func (l *loader) rulesForRanges() *statisticsRules {
	if l.inherits() || len(l.setup.Folds) > 1 {
		return nil
	}
	return l.setup.statisticsRules()
}

// learnStatistics gets the statistics from the result of the tallying round.
func (l *loader) learnStatistics(tallied *report) error {
	t, err := newStatistics(l.setup, tallied, l.forest)
	if err != nil {
		return err
	}
	if err := t.chooseBins(tallied.edges); err != nil {
		return err
	}
	t.books = buffer.Map(t.bins, l.encoder.newCodebooks)
	l.statistics.Store(t)
	return nil
}

// workerRows are the rows of a worker.
type workerRows struct {
	training, validation []*block
	counted              int64   // the number of training rows, including those of weight 0, which blocks leave out
	foldWeight           float64 // see setup.foldWeight
	unread               bool    // the worker owns groups, which are yet to be loaded with those of the other workers
}

func (l *loader) load(a trainer.Assignment) (*workerRows, error) {
	own, j := new(workerRows), l.host.Plan().Job
	if own.unread = j.Model.RowLoss().Ranks; own.unread {
		return own, nil
	}
	passes := [][]plan.Set{{plan.SetTrain}}
	switch held := plan.StopSet(j); {
	case !measuresHeldRows(j):
	case held == plan.SetHoldout && j.Model.ClassWeight == "": // the two sets have the same shards and weights
		passes[0] = append(passes[0], held)
	default:
		passes = append(passes, []plan.Set{held})
	}
	for _, sets := range passes {
		if err := l.loadSets(a, own, sets); err != nil {
			return nil, err
		}
	}
	own.foldWeight = l.setup.foldWeight(own.training)
	return own, nil
}

// loadSets adds the worker's share of some sets to own, in one pass over the shards of the first.
func (l *loader) loadSets(a trainer.Assignment, own *workerRows, sets []plan.Set) (err error) {
	read, blocks := l.newReader(a, sets[0]), make([]*block, len(sets))
	var memory []uint32
	for _, shards := range l.blocksOf(a.Worker(), sets[0]) {
		for i, set := range sets {
			blocks[i], err = l.newBlock(set, l.capacity(set, shards), set == plan.SetTrain && a.Round() == 0)
			if err != nil {
				return err
			}
			if set == plan.SetTrain {
				own.training = append(own.training, blocks[i])
			} else {
				own.validation = append(own.validation, blocks[i])
			}
		}
		for len(shards) > 0 {
			rows, belongs, err := read(shards)
			if err != nil {
				return err
			}
			taken := shards[:shardsBefore(shards, rows.FirstRow+int64(rows.Rows()))]
			shards = shards[len(taken):]
			for i, k := range blocks {
				if i > 0 {
					belongs = l.host.Plan().Members(sets[i], rows.FirstRow, rows.Folds)
				}
				kept := slices.DeleteFunc(buffer.Sequence[int](rows.Rows()), func(row int) bool { return !belongs(row) })
				if !k.validation {
					own.counted += int64(len(kept))
				}
				kept = slices.DeleteFunc(kept, func(row int) bool { return batch.Weight(rows.Weights, row) == 0 })
				if len(kept) > 0 {
					memory = l.encoder.encode(k, rows, kept, memory)
					k.addShards(taken, kept)
					l.addRows(k, rows.CSR, kept)
				}
			}
		}
	}
	return nil
}

// shardsBefore returns how many of some consecutive shards begin before a row, and at least 1.
func shardsBefore(shards []plan.Shard, row int64) int {
	n := 1
	for n < len(shards) && shards[n].FirstRow < row {
		n++
	}
	return n
}

// addShards records where the rows of some consecutive shards will be in the block. kept lists those that it gets.
func (k *block) addShards(shards []plan.Shard, kept []int) {
	begin := 0
	for _, shard := range shards {
		end, _ := slices.BinarySearch(kept, int(shard.FirstRow+shard.Rows-shards[0].FirstRow))
		if end > begin {
			k.shards = append(k.shards, shardRows{shard.ID, k.rows + begin, k.rows + end})
		}
		begin = end
	}
}

// capacity returns how many rows a block needs room for, to take the rows of a set from some shards.
func (l *loader) capacity(set plan.Set, shards []plan.Shard) (rows int) {
	for _, shard := range shards {
		rows += int(shard.Rows)
		if set == plan.SetHoldout {
			rows -= int(l.host.Plan().TrainRowsOf(shard.ID))
		}
	}
	return max(rows, cacheLine) // in a smaller block, the padding would distort the bytes per row
}

// codedRows is the size from which a table is read as coded blocks. It affects only speed, and tests lower it.
var codedRows int64 = plan.CodedRows

// shardReader returns the rows of the first of some consecutive shards, as trainer.Host.LoadSet does. It may add those
// of the next shards, since a few rows take nearly as long to encode as a hundred.
type shardReader func(shards []plan.Shard) (rows sourceRows, belongs func(i int) bool, err error)

// newReader returns a reader for a worker's shards of a set, which must be read in their order.
func (l *loader) newReader(a trainer.Assignment, set plan.Set) shardReader {
	var spare batch.RowBuffer
	p := l.host.Plan()
	// The trees of a warm start need sparse rows.
	isSmall := p.Train.Rows < codedRows && (p.Train.Statistics == nil || !p.Train.Statistics.Dense)
	if isSmall || l.host.BlockRows() == 0 || set == plan.SetTest || l.setup.Warm != nil {
		return func(shards []plan.Shard) (sourceRows, func(int) bool, error) {
			rows, belongs, err := l.host.LoadSet(a, set, shards[0].ID, &spare)
			return sourceRows{CSR: rows}, belongs, err
		}
	}
	var expander coded.Expander
	var targets coded.Block // the current block without its fields
	mappings, most := l.encoder.newMappings(l.setup.Features), int(l.host.BlockRows()/p.Train.Shards[0].Rows)
	return func(shards []plan.Shard) (sourceRows, func(int) bool, error) {
		if shards[0].FirstRow >= targets.FirstRow+int64(targets.Rows()) {
			b, err := l.host.LoadSetBlock(a, set, shards[:min(most, len(shards))])
			if err != nil {
				return sourceRows{}, nil, err
			}
			targets.CSR = b.CSR
			beginMappings(mappings, b)
		}
		rows := sourceRows{&spare.Rows, mappings, int(shards[0].FirstRow - targets.FirstRow)}
		const joinedRows = 128
		last := shards[shardsBefore(shards, targets.FirstRow+int64(min(rows.first+joinedRows, targets.Rows())))-1]
		expander.Expand(rows.CSR, &targets, rows.first, int(last.FirstRow+last.Rows-targets.FirstRow))
		return rows, p.Members(set, rows.FirstRow, rows.Folds), nil
	}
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
		}
		if !k.validation && (l.setup.Timeline == nil || k.folds[k.rows+i] != latestFold) { // see timeline.markLatest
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
// size, a hash of the row number or of the group spreads the rest of its rows over the other folds. The same keeps
// latestFold free for a timeline.
func (l *loader) foldOf(rows *batch.CSR, i int) uint8 {
	fold, hash := l.host.Plan().Part(rows, i), linalg.Mix(uint64(rows.FirstRow)+uint64(i))
	if rows.Groups != nil {
		hash = linalg.Mix(rows.Groups[i])
	}
	if fold == 1 && float64(hash>>11) >= l.setup.FoldShare*(1<<53) {
		fold = 2 + int(hash%(param.Parts-1))
	}
	if fold == latestFold && l.setup.Timeline != nil {
		fold = 2 + int(hash%(param.Parts-2))
	}
	return uint8(fold)
}

// newBlock returns a block with room for some rows of a set, in memory or in a mapped temporary file. tallies says
// that the rows will take part in the tallying round, if the job has one.
func (l *loader) newBlock(set plan.Set, rows int, tallies bool) (k *block, err error) {
	k = &block{validation: set != plan.SetTrain, provisional: l.inherits() && l.statistics.Load() == nil}
	// What every tree rewrites has the first claim to memory. In a file it would be written again and again, whereas the
	// codes are only read. So these leave room for that part of the rows still to come, and for the statistics.
	bytes, err := l.allocate(k, rows, 0, func(a *arena) { l.carveState(k, a) })
	if err != nil {
		return nil, err
	}
	if !k.validation {
		l.allocated.Add(int64(rows))
	}
	headroom := max(0, l.host.HostedRows()-l.allocated.Load()) * int64(bytes/rows)
	if l.setup.Statistics != nil && l.statistics.Load() == nil {
		headroom += 8 * int64(l.setup.tallyWords())
	}
	_, err = l.allocate(k, rows, headroom, func(a *arena) { l.carveCodes(k, a, tallies) })
	return k, err
}

// allocate gives a block the vectors that carve takes from an arena, and returns their size. headroom is as for
// trainer.CacheMemory.
func (l *loader) allocate(k *block, rows int, headroom int64, carve func(*arena)) (bytes int, err error) {
	dry := arena{rows: rows}
	carve(&dry)
	memory, onDisk, err := trainer.CacheMemory(l.host.Config(), k, dry.used, headroom, "the binned rows")
	if err != nil {
		return 0, err
	}
	if onDisk {
		k.onDisk = true
	} else {
		ps.AdviseHugePages(buffer.View[float32](memory))
	}
	carve(&arena{memory: memory, rows: rows})
	return dry.used, nil
}

const cacheLine = 64

// arena divides one allocation into vectors. While memory is nil it only counts bytes, so that a dry run gives the size
// to allocate.
type arena struct {
	memory     []byte
	rows, used int
}

// vector takes a vector with perRow elements for each row from the arena, padded to whole cache lines.
func vector[T any](a *arena, perRow int) []T {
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

// carveCodes takes the vectors of a block that no tree changes.
func (l *loader) carveCodes(k *block, a *arena, tallies bool) {
	s, e, p := l.setup, l.encoder, l.host.Plan()
	overlay := *a // the pending rows use the memory of the words
	k.codes = make([]codes, 1)
	if s.Statistics != nil {
		k.codes, k.pending = make([]codes, len(s.Folds)), e.carvePending(&overlay)
		if tallies && s.width() == 2 { // no tree needs the derivatives yet, and they have just the size of the terms
			k.pending.terms = buffer.View[int32](k.trees[0].derivatives)
		} else if tallies {
			k.pending.terms = vector[int32](&overlay, s.width())
		}
	}
	for fit := range k.codes {
		k.codes[fit] = codes{words: vector[uint64](a, e.words()), rowBytes: wordColumns * e.words(),
			slots: e.slots, narrow: make([]narrowColumn, e.narrow), memoryLimit: l.host.MemoryLimit()}
	}
	a.used = max(a.used, overlay.used)
	wide := vectors[uint16](a, len(e.columns)-e.narrow) // statistics are narrow, so the fits share these
	for fit := range k.codes {
		k.codes[fit].wide = wide
	}
	k.labels, k.folds = vector[float32](a, 1), vector[uint8](a, 1)
	if hasWeights(p) {
		k.weights = vector[float32](a, 1)
	}
	if p.Job.Model.RowLoss().Ranks {
		k.ids = vector[uint32](a, 1)
	}
	// Training rows need their exposure only for setup.foldWeight.
	if p.Job.Data.Exposure != nil && (k.validation || slices.Max(s.Folds) > 0 && p.Job.Model.RowLoss().Name == "poisson") {
		k.exposure = vector[float32](a, 1)
	}
}

// carveState takes the vectors of a block that every tree rewrites.
func (l *loader) carveState(k *block, a *arena) {
	s := l.setup
	k.margins, k.trees = make([][][]float64, len(s.Folds)), make([]blockTree, len(s.Folds)*s.Outputs)
	for fit := range k.margins {
		k.margins[fit] = vectors[float64](a, len(s.Bias))
	}
	for i := range k.trees {
		k.trees[i].order = vector[uint16](a, 1)
	}
	if k.validation {
		return
	}
	for i := range k.trees {
		k.trees[i].derivatives = vector[derivatives](a, 1)
	}
	if len(s.Bias) > 1 {
		k.logSums = vectors[float64](a, len(s.Folds))
	}
}

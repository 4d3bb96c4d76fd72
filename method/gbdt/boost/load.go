package boost

import (
	"slices"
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
	// The initial margins are the predictions of model with the parameters bias: a constant, or the earlier model in a
	// warm start.
	model *gbdt.Model
	bias  []float32
}

// workerRows are the rows of a worker.
type workerRows struct {
	training, validation []*block
	counted              int64 // the number of training rows, including those of weight 0, which blocks leave out
}

func (l *loader) load(a trainer.Assignment) (*workerRows, error) {
	own, j := new(workerRows), l.host.Plan().Job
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
		k := &block{validation: set != plan.SetTrain}
		if err := l.allocate(k, shards); err != nil {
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
				l.addRows(k, shard.ID, rows, kept)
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
func (l *loader) addRows(k *block, id param.ShardID, rows *batch.CSR, kept []int) {
	margins := l.model.Margins(rows, l.bias)
	for _, fit := range k.margins {
		for output, dst := range fit {
			for i, row := range kept {
				dst[k.rows+i] = margins[row*len(fit)+output]
			}
		}
	}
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
	k.shards = append(k.shards, shardRows{id, k.rows, k.rows + len(kept)})
	k.rows += len(kept)
}

// foldOf returns the validation fold of a training row, counted from 1. To shrink fold 1 to setup.FoldShare of its
// size, a hash of the row number moves the rest of its rows to fold 2.
func (l *loader) foldOf(rows *batch.CSR, i int) uint8 {
	fold := l.host.Plan().Part(rows, i)
	if fold == 1 && float64(linalg.Mix(uint64(rows.FirstRow)+uint64(i))>>11) >= l.setup.FoldShare*(1<<53) {
		return 2
	}
	return uint8(fold)
}

// allocate gives a block room for the rows of some shards, in memory or in a mapped temporary file.
func (l *loader) allocate(k *block, shards []plan.Shard) (err error) {
	var a arena
	for _, s := range shards {
		a.rows += int(s.Rows)
	}
	l.carve(k, &a)
	a.memory, k.onDisk, err = trainer.CacheMemory(l.host.Config(), k, a.used, "the binned rows")
	if err != nil {
		return err
	}
	if !k.onDisk {
		ps.AdviseHugePages(buffer.View[float32](a.memory))
	}
	a.used = 0
	l.carve(k, &a)
	return nil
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
	k.narrow, k.wide = vectors[uint8](a, e.narrow), vectors[uint16](a, len(e.columns)-e.narrow)
	k.labels = vector[float32](a, 1)
	if p.Job.Data.Weight != nil || p.Job.Model.ClassWeight != "" || p.Train.Sparse {
		k.weights = vector[float32](a, 1)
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
	k.words, k.folds = vector[uint64](a, e.words()), vector[uint8](a, 1)
	for i := range k.trees {
		k.trees[i].derivatives = vector[derivatives](a, 1)
	}
	if len(s.Bias) > 1 {
		k.logSums = vectors[float64](a, len(s.Folds))
	}
}

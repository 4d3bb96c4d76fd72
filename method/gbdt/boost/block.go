package boost

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
)

// maxBlockRows lets a row's number take two bytes, and keeps a column of a block in the processor's cache.
const maxBlockRows = 1 << 16

// block is a trainer's cache of some shards of one worker: their rows as codes, their margins, and their leaves in the
// growing trees. It follows from the rows and a booster. One goroutine at a time may change it.
type block struct {
	rows       int
	shards     []shardRows
	validation bool // the rows are those of run.stop, and no tree is fitted to them
	onDisk     bool

	// The codes are stored by column for partitions. Those of the narrow columns are also stored by row, for histograms.
	narrow [][]uint8
	wide   [][]uint16
	words  []uint64

	labels, weights, exposure []float32 // the last two may be nil
	folds                     []uint8
	margins                   [][][]float64 // by fit and output
	logSums                   [][]float64   // of softmax, by fit: the normalizers at the start of the iteration

	step  int         // the number of steps whose trees the margins have
	trees []blockTree // of that step
	// The following are set once the step has begun.
	begun  bool
	totals []exactSum
	loss   float64 // of the first fit
}

// shardRows are the consecutive rows of a block that come from one shard. Sums of floats and random draws are by shard,
// since shards are the same for any number of workers.
type shardRows struct {
	id     param.ShardID
	lo, hi int
}

// blockTree is the rows of a block in a growing tree.
type blockTree struct {
	derivatives []derivatives
	order       []uint16
	spans       [][2]span // of order, by node: its rows in and out of the bag
}

type span struct{ lo, hi int32 }

// A tree is fitted to the rows in its bag. The others only need their leaves.
const inBag, outOfBag = 0, 1

func (t *blockTree) rows(node, bag int) []uint16 {
	s := t.spans[node][bag]
	return t.order[s.lo:s.hi]
}

func (k *block) marginsOf(t *tree) []float64 { return k.margins[t.fit][t.output] }

// routes are the splits of a tree as tables over codes, which all blocks share.
type routes struct {
	*tree
	columns []int
	ends    []int
	tables  []uint32
}

// update adds the splits that a tree has got since the last call.
func (r *routes) update(l *layout, t *tree) {
	if r.tree != t {
		*r = routes{t, r.columns[:0], append(r.ends[:0], 0), r.tables[:0]}
	}
	for i := len(r.columns); i < len(t.splits); i++ {
		var column int
		column, r.tables = l.route(r.tables, &t.splits[i].split)
		r.columns, r.ends = append(r.columns, column), append(r.ends, len(r.tables))
	}
}

var allRows = func() (rows [maxBlockRows]uint16) {
	for i := range rows {
		rows[i] = uint16(i)
	}
	return rows
}()

// reset puts all of so many rows into the root, and into the bag.
func (t *blockTree) reset(rows int) {
	copy(t.order, allRows[:rows])
	t.spans = append(t.spans[:0], [2]span{inBag: {0, int32(rows)}})
}

// drawBag takes the validation rows of a tree's fit out of its bag, and a random share of the others.
func (k *block) drawBag(t *blockTree, g *grower, s *scratch) {
	fold, cutoff := uint8(g.setup.Folds[g.fit]), uint64(g.setup.RowFraction*(1<<32))
	var stays [param.Parts + 1]uint32
	for i := 1; i < len(stays); i++ {
		stays[i] = 1
	}
	stays[fold] = 0
	folds := k.folds
	if g.setup.RowFraction < 1 {
		folds = s.folds[:]
		for _, shard := range k.shards {
			state := linalg.Mix(g.seed ^ uint64(shard.id))
			for row := shard.lo; row < shard.hi; row++ {
				state = state*6364136223846793005 + 1442695040888963407 // Knuth's linear congruential generator
				folds[row] = k.folds[row] & uint8((state>>32-cutoff)>>56)
			}
		}
	} else if fold == 0 {
		return
	}
	n := int32(partition(t.order[:k.rows], s.rows[:], folds, stays[:]))
	t.spans[0] = [2]span{inBag: {0, n}, outOfBag: {n, int32(k.rows)}}
}

// follow divides the rows by the splits that they have not passed yet.
func (k *block) follow(t *blockTree, r *routes, s *scratch) {
	for i := len(t.spans) / 2; i < len(r.splits); i++ {
		node, column, table := r.splits[i].node, r.columns[i], r.tables[r.ends[i]:r.ends[i+1]]
		var left, right [2]span
		for bag, all := range t.spans[node] {
			middle, rows := all.lo, t.order[all.lo:all.hi]
			switch {
			case len(rows) == 0:
			case column < len(k.narrow):
				middle += int32(partition(rows, s.rows[:], k.narrow[column], table))
			default:
				middle += int32(partition(rows, s.rows[:], k.wide[column-len(k.narrow)], table))
			}
			left[bag], right[bag] = span{all.lo, middle}, span{middle, all.hi}
		}
		t.spans = append(t.spans, left, right)
	}
}

// finishStep adds the complete trees of the block's step to the margins. leaves are those of each tree.
func (k *block) finishStep(trees []routes, leaves [][]int, s *scratch) {
	for i := range trees {
		t, r := &k.trees[i], &trees[i]
		if !k.begun {
			t.reset(k.rows)
		}
		k.follow(t, r, s)
		margins := k.marginsOf(r.tree)
		for _, node := range leaves[i] {
			for bag := range 2 {
				addToRows(margins, t.rows(node, bag), float64(r.values[node]))
			}
		}
	}
	k.step, k.begun = k.step+1, false
}

func addToRows(margins []float64, rows []uint16, value float64) {
	if value == 0 {
		return
	}
	for _, row := range rows {
		margins[row] += value
	}
}

// beginStep computes the derivatives for the booster's growing trees, and puts the rows into their roots.
func (k *block) beginStep(b *booster, d *deriver, s *scratch) error {
	k.totals = slices.Grow(k.totals[:0], b.totals())[:b.totals()]
	clear(k.totals)
	k.loss = 0
	for i, g := range b.growers {
		k.trees[i].reset(k.rows)
		k.drawBag(&k.trees[i], g, s)
	}
	if !d.derive(k, b, s) {
		return param.Errorf(param.Diverged, "the loss or its gradient is not finite after %d trees: "+
			"correct labels, weights or offsets of extreme size, or lower optimizer.rate", b.iterations())
	}
	k.begun = true
	return nil
}

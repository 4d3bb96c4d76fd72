package boost

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// maxBlockRows lets a row index fit in a uint16, and keeps one column of a block in the CPU cache.
const maxBlockRows = 1 << 16

// block is a trainer's cache of some shards of one worker. For each row it holds the binned features (codes), the
// margins (raw scores) and the current leaf in each growing tree. All of it can be rebuilt from the data and a booster,
// so it is never checkpointed. Only one goroutine at a time may change it.
type block struct {
	rows       int
	shards     []shardRows
	validation bool // the rows are the holdout or the test rows, so no tree is fitted to them
	onDisk     bool // some of its memory is a mapped file
	// With data.group a block has no shards. Each row has an id instead, which is a hash of its position, and the first
	// block of a worker's set has the groups of all its blocks.
	ids    []uint32
	groups *groupIndex

	// codes has an element for each fit if the job has statistics, which differ between the fits, and otherwise one.
	codes []codes
	// pending is not nil while the codes lack the statistics. provisional says that the margins lack the trees of a warm
	// start, which need the statistics too.
	pending     *pendingRows
	provisional bool
	// missing has a 1 for each validation row that lacks a number of which no training row lacks any, by feature. Such
	// a feature has no bin for missing numbers, and giving it one would change the model.
	missing map[int32][]uint8

	labels, weights, exposure []float32     // weights and exposure are nil if the job has none
	folds                     []uint8       // all 0 in a validation block
	margins                   [][][]float64 // the raw scores, indexed by fit (see setup.Folds), output and row
	// For softmax, logSums has each row's log-sum-exp of the margins at the start of the iteration, by fit.
	logSums [][]float64

	step  int         // the number of steps (see booster) whose trees have been added to the margins
	trees []blockTree // one for each tree that grows in the next step to be added
	// begun says that beginStep has run for that step. Only then are totals and loss valid.
	begun  bool
	totals []exactSum // the sums for the totaling round, indexed by totalLoss and firstTreeTotal
	loss   float64    // the training loss of the first fit, which is the model that is saved
}

// shardRows are the consecutive rows of a block that come from one shard. Floating-point sums and random numbers are
// computed per shard, since shards, unlike blocks, do not depend on the number of workers.
type shardRows struct {
	id     param.ShardID
	lo, hi int
}

// blockTree records which rows of a block are in each node of a growing tree, and the rows' derivatives for that tree.
// order has the row indexes, arranged so that the rows of a node are contiguous.
type blockTree struct {
	*codes
	derivatives []derivatives
	order       []uint16
	spans       [][2]span // for each node, the parts of order that hold its in-bag and its out-of-bag rows
}

type span struct{ lo, hi int32 }

// A tree is fitted to its in-bag rows only. Out-of-bag rows (validation rows, and those that row sampling left out)
// still follow the splits, because their margins must be updated too.
const inBag, outOfBag = 0, 1

func (t *blockTree) rows(node, bag int) []uint16 {
	s := t.spans[node][bag]
	return t.order[s.lo:s.hi]
}

func (k *block) marginsOf(t *tree) []float64 { return k.margins[t.fit][t.output] }

// routes has a lookup table for each split of a tree, which says whether a code of the split's column goes left. The
// tables are computed once and shared by all blocks.
type routes struct {
	*tree
	columns []int
	ends    []int
	tables  []uint32
}

// update adds tables for the splits that t has gained since the last call. It starts over if t is a different tree.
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

var allRows = buffer.Sequence[uint16](maxBlockRows)

// reset begins a tree of a fit: it puts all rows into the root node, as in-bag rows.
func (k *block) reset(t *blockTree, fit int) {
	t.codes = &k.codes[min(fit, len(k.codes)-1)]
	copy(t.order, allRows[:k.rows])
	t.spans = append(t.spans[:0], [2]span{inBag: {0, int32(k.rows)}})
}

// drawBag chooses the rows that a tree is fitted to. It excludes the validation fold of the tree's fit, and keeps each
// other row with the probability setup.RowFraction.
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
				// The mask is 0xff if the random number is below cutoff, and otherwise 0. A row that is not drawn thus
				// gets fold 0, which never stays in the bag.
				folds[row] = k.folds[row] & uint8((state>>32-cutoff)>>56)
			}
		}
		for row, id := range k.ids[:min(k.rows, len(k.ids))] {
			folds[row] = k.folds[row] & uint8((linalg.Mix(g.seed^uint64(id))>>32-cutoff)>>56)
		}
	} else if fold == 0 {
		return
	}
	n := int32(partition(t.order[:k.rows], s.rows[:], folds, stays[:]))
	t.spans[0] = [2]span{inBag: {0, n}, outOfBag: {n, int32(k.rows)}}
}

// follow partitions the rows by the splits that the tree has gained since the last call.
func (k *block) follow(t *blockTree, r *routes, s *scratch) {
	for i := len(t.spans) / 2; i < len(r.splits); i++ {
		node, column, table := r.splits[i].node, r.columns[i], r.tables[r.ends[i]:r.ends[i+1]]
		var left, right [2]span
		for bag, all := range t.spans[node] {
			middle, rows := all.lo, t.order[all.lo:all.hi]
			switch {
			case len(rows) == 0:
			case column < len(t.narrow):
				middle += int32(partition(rows, s.rows[:], k.column(t.codes, column, rows, s), table))
			default:
				middle += int32(partition(rows, s.rows[:], t.wide[column-len(t.narrow)], table))
			}
			if k.missing != nil {
				middle += k.moveMissing(t.order[middle:all.hi], r.tree, i, s)
			}
			left[bag], right[bag] = span{all.lo, middle}, span{middle, all.hi}
		}
		t.spans = append(t.spans, left, right)
	}
}

// markMissing moves the missing cells of a feature to k.missing, for the rows that are being appended.
func (k *block) markMissing(feature int, cells []uint32) {
	for i, cell := range cells {
		if cell != missingCell {
			continue
		}
		if k.missing == nil {
			k.missing = map[int32][]uint8{}
		}
		if k.missing[int32(feature)] == nil {
			k.missing[int32(feature)] = make([]uint8, len(k.labels))
		}
		k.missing[int32(feature)][k.rows+i], cells[i] = 1, valueCell // the highest bin, which goes right
	}
}

// moveMissing handles k.missing in split i of a finished tree, which has sent the given rows to the right. As in the
// saved model, those with a missing number belong to the larger child. If that is the left one, it moves them to the
// front, and returns their number.
func (k *block) moveMissing(right []uint16, t *tree, i int, s *scratch) int32 {
	missing := k.missing[t.splits[i].feature]
	if missing == nil || t.counts[2*i+1] <= t.counts[2*i+2] {
		return 0
	}
	return int32(partition(right, s.rows[:], missing, []uint32{0, 1}))
}

// finishStep adds the leaf values of a step's finished trees to the margins. leaves[i] lists the leaves of trees[i].
func (k *block) finishStep(trees []routes, leaves [][]int, s *scratch) {
	for i := range trees {
		t, r := &k.trees[i], &trees[i]
		if k.validation && r.fit > 0 { // only the saved model is measured
			continue
		}
		if !k.begun {
			k.reset(t, r.fit)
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

// beginStep computes the derivatives for the booster's growing trees, and puts all rows into each tree's root.
func (k *block) beginStep(b *booster, d *deriver, s *scratch) error {
	k.totals = buffer.Zeros(k.totals, b.totals())
	k.loss = 0
	for i, g := range b.growers {
		k.reset(&k.trees[i], g.fit)
		k.drawBag(&k.trees[i], g, s)
	}
	if !d.derive(k, b, s) {
		return param.Errorf(param.Diverged, "the loss or its gradient is not finite after %d trees: "+
			"correct labels, weights or offsets of extreme size, or lower optimizer.rate", b.iterations())
	}
	k.begun = true
	return nil
}

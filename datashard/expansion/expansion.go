package expansion

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"parley/datashard/rowcache"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// A row whose weight is a count is replaced by copies, each of which may stand for several counts. More copies come
// closer to the single observations, and take longer to train on. If the counts add up to enough, these are the least
// numbers.
const (
	minCopies    = 1 << 18 // in total
	copiesPerRow = 4       // on average
)

// Copies are shuffled within a group of shards, which is held in memory. A dataset within these bounds is a single
// group, and in a larger one each shard is its own group.
const (
	GroupRows     = 1 << 20
	groupNonzeros = 1 << 24
)

// Dataset has the rows whose weights are counts. datashard.Loader implements it.
type Dataset interface {
	// Manifest describes the rows before they are repeated.
	Manifest() *plan.Manifest
	// Load returns the rows of one shard. If spare is nil, they stay valid.
	Load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error)
	// LoadAll yields the rows of all shards in their order. They are valid until the next ones.
	LoadAll(ctx context.Context) iter.Seq2[*batch.CSR, error]
}

// Plan reads all rows, and plans how they are repeated. holdout and fold are data.holdout and data.fold. It returns
// nil if all counts are 0.
func Plan(ctx context.Context, data Dataset, holdout float64, fold int) (*plan.Expansion, error) {
	m := data.Manifest()
	var total, nonzeros int64
	for rows, err := range data.LoadAll(ctx) {
		if err != nil {
			return nil, err
		}
		nonzeros += int64(len(rows.Values))
		for _, w := range rows.Weights {
			total += batch.Count(float64(w))
		}
	}
	if total == 0 {
		return nil, nil
	}
	e := &plan.Expansion{Holdout: holdout, Fold: fold, GroupShards: 1}
	e.MaxWeight = max(1, total/max(minCopies, copiesPerRow*m.Rows))
	e.ShardRows = plan.ShardRows(total / e.MaxWeight)
	if m.Rows <= GroupRows && nonzeros <= groupNonzeros {
		e.GroupShards = len(m.Shards)
	}
	for n := range len(m.Shards) / e.GroupShards {
		g, err := expandGroup(ctx, data, e, n)
		if err != nil {
			return nil, err
		}
		g.countInto(e)
	}
	return e, nil
}

// expandedGroup holds the rows of consecutive shards, and their shuffled copies.
type expandedGroup struct {
	number int
	rows   batch.CSR
	copies []plan.Copy
}

func expandGroup(ctx context.Context, data Dataset, e *plan.Expansion, number int) (*expandedGroup, error) {
	g := &expandedGroup{number: number}
	for i := range e.GroupShards {
		rows, err := data.Load(ctx, param.ShardID(number*e.GroupShards+i), nil)
		if err != nil {
			return nil, err
		}
		g.rows.Add(rows, func(int) bool { return true })
	}
	g.copies = e.Copies(data.Manifest(), &g.rows)
	return g, nil
}

func (g *expandedGroup) countInto(e *plan.Expansion) {
	e.Groups = append(e.Groups, int64(len(g.copies)))
	for shard := range slices.Chunk(g.copies, int(e.ShardRows)) {
		folds := make([]uint8, len(shard))
		for i, c := range shard {
			folds[i] = c.Fold
			if c.Fold != plan.FoldHeldOut {
				e.TrainCopies++
				e.TrainRows += c.Weight
				e.TrainNonzeros += float64(c.Weight * int64(g.rows.Offsets[c.Row+1]-g.rows.Offsets[c.Row]))
			}
		}
		e.FoldCounts = plan.AppendFoldCounts(e.FoldCounts, folds)
	}
}

// appendCopies appends copies of some rows to dst, with their weights times a factor.
func appendCopies(dst, rows *batch.CSR, copies []plan.Copy, factor float64) {
	for _, c := range copies {
		last := dst.Rows()
		dst.AddSampled(rows, int(c.Row))
		dst.Weights[last] = float32(float64(c.Weight) * factor)
		dst.Folds = append(dst.Folds[:last], c.Fold)
	}
}

// Sample appends about size training rows, drawn by count and shuffled. Each gets the mean weight of a copy.
// There are fewer if they would have more than about nonzeros values.
func Sample(ctx context.Context, data Dataset, dst *batch.CSR, e *plan.Expansion, size int, nonzeros float64) error {
	m := data.Manifest()
	drawn := &batch.CSR{Offsets: []uint32{0}}
	share := min(1, float64(size)/float64(e.TrainRows), nonzeros/e.TrainNonzeros)
	for rows, err := range data.LoadAll(ctx) {
		if err != nil {
			return err
		}
		appendCopies(drawn, rows, e.Sample(m, rows, share), 1)
	}
	order := make([]plan.Copy, drawn.Rows())
	for i, fold := range drawn.Folds {
		order[i] = plan.Copy{Row: int32(i), Fold: fold, Weight: 1}
	}
	plan.Shuffle(order, 0)
	appendCopies(dst, drawn, order, e.MeanWeight())
	return nil
}

// Rows loads the shards of an expansion. It is safe for concurrent use.
type Rows struct {
	data     Dataset                       // the rows before they are repeated
	manifest *plan.Manifest                // expanded
	starts   []int64                       // the first row of each group
	cache    *rowcache.Cache               // has the shards of the expanded manifest
	recent   atomic.Pointer[expandedGroup] // the group that was expanded last, or nil
	first    sync.Once                     // expands the first group
}

// NewRows returns the rows of the Expansion in the data's manifest. It keeps up to cacheBytes of them in memory.
func NewRows(data Dataset, cacheBytes int64) *Rows {
	x := &Rows{data: data, manifest: data.Manifest().Expanded(), starts: []int64{0}, cache: rowcache.New(cacheBytes)}
	for i, copies := range x.manifest.Expansion.Groups {
		x.starts = append(x.starts, x.starts[i]+copies)
	}
	return x
}

// Load is like datashard.Loader.Load, for a shard of the expanded manifest.
func (x *Rows) Load(ctx context.Context, id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	// Expand the first group only once, since all workers start with it and it may be large. An error is ignored here,
	// because the load below meets it again.
	x.first.Do(func() {
		g, _ := expandGroup(ctx, x.data, x.manifest.Expansion, 0)
		x.recent.Store(g)
	})
	return x.cache.Get(ctx, int(id), func() (_ *batch.CSR, err error) {
		s := x.manifest.Shards[id]
		g := x.recent.Load()
		next, _ := slices.BinarySearch(x.starts, s.FirstRow+1)
		if g == nil || g.number != next-1 {
			if g, err = expandGroup(ctx, x.data, x.manifest.Expansion, next-1); err != nil {
				return nil, err
			}
			x.recent.Store(g)
		}
		rows := &batch.CSR{FirstRow: s.FirstRow, Offsets: []uint32{0}}
		appendCopies(rows, &g.rows, g.copies[s.FirstRow-x.starts[g.number]:][:s.Rows], 1)
		return rows, nil
	})
}

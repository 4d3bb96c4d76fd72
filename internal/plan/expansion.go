package plan

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Expansion describes how aggregated rows, whose weights count identical observations (single rows), are expanded into
// the rows that a job trains on (docs/adr/0045-counts.md). A row's count is divided among the folds as its observations
// would be, and each fold's share becomes weighted copies of the row. The copies from a group of shards are shuffled,
// and cut into new shards.
type Expansion struct {
	Holdout float64 // as in job.Data
	Fold    int
	// MaxWeight is the most single rows that a copy stands for. It bounds the number of copies.
	MaxWeight int64
	// GroupShards is the number of the data's shards in a group, and ShardRows the most rows of a new shard.
	GroupShards int
	ShardRows   int64
	Groups      []int64 // the number of copies in each group
	FoldCounts  []byte  // of the new shards, as in Folds.Counts
	// TrainCopies is the number of copies that are trained on. TrainRows and TrainNonzeros count the single rows that
	// they stand for, and the nonzeros of those.
	TrainCopies, TrainRows int64
	TrainNonzeros          float64
}

// Copy is a row of an Expansion.
type Copy struct {
	Row    int32 // within its group
	Fold   uint8
	Weight int64
}

// MeanWeight returns how many single rows a training row stands for on average.
func (e *Expansion) MeanWeight() float64 { return float64(e.TrainRows) / float64(e.TrainCopies) }

// Copies returns the shuffled copies of a group's rows. m is the manifest of the data.
func (e *Expansion) Copies(m *Manifest, rows *batch.CSR) (copies []Copy) {
	for i := range rows.Rows() {
		for fold, n := range e.divide(m, rows, i) {
			parts := (n + e.MaxWeight - 1) / e.MaxWeight
			for k := range parts {
				copies = append(copies, Copy{int32(i), uint8(fold), (n + k) / parts})
			}
		}
	}
	Shuffle(copies, rows.FirstRow)
	return copies
}

// Shuffle puts copies in a random order.
func Shuffle(copies []Copy, seed int64) {
	shuffle(newGenerator(forRows, uint64(seed)), copies)
}

// Sample draws each single training row of some rows with a probability.
func (e *Expansion) Sample(m *Manifest, rows *batch.CSR, p float64) (copies []Copy) {
	g := newGenerator(forSamples, uint64(rows.FirstRow))
	for i := range rows.Rows() {
		shares := e.divide(m, rows, i)
		for fold, n := range shares[:FoldHeldOut] {
			for range g.binomial(n, p) {
				copies = append(copies, Copy{int32(i), uint8(fold), 1})
			}
		}
	}
	return copies
}

// divide returns how many of the single rows of row i are in each fold.
func (e *Expansion) divide(m *Manifest, rows *batch.CSR, i int) (shares [FoldHeldOut + 1]int64) {
	row, n := rows.FirstRow+int64(i), batch.Count(float64(rows.Weights[i]))
	switch split := m.Folds != nil; {
	case m.IsBad(row) || split && rows.Folds[i] == FoldUnused:
		return shares
	case split && (rows.Folds[i] == FoldHeldOut || len(m.Folds.Cuts) > 0):
		shares[rows.Folds[i]] = n
		return shares
	case split: // all training rows have the same split key, so their folds are drawn at random
	default:
		shares[FoldHeldOut] = HeldOutCount(row, n, m.Rows, e.Holdout, e.Fold)
	}
	Deal(shares[1:FoldHeldOut], n-shares[FoldHeldOut], row)
	return shares
}

// HeldOutCount is HeldOut for a row that stands for n single rows: it returns how many of them are held out. rows is
// the number of rows of the dataset.
func HeldOutCount(row, n, rows int64, fraction float64, fold int) (held int64) {
	// Up to this count each observation is assigned by itself, so that different values of data.fold never overlap.
	const few = 16
	if n > few {
		g := newGenerator(forHoldout, uint64(row), uint64(fold))
		return g.binomial(n, fraction)
	}
	for k := range n {
		if HeldOut(row+k*rows, fraction, fold) {
			held++
		}
	}
	return held
}

// Deal divides the count n of the row at a position among shares that are 0: a draw from the multinomial distribution.
func Deal(shares []int64, n, row int64) {
	g := newGenerator(forParts, uint64(row))
	for ; n > 32*int64(len(shares)); shares = shares[1:] {
		shares[0] = g.binomial(n, 1/float64(len(shares)))
		n -= shares[0]
	}
	for range n {
		shares[g.below(len(shares))]++
	}
}

// binomial draws the number of successes in n trials: by the gaps between them if they are few, and otherwise
// from the normal approximation.
func (g *splitMix64) binomial(n int64, p float64) (k int64) {
	mean := float64(float64(n) * p)
	switch {
	case mean <= 0:
		return 0
	case p > 0.5:
		return n - g.binomial(n, 1-p)
	case mean > 30:
		z := -6.0
		for range 12 {
			z += g.uniform()
		}
		return max(0, min(n, int64(math.Round(mean+float64(z*math.Sqrt(mean*(1-p)))))))
	}
	for trials, failure := 0.0, min(linalg.Log(1-p), -p); ; k++ {
		trials += math.Floor(linalg.Log(g.uniform())/failure) + 1
		if trials > float64(n) {
			return k
		}
	}
}

// uniform returns a number in (0, 1].
func (g *splitMix64) uniform() float64 { return float64(float64(g.next()>>11+1) / (1 << 53)) }

// Expanded returns the manifest of the rows that a job trains on: m itself, unless it has an Expansion.
func (m *Manifest) Expanded() *Manifest {
	e, out := m.Expansion, *m
	if e == nil {
		return m
	}
	out.Rows, out.Shards, out.Bad = 0, nil, nil
	for _, copies := range e.Groups {
		for left := copies; left > 0; left -= e.ShardRows {
			s := Shard{ID: param.ShardID(len(out.Shards)), FirstRow: out.Rows, Rows: min(left, e.ShardRows)}
			out.Shards, out.Rows = append(out.Shards, s), out.Rows+s.Rows
		}
	}
	return &out
}

// HasFolds reports whether training rows come with their folds. Otherwise these follow from their positions.
func (m *Manifest) HasFolds() bool { return m.Folds != nil || m.Expansion != nil }

package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gonum.org/v1/gonum/stat"

	"parley/datashard"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/predict/offline"
)

// Importance is the permutation importance of an input column, or of a feature of sparse rows.
type Importance struct {
	Column string `json:"column"`
	Metric string `json:"metric"`
	// Importance is by how much the metric rises when the column's values are shuffled among the rows: the mean of several
	// permutations. Std is their standard deviation.
	Importance float64 `json:"importance"`
	Std        float64 `json:"std"`
}

// sample is rows in memory, of which one column can be shuffled. It is safe for concurrent use.
type sample interface {
	rows() int
	columns() []string
	// shuffled returns a function that makes the features of the rows from first to end, where row i has the value of
	// row from[i] in a column. Its result is valid until it is called again.
	shuffled(column int) func(from []int32, first, end int) *batch.CSR
}

// These limit the work of permutation importance. Each column is scored on about importanceRows rows, summed over its
// permutations, or on fewer if all columns together would need more than importanceValues feature values.
const (
	importanceRows   = 150_000
	importanceValues = 200_000_000
	leastSampleRows  = 2048
	leastRepeats     = 3
	mostRepeats      = 10
)

func (e *Evaluator) addImportance(ctx context.Context, r *Result) error {
	m := e.models[0]
	s, budget, err := m.readSample(ctx, func(format string, values ...any) {
		r.Warnings = append(r.Warnings, param.Warningf("importance", format, values...))
	})
	if err != nil {
		return err
	}
	name := lossOf(m.Scorer).Metrics[0]
	if _, has := r.Metrics["rmse"]; has && name != "loss" {
		name = "rmse"
	}
	repeats := min(max(int(budget)/max(s.rows(), 1), leastRepeats), mostRepeats)
	columns := s.columns()
	if len(columns) == 0 {
		return nil
	}
	metrics, err := m.measure(s.shuffled(0), buffer.Sequence[int32](s.rows()))
	if err != nil {
		return err
	}
	base, defined := metrics[name]
	if !defined {
		return param.Errorf(param.Invalid, "--importance: %s is undefined on these rows", name)
	}
	orders := permutations(s.rows(), repeats)
	err = offline.InOrder(ctx, len(columns), func(ctx context.Context, c int) (Importance, error) {
		features, rises := s.shuffled(c), make([]float64, repeats)
		for i, from := range orders {
			metrics, err := m.measure(features, from)
			if err != nil {
				return Importance{}, err
			}
			x, defined := metrics[name]
			if rises[i] = x - base; !defined {
				return Importance{}, fmt.Errorf("--importance: %s is not finite when %s is shuffled", name, columns[c])
			}
		}
		// Without weights, the order of gonum's sum would depend on the address of the slice.
		mean, deviation := stat.MeanStdDev(rises, slices.Repeat([]float64{1}, repeats))
		return Importance{columns[c], name, mean, deviation}, nil
	}, func(i Importance) error {
		r.Importance = append(r.Importance, i)
		return nil
	})
	slices.SortStableFunc(r.Importance, func(a, b Importance) int { return cmp.Compare(b.Importance, a.Importance) })
	return err
}

// readSample returns the rows to shuffle, and how many rows each column may be scored on.
func (m *subject) readSample(ctx context.Context, warn func(string, ...any)) (s sample, budget int64, err error) {
	set := m.data.Data()
	width, err := set.RowWidth(ctx)
	if err != nil {
		return nil, 0, err
	}
	columns := min(m.Stored.Columns, maxSparseFeatures)
	if !set.Schema().Sparse() {
		columns = int64(len(set.Transform().Inputs()))
	}
	budget = min(importanceValues/(width*max(columns, 1)), importanceRows)
	rows := max(budget/leastRepeats, leastSampleRows)
	if rows < m.data.Rows {
		warn("importance is measured on a sample of about %d rows", rows)
	}
	if set.Schema().Sparse() {
		s, err = readSparseSample(ctx, m, rows, warn)
	} else {
		s, err = readTableSample(ctx, set, rows)
	}
	return s, budget, err
}

// measure returns the metrics of a sample under the permutation from. Rank metrics such as AUC are left out.
func (m *subject) measure(features func(from []int32, first, end int) *batch.CSR, from []int32) (_ map[string]float64, err error) {
	var sum metric.Summary
	var outcomes []metric.Outcome
	for first := 0; first < len(from); first += offline.BatchRows {
		if outcomes, err = m.Outcomes(outcomes[:0], features(from, first, min(first+offline.BatchRows, len(from))), m.threshold); err != nil {
			return nil, err
		}
		for i := range outcomes {
			sum.Add(&outcomes[i])
		}
	}
	return sum.Metrics(), nil
}

// permutations returns random orders of n rows. All columns use the same ones, which makes their differences less noisy.
func permutations(n, count int) (all [][]int32) {
	for k := range count {
		order := buffer.Sequence[int32](n)
		for i := n - 1; i > 0; i-- {
			j := linalg.Mix(uint64(k+1)<<32|uint64(i)) % uint64(i+1)
			order[i], order[j] = order[j], order[i]
		}
		all = append(all, order)
	}
	return all
}

// readPieces reads a sample of the rows, calls keep with each of its batches, and returns the results in order.
func readPieces[T any](ctx context.Context, set *datashard.Loader, rows int64, keep func(b *offline.Batch, good []int) *T) ([]*T, error) {
	pieces := make([]*T, datashard.SamplePieces)
	err := set.ReadSample(ctx, rows, true, func(piece int, b *offline.Batch, good []int) { pieces[piece] = keep(b, good) })
	return slices.DeleteFunc(pieces, func(p *T) bool { return p == nil }), err
}

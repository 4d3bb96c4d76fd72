package lanczos

import (
	"parley/internal/linalg"
	"parley/internal/rows/batch"
	"parley/internal/storage/record"
	"parley/trainer"
)

// centering corrects a worker's product with its sparse rows A, so that it equals the product with the centered rows A
// - 1·μᵀ, which are never formed:
//
//	Y = A·P - 1·(μᵀP),  W = AᵀY - μ·(1ᵀY)
//
// Both differences are taken in float64. Subtracting n·μ·μᵀP from the float32 products on the ranges would be simpler,
// but loses all digits of a column whose mean is thousands of times its standard deviation.
type centering struct {
	mean  []float64 // the column means μ; without model.center all three fields are empty
	shift []float64 // -μᵀP
	total []float64 // -1ᵀY of the rows so far
}

// newCentering returns the centering for a panel of n columns.
func newCentering(mean []float64, panel []float32, n int) centering {
	if len(mean) == 0 {
		return centering{}
	}
	c := centering{mean, make([]float64, n), make([]float64, n)}
	for i, m := range mean {
		for j, x := range panel[i*n : (i+1)*n] {
			c.shift[j] -= float64(m * float64(x))
		}
	}
	return c
}

// observe subtracts further rows of Y from c.total.
func (c centering) observe(y []float32) {
	for n := len(c.total); n > 0 && len(y) > 0; y = y[n:] {
		for j, x := range y[:n] {
			c.total[j] -= float64(x)
		}
	}
}

// sumColumns returns a worker's contribution to stageMean: the weighted sums of the columns, the total weight, and
// the totals.
func (p *hostWorkers) sumColumns(a trainer.Assignment, totals []float32) (*trainer.Contribution, error) {
	sums, total := make([]float64, p.rows()), 0.0
	c := &trainer.Contribution{Scalars: len(sums) + 1 + len(totals)/2}
	err := p.EachShard(a, func(rows *batch.CSR, trains func(i int) bool) {
		for i := range rows.Rows() {
			if trains(i) {
				index, values, _ := rows.Known(i, int(p.Plan.Train.Columns))
				weight := rowWeight(p.Plan, rows, i)
				linalg.ScatterAxpy(sums, index, values, weight)
				total += weight
				c.Rows++
			}
		}
	})
	for _, span := range p.Plan.Ranges {
		own := sums[int(span.Lo)/p.Plan.Width : int(span.Hi)/p.Plan.Width]
		c.Parts = append(c.Parts, append(record.Fields{own, &total}.Append(nil), totals...))
	}
	return c, err
}

// setMean computes the column means from the totals of sumColumns. In an update (see update.go), the totals are
// followed by the diagonal of D, and the mean is over both the earlier and the new rows.
func (t *rangeState) setMean(totals []float64) {
	k, rows, earlierRows := t.method.Topics, max(totals[t.rows], tiny), 0.0
	if t.method.Update {
		earlierRows = totals[len(totals)-1]
	}
	for i, sum := range totals[:t.columns] {
		t.mean[i] = sum / rows
		if t.method.Update {
			earlier := &t.earlier[i*(k+1)+k]
			t.mean[i] = (sum + float64(earlierRows*float64(*earlier))) / (rows + earlierRows)
			*earlier = float32(float64(*earlier) - t.mean[i])
		}
	}
	if 0 <= t.values && t.values < t.rows {
		t.mean[t.values] = rows + earlierRows
	}
}

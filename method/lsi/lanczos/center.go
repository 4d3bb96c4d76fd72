package lanczos

import (
	"parley/internal/linalg"
	"parley/internal/rows/batch"
	"parley/internal/storage/record"
	"parley/trainer"
)

// This file implements model.center, which makes the decomposition a principal component analysis. A first pass,
// stageMean, finds the mean of each column: workers call sumColumns, and ranges call setMean. In later passes, workers
// correct their products by a centering.
//
// The product is W = AᵀA·P, where A has the rows of the data, and P, the panel, has the few vectors that a pass
// multiplies. P and the ranges' matrices have a row for each column of the data, and two more in which the model saves
// its singular values and residuals. A range has t.rows of these rows, of which the first t.columns belong to columns
// of the data. The model has Plan.Width parameters for each: one for each topic, and then the mean.

// centering corrects a worker's product with its sparse rows A, so that it equals the product with the centered rows
// A - 1·μᵀ. These would be dense, and are never formed:
//
//	Y = A·P - 1·(μᵀP),  W = AᵀY - μ·(1ᵀY)
//
// Both differences are taken in float64. Subtracting n·μ·μᵀP from the float32 products on the ranges would be simpler,
// but loses all digits of a column whose mean is thousands of times its standard deviation.
//
// Without model.center all fields are nil.
type centering struct {
	// mean has the column means μ.
	mean []float64
	// shift is -μᵀP, from which each row of Y starts. It has an element for each column of P.
	shift []float64
	// total is -1ᵀY, the negated sum of the rows of Y so far.
	total []float64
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

// sumColumns returns a worker's contribution to stageMean. The part for a range has the weighted sums of its columns,
// the total weight of the rows, and then totals, the encoded float64s with which every contribution to a pass ends
// (hostWorkers.totals).
func (p *hostWorkers) sumColumns(a trainer.Assignment, totals []float32) (*trainer.Contribution, error) {
	sums := make([]float64, p.rows())
	total := 0.0
	c := &trainer.Contribution{Scalars: len(sums) + 1 + len(totals)/2}
	err := p.EachShard(a, func(rows *batch.CSR, trains func(i int) bool) {
		for i := range rows.Rows() {
			if trains(i) { // the row is a training row
				// Known leaves out the columns that the model does not have. The weight is the row's sample weight.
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

// setMean computes the column means from the sum of the workers' results of sumColumns. In an update of an earlier
// model (see update.go), the last element of that sum is the total weight of the earlier rows, and t.earlier has the
// earlier parameters. The mean is then over both the earlier and the new rows. The earlier mean is replaced by its
// difference from the new one, which later passes need to center the earlier rows anew.
func (t *rangeState) setMean(totals []float64) {
	k := t.method.Topics
	rows := max(totals[t.rows], tiny)
	earlierRows := 0.0
	if t.method.Update {
		earlierRows = totals[len(totals)-1]
	}
	for i, sum := range totals[:t.columns] {
		t.mean[i] = sum / rows
		if t.method.Update {
			// A row of t.earlier has the k topics, and then the mean.
			earlier := &t.earlier[i*(k+1)+k]
			t.mean[i] = (sum + float64(earlierRows*float64(*earlier))) / (rows + earlierRows)
			*earlier = float32(float64(*earlier) - t.mean[i])
		}
	}
	// The model saves the total weight in the row of the singular values, for a later update. valuesRow is out of
	// bounds on the ranges that do not have that row.
	if 0 <= t.valuesRow && t.valuesRow < t.rows {
		t.mean[t.valuesRow] = rows + earlierRows
	}
}

package scaling

import (
	"cmp"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/gram"
	"parley/internal/rows/batch"
)

// IllConditioning describes rows on which the loss of a linear model is nearly flat in a direction that matters, even
// after standardization. A solver's steps then gain little long before it has reached the optimum.
type IllConditioning struct {
	// Ratio is a column's sum of squares, divided by the part of it that the model has to learn from. It estimates the
	// condition number of the Hessian.
	Ratio float64
	// Outliers says that a few huge values make up the other part. Otherwise other columns explain it.
	Outliers bool
}

// ExceedsPrecision reports whether rounding to float32 can hide from a solver what is left to gain, at any tolerance.
// experiments/differential/convergence.py checks the limits.
func (c *IllConditioning) ExceedsPrecision(exactHessian bool) bool {
	limit := 1e8
	if c.Outliers {
		limit = 1e5
	}
	if exactHessian {
		limit *= 100
	}
	return c.Ratio > limit
}

// Rows count as ill-conditioned from these values of Ratio on.
const leastOutlierRatio, leastCollinearRatio = 1e3, 1e4

// CheckConditioning returns nil unless the sample of a linear job is ill-conditioned. It looks at the columns in
// s.Frequent.
func CheckConditioning(j *job.Job, sample *Sample, s *Statistics) *IllConditioning {
	if len(s.Frequent) == 0 {
		return nil
	}
	ratios := outlierRatios(sample, s)
	if j.Model.RowLoss().IsLeastSquares() { // its curvature is constant, so scaling makes up for a single such column
		ratios = ratios[min(1, len(ratios)):]
	}
	if len(ratios) > 0 && ratios[0] >= leastOutlierRatio {
		return &IllConditioning{Ratio: ratios[0], Outliers: true}
	}
	// A search for the penalty keeps it as strong as the solver needs, and L1 drops one of two nearly equal columns.
	if j.Auto != nil && j.Auto.L2 && !j.Auto.Given || j.Model.L1 > 0 {
		return nil
	}
	ratio := collinearRatio(sample, s, j.Model.L2)
	if ratio < leastCollinearRatio {
		return nil
	}
	return &IllConditioning{Ratio: ratio}
}

// CheckLargest returns nil unless the largest value of all rows, which the sample may lack, makes them ill-conditioned.
func (s *Statistics) CheckLargest(column uint32, value float64, rows int64) *IllConditioning {
	c := find(s.Columns, s.Rest, column)
	z := (value - c.Center) / c.Scale
	ratio := z * z / float64(rows)
	if ratio < leastOutlierRatio || !slices.Contains(s.Frequent, column) {
		return nil
	}
	return &IllConditioning{Ratio: ratio, Outliers: true}
}

// slots returns, for each position in Used, 1 + that column's position among some used columns, or else 0.
func (s *Sample) slots(columns []uint32) []uint16 {
	slots := make([]uint16, len(s.Used())+1)
	for i, place := range s.index.Of(nil, columns) {
		slots[place] = uint16(1 + i)
	}
	return slots
}

// outlierRatios returns the Ratio of each column that has only a few huge values, in descending order.
func outlierRatios(sample *Sample, s *Statistics) (ratios []float64) {
	const othersPerOutlier = 50
	if len(s.Columns) == 0 { // huge values would have given their column a scale of its own
		return nil
	}
	rows, places, slots := sample.Rows, sample.Places(), sample.slots(s.Frequent)
	sums := make([]struct{ all, rest, outliers, others float64 }, 1+len(s.Frequent))
	for i, x := range rows.Values {
		sums[slots[places[i]]].all += float64(float64(x) * float64(x))
	}
	for i, x := range rows.Values {
		sum, square := &sums[slots[places[i]]], float64(float64(x)*float64(x))
		if square*leastOutlierRatio > sum.all {
			sum.outliers++
		} else if x != 0 {
			sum.rest, sum.others = sum.rest+square, sum.others+1
		}
	}
	for _, sum := range sums[1:] {
		if sum.others > othersPerOutlier*sum.outliers {
			ratios = append(ratios, sum.all/sum.rest)
		}
	}
	slices.SortFunc(ratios, func(a, b float64) int { return cmp.Compare(b, a) })
	return ratios
}

// collinearRatio regresses the label on the numeric columns, with the penalty l2. It returns the largest Ratio of a column
// that predicts the label significantly, given the columns before it. Copies that only add noise thus do not count.
func collinearRatio(sample *Sample, s *Statistics, l2 float64) float64 {
	columns := numericColumns(sample, s)
	n := len(columns) + 2
	rows := min(sample.Rows.Rows(), max(2*n, min(1<<13, 1<<27/(n*n)))) // the work is rows·n²/2
	ratio, largest := regressLabel(sample, s, columns, l2, rows)
	if ratio < leastCollinearRatio && largest >= leastCollinearRatio && rows < sample.Rows.Rows() {
		ratio, _ = regressLabel(sample, s, columns, l2, min(sample.Rows.Rows(), 16*rows)) // a weak signal needs more rows
	}
	return ratio
}

// regressLabel is collinearRatio for a number of rows. largest also counts the columns that are not significant.
func regressLabel(sample *Sample, s *Statistics, columns []uint32, l2 float64, rows int) (ratio, largest float64) {
	const leastChiSquared, dependent = 12, 1e-14
	n := len(columns) + 2
	matrix, diagonal := centeredGram(sample, s, columns, rows), make([]float64, n)
	for i := 1; i < n-1; i++ {
		matrix[i][i] += float64(l2 * float64(rows))
		diagonal[i] = matrix[i][i]
	}
	// A squared pivot of the Cholesky factor is what the earlier columns leave unexplained of a column. The factor's last
	// row has the label's component along each such remainder, and then the norm of its residual.
	matrix.Factor(dependent)
	label := matrix[n-1]
	noise := label[n-1] * label[n-1] / float64(max(1, rows-n))
	for i, row := range matrix[:n-1] {
		if label[i]*label[i] > leastChiSquared*noise {
			ratio = max(ratio, diagonal[i]/(row[i]*row[i]))
		}
		if row[i] > 0 {
			largest = max(largest, diagonal[i]/(row[i]*row[i]))
		}
	}
	return ratio, largest
}

// numericColumns returns the frequent columns that have a value other than 1 in a tenth of the rows.
func numericColumns(sample *Sample, s *Statistics) (columns []uint32) {
	const mostRows, mostColumns = 256, 1024
	rows, counts := min(sample.Rows.Rows(), mostRows), map[uint32]int{}
	for i := range rows {
		index, values, _ := sample.Rows.Known(i*sample.Rows.Rows()/rows, int(sample.Columns))
		for at, x := range values {
			if x != 1 {
				counts[index[at]]++
			}
		}
	}
	columns = slices.DeleteFunc(slices.Clone(s.Frequent), func(c uint32) bool { return 10*counts[c] < rows })
	return columns[:min(len(columns), mostColumns, sample.Rows.Rows()/2)]
}

// centeredGram returns the Gram matrix of a constant, some columns and the label, over a number of evenly spaced rows.
func centeredGram(sample *Sample, s *Statistics, columns []uint32, rows int) linalg.Triangle {
	n, slots := len(columns)+2, sample.slots(columns)
	all, empty, row := make([]uint32, n), make([]float32, n), make([]float32, n)
	for i, c := range columns {
		all[1+i], empty[1+i] = uint32(1+i), -float32(find(s.Columns, 1, c).Center)
	}
	all[n-1] = uint32(n - 1)
	upper := make([]float64, (n+1)*(n+1)) // gram.Sum appends a constant of its own, but it has to come first here
	sum := gram.New(upper, n+1, 1)
	for i := range rows {
		i = i * sample.Rows.Rows() / rows
		index, values, _ := sample.Rows.Known(i, int(sample.Columns))
		copy(row, empty)
		for at, place := range sample.index.Of(nil, index) {
			row[slots[place]] += values[at]
		}
		row[0], row[n-1] = 1, sample.Rows.Labels[i]-float32(s.LabelMean)
		sum.Add(all, row, batch.Weight(sample.Rows.Weights, i)/s.MeanWeight)
	}
	sum.Finish()
	return linalg.LowerTriangle(linalg.Symmetric(n, func(i, j int) float64 { return upper[j*(n+1)+i] }), n)
}

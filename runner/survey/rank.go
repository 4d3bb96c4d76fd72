package survey

import (
	"math"
	"path"
	"slices"
	"strings"

	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/decimal"
)

// topics is the rule of thumb for clusters, sqrt(rows / 2), up to the default of model.topics. An SVD gets no more than
// the rank of its matrix.
func (d *jobDraft) topics() int {
	const tableComponents = 10 // enough to see how many components of a small table matter
	s, m := d.survey, &d.given.Model
	n, isSVD := min(max(int(math.Sqrt(float64(s.Rows)/2)), 2), 100), m.About().Values == kind.AnyValues
	switch {
	case s.Sparse != nil && isSVD:
		n = rank(s.sketch.columns(), m.Center, n)
	case s.Sparse != nil:
		n = min(n, int(s.Sparse.Used))
	case d.matrix != nil && isSVD:
		n = rank(d.sampledMatrix(), m.Center, max(n, tableComponents))
	case d.matrix != nil: // with as many topics as columns, each topic would be one column
		columns := len(d.sampledMatrix())
		n = min(n, columns, max(2, columns/2))
	case m.Center:
		n = min(n, int(s.Rows-s.BadRows)-1)
	}
	return max(n, 1)
}

// sampledMatrix returns the columns that the numbers and the most frequent categories have in the sampled rows.
func (d *jobDraft) sampledMatrix() (columns [][]float64) {
	numbers, categories := d.matrix.numbers, d.matrix.categories
	if features := d.given.Data.Features; slices.ContainsFunc(features, func(f job.Feature) bool { return f.Ignore == "" }) {
		numbers = d.listed(func(f job.Feature) string { return f.Numeric })
		categories = d.listed(func(f job.Feature) string { return f.Category })
	}
	ignored, standardizes := d.listed(func(f job.Feature) string { return f.Ignore }), d.standardizes()
	for _, c := range numbers {
		if !slices.Contains(ignored, c) {
			columns = append(columns, filled(c.sample, standardizes))
		}
	}
	for _, c := range categories {
		for _, v := range c.Top {
			columns = append(columns, screening.OneHot(c.sample.Texts, v.Text))
		}
	}
	return columns
}

// listed returns the inputs that the user's data.features name under one key.
func (d *jobDraft) listed(key func(job.Feature) string) []*Column {
	var patterns []string
	for _, f := range d.given.Data.Features {
		if key(f) != "" {
			patterns = append(patterns, f.Columns()...)
		}
	}
	return slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool {
		return c.Name == "" || !slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := path.Match(pattern, c.Name) // the job reports a malformed pattern
			return matches || pattern == c.Name || pattern == c.vector
		})
	})
}

// filled returns the sampled numbers or booleans, with their mean in place of all other cells.
func filled(s profile.Cells, standardize bool) []float64 {
	values := slices.Clone(s.Numbers)
	if values == nil {
		digits := strings.NewReplacer("false", "0", "true", "1")
		values = buffer.Map(s.Texts, func(text string) float64 {
			if x, ok := decimal.Float64([]byte(digits.Replace(strings.ToLower(text)))); ok {
				return x
			}
			return math.NaN()
		})
	}
	known := slices.DeleteFunc(slices.Clone(values), math.IsNaN)
	if len(known) == 0 || standardize && stats.IsConstant(slices.Min(known), slices.Max(known)) {
		return make([]float64, len(values))
	}
	if standardize {
		return screening.Standardized(values)
	}
	mean := linalg.Sum(known) / float64(len(known))
	for i, x := range values {
		if math.IsNaN(x) {
			values[i] = mean
		}
	}
	return values
}

// rank returns the numerical rank of a matrix, up to most, by Gram-Schmidt with column pivoting. It overwrites the
// columns. It errs on the low side, since a job with too many topics fails.
func rank(columns [][]float64, center bool, most int) int {
	const negligible = 1e-10 // as a share of the sum of squares, this is well above the rounding errors of float32
	for i := 0; center && i < len(columns); i++ {
		mean := linalg.Sum(columns[i]) / float64(len(columns[i]))
		for row := range columns[i] {
			columns[i][row] -= mean
		}
	}
	squares := buffer.Map(columns, func(c []float64) float64 { return linalg.Dot(c, c) })
	least := negligible * linalg.Sum(squares)
	for found := range min(most, len(columns)) {
		largest := slices.Max(squares)
		if !(largest > least) {
			return found
		}
		pivot := slices.Clone(columns[slices.Index(squares, largest)])
		for i, c := range columns {
			linalg.AddScaled(c, pivot, -linalg.Dot(c, pivot)/largest)
			squares[i] = linalg.Dot(c, c)
		}
	}
	return min(most, len(columns))
}

// sketchSize is well above the most topics of a draft. It is prime, so that regularly spaced columns do not collide.
const sketchSize = 251

// sparseSketch folds sparse rows into a small dense matrix, whose rows are means of rows, and whose columns are sums of
// columns. Its rank cannot exceed that of the data, whether both are centered or not.
type sparseSketch struct {
	sums   [sketchSize][sketchSize]float64
	counts [sketchSize]float64 // of the rows in each sum
	rows   uint64
}

func (s *sparseSketch) add(columns []uint32, values []float32) {
	row := s.rows
	if row >= sketchSize {
		row = linalg.Mix(row) % sketchSize
	}
	s.rows++
	s.counts[row]++
	for i, column := range columns {
		s.sums[row][column%sketchSize] += float64(values[i])
	}
}

func (s *sparseSketch) columns() [][]float64 {
	columns := make([][]float64, sketchSize)
	for row := range min(s.rows, sketchSize) {
		for i, sum := range s.sums[row] {
			columns[i] = append(columns[i], sum/s.counts[row])
		}
	}
	return columns
}

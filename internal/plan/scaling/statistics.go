package scaling

import (
	"cmp"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

// Statistics describe a sample of the training rows. Means are weighted, so rows of weight 0
// count for nothing.
type Statistics struct {
	// Rows is the size of the sample. Effective is Kish's effective sample size divided by Rows. It can exceed 1 if
	// each training row stands for several observations (see Sample.Expanded).
	Rows       int64
	Effective  float64
	MeanWeight float64
	Weighted   bool
	Weightless float64 `json:",omitempty"` // the share of rows of weight 0

	LabelMean, LabelDeviation float64
	// Rate is the sum of the labels over that of the exposures. Dispersion is the Pearson dispersion of a Poisson model
	// with that constant rate, and Deviance half its mean deviance. Events counts the rows with a positive label.
	Rate, Dispersion, Deviance float64
	Events                     int64
	// Curvature is the mean Fisher information of a margin, for gamma and tweedie. Dispersion and Deviance then refer
	// to that family instead of Poisson.
	Curvature float64 `json:",omitempty"`
	// For quantile regression, LabelQuantile is the null model, Spread the median distance of the other labels
	// from it, and Deviance its loss in units of Spread.
	LabelQuantile float64    `json:",omitempty"`
	Spread        float64    `json:",omitempty"`
	Offset        *RowOffset `json:",omitempty"`
	// Null is set for a custom loss. The statistics above are then those of its reference loss.
	Null *objective.NullFit `json:",omitempty"`
	// Roles has the param.ColumnRole of each column, for jobs with model.inference.
	Roles string `json:",omitempty"`
	// Classes has the total weight of each distinct label, in units of rows. It is nil if Sample.Labels is.
	Classes []float64 `json:",omitempty"`

	// Used counts the columns that occur in the sample. Nonzeros is the mean number of nonzeros in a row, and Squares
	// is the mean of that number's square.
	Used              int64
	Nonzeros, Squares float64
	// Columns lists the columns that need a center, or a scale other than Rest, in ascending order.
	Columns []Column `json:",omitempty"`
	Rest    float64
	// Documents says that the rows look like normalized documents, and are scaled as a whole.
	Documents bool `json:",omitempty"`
	Dense     bool `json:",omitempty"` // see Sample.Dense
	// Imprecise are the columns whose spread is near the resolution of float32.
	Imprecise  []uint32     `json:",omitempty"`
	Categories []ColumnSpan `json:",omitempty"`
	// WeakTrends are the columns of time trends that hardly correlate with the label.
	WeakTrends []uint32 `json:",omitempty"`
	// Drifts is the result of LabelsDrift, for a job with model.start_from and a split by time.
	Drifts bool `json:",omitempty"`
	// Frequent are the columns that occur in the most rows, the most frequent first.
	Frequent []uint32 `json:",omitempty"`
	Traffic  *Traffic `json:",omitempty"`
	// Precision is the L2 strength times the rows that package pilot has chosen, or 0 for the default.
	Precision float64 `json:",omitempty"`
	// RateFactor multiplies the default learning rate, unless it is 0. AttainableGain is a lower bound on the mean loss
	// that a linear model can save against the null model, or 0. Package pilot sets both.
	RateFactor     float64 `json:",omitempty"`
	AttainableGain float64 `json:",omitempty"`
	// Optimum is an upper bound on the loss of a converged linear model, as a share of the null model's loss. It is 0
	// if unknown. Package selfcheck sets it.
	Optimum float64 `json:",omitempty"`
	// IllConditioned is nil unless CheckConditioning or CheckLargest has found something.
	IllConditioned *IllConditioning `json:",omitempty"`
}

// Sample holds some rows of a dataset, and what is known about their columns.
type Sample struct {
	// Rows has no rows that are held out or bad. Rows of weight 0 have no values.
	Rows *batch.CSR
	// Positions are those of the Rows in the data, unless the sample is Expanded.
	Positions []int64
	// HeldOut has some of the held-out rows in a warm start, and HeldOutPositions says where they are.
	HeldOut          batch.CSR
	HeldOutPositions []int64

	Columns int64
	Labels  []float32 // the distinct ones, ascending; nil if there are too many
	// Raw says that every column may have an arbitrary unit, and so may need scaling. Otherwise only the columns in
	// Numbers do, and the others are one-hot, terms or standardized already.
	Raw        bool
	Numbers    []uint32
	Categories []ColumnSpan // one-hot features of which each row has exactly one column
	// Dense says that the data is a table of many numeric columns, which full-batch methods can read as coded blocks.
	Dense bool
	// Power and Quantile are the variance power and the quantile of the job's model, or 0.
	Power, Quantile float64
	Offset          *RowOffset // see RemoveOffset
	// Expanded says that each training row of counts has been expanded into single observations. The weight of a
	// sampled row is then the number of observations that a training row stands for.
	Expanded bool

	index        *batch.ColumnIndex
	used, places []uint32
}

// Used returns the distinct columns of the rows, ascending. The first call of Used or Places computes its result, and
// must not be concurrent with another. The rows must not change afterwards.
func (s *Sample) Used() []uint32 {
	if s.index == nil {
		s.index = batch.NewColumnIndex(s.Columns)
		for some := range slices.Chunk(s.Rows.Columns, 1<<20) { // in chunks, since sorting takes several copies of its input
			s.index.Mark(some)
		}
		s.used = s.index.Number()
	}
	return s.used
}

// Places returns the position in Used of each nonzero's column, or len(Used()) for a column beyond the model's.
func (s *Sample) Places() []uint32 {
	// If the rows have all of the model's columns and no others, as those of a dense matrix do, nothing moves.
	if used := s.Used(); int64(len(used)) == s.Columns && s.staysWithinColumns() {
		return s.Rows.Columns
	}
	if s.places == nil {
		s.places = s.index.Of(make([]uint32, 0, len(s.Rows.Columns)), s.Rows.Columns)
	}
	return s.places
}

// staysWithinColumns reports whether no row has a column beyond the model's.
func (s *Sample) staysWithinColumns() bool {
	for _, end := range s.Rows.Offsets {
		if end > 0 && int64(s.Rows.Columns[end-1]) >= s.Columns {
			return false
		}
	}
	return true
}

// Counts returns the number of rows that have each column of Used.
func (s *Sample) Counts() []uint32 {
	counts := make([]uint32, len(s.Used())+1)
	var places []uint32
	for some := range slices.Chunk(s.Rows.Columns, 1<<12) { // Places would allocate half the size of the sample
		places = s.index.Of(places[:0], some)
		for _, place := range places {
			counts[place]++
		}
	}
	return counts[:len(counts)-1]
}

// Frequent returns up to 1,024 columns that the most rows have, the most frequent first. Of a dense table it returns
// as many as a row has, and a few more, unless that exceeds the length of the longest usual embeddings. counts are those
// of Counts.
func (s *Sample) Frequent(counts []uint32) []uint32 {
	const leastRows, mostDense = 8, 4300
	used, most := s.Used(), 1024
	if n := len(s.Rows.Columns)/max(1, s.Rows.Rows()) + 64; s.Dense && n <= mostDense {
		most = max(most, n)
	}
	var places []uint32
	for place, n := range counts {
		if n >= leastRows {
			places = append(places, uint32(place))
		}
	}
	slices.SortFunc(places, func(a, b uint32) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b)) })
	return buffer.Map(places[:min(most, len(places))], func(place uint32) uint32 { return used[place] })
}

// MeasureBytes estimates the memory that Measure takes beside Used and Places.
func (s *Sample) MeasureBytes() int64 {
	if !s.Raw && len(s.Numbers) == 0 {
		return 0
	}
	used := len(s.Used())
	columns, varying := momentTableSize(used, len(s.Rows.Columns))
	return constantMomentBytes*int64(columns) + varyingMomentBytes*int64(varying) + 8*int64(used)
}

// Measure returns the statistics of a sample, or nil if its rows have no weight.
func Measure(sample *Sample) *Statistics {
	s := &Statistics{Rows: int64(sample.Rows.Rows()), Weighted: sample.Rows.Weights != nil, Rest: 1, Categories: sample.Categories, Offset: sample.Offset}
	if !s.measureRows(sample.Rows) {
		return nil
	}
	if sample.Expanded {
		s.Effective, s.Weighted = s.MeanWeight, false
	}
	s.measureLabels(sample.Rows, sample.Labels)
	if sample.Power > 1 {
		s.measureAmounts(sample.Rows, sample.Power)
	} else if sample.Quantile > 0 {
		s.measureQuantile(sample.Rows, sample.Quantile)
	}
	s.measureColumns(sample)
	return s
}

func (s *Statistics) measureRows(rows *batch.CSR) (weighs bool) {
	var sum, squares float64
	for i := range rows.Rows() {
		w, n := batch.Weight(rows.Weights, i), float64(rows.Offsets[i+1]-rows.Offsets[i])
		sum += w
		squares += float64(w * w)
		s.Nonzeros += n
		s.Squares += float64(n * n)
		if w == 0 {
			s.Weightless++
		}
	}
	if !(sum > 0) {
		return false
	}
	n := float64(s.Rows)
	s.Weightless /= n
	s.MeanWeight = sum / n
	s.Effective = float64(sum*sum) / squares / n
	s.Nonzeros /= n
	s.Squares /= n
	return true
}

func (s *Statistics) measureLabels(rows *batch.CSR, labels []float32) {
	class := make(map[float32]int, len(labels))
	for k, l := range labels {
		class[l] = k
	}
	s.Classes = make([]float64, len(labels))
	var m stats.Moments
	var counted, exposed, pearson, logs float64
	for i, label := range rows.Labels {
		w, y, e := batch.Weight(rows.Weights, i)/s.MeanWeight, float64(label), batch.Weight(rows.Exposure, i)
		if w == 0 {
			continue
		}
		m.Add(y, w)
		if k, ok := class[label]; ok {
			s.Classes[k] += w
		}
		exposed += float64(w * e)
		if y > 0 {
			s.Events++
			counted += float64(w * y)
			pearson += float64(w*y) * y / e
			logs += float64(float64(w*y) * linalg.Log(y/e))
		}
	}
	s.LabelMean, s.LabelDeviation = m.MeanDeviation()
	s.Rate, s.Dispersion = 0.5/exposed, 1
	if counted > 0 {
		s.Rate = counted / exposed
		s.Dispersion = max(pearson/s.Rate-counted, 1e-9*counted) / m.Weight
		s.Deviance = max(0, logs-float64(counted*linalg.Log(s.Rate))) / m.Weight
	}
}

// Shares returns the share of the rows in each class, which is never 0. If rows are unweighted it prefers labels, the
// row counts of the classes in the whole dataset, to the sample's counts.
func (s *Statistics) Shares(labels []int64) []float64 {
	counted := !s.Weighted && len(labels) == len(s.Classes) && len(labels) > 0 && labels[0] > 0
	shares, total := make([]float64, len(s.Classes)), 0.0
	for k, n := range s.Classes {
		if counted {
			n = float64(labels[k])
		}
		n = cmp.Or(n, 0.5)
		shares[k] = n
		total += n
	}
	for k := range shares {
		shares[k] /= total
	}
	return shares
}

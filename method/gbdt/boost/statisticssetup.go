package boost

import (
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/numeric/stats"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
)

// statisticsSetup says which features have statistics, and how they are computed.
type statisticsSetup struct {
	Features []int // ascending indexes into setup.Features
	// A row of the weight Typical counts as 1. In these units, Residual is the mean absolute residual of a row.
	Typical, Residual float64
	// ByTime says that fold 1 has the latest rows and fold param.Parts the earliest. A row then sees only earlier ones,
	// as it will when the model is used.
	ByTime bool `json:",omitempty"`
}

// statisticsRules is the part of a setup that turns the tally of a feature into statistics. Ranges have no setup, so they
// get this with the task of the tallying round.
type statisticsRules struct {
	rows     int64   // setup.Rows
	folds    []int   // setup.Folds
	byTime   bool    // statisticsSetup.ByTime
	residual float64 // statisticsSetup.Residual
	bins     []int   // the most bins of each statistic of a feature, which are the same for all features
}

func (s *setup) statisticsRules() *statisticsRules {
	r := &statisticsRules{rows: s.Rows, folds: s.Folds, byTime: s.Statistics.ByTime, residual: s.Statistics.Residual}
	for _, statistic := range s.Features[s.firstStatistic():][:s.width()] {
		r.bins = append(r.bins, statistic.StatisticBins)
	}
	return r
}

// codeRules codes rules that may be nil.
func codeRules(c *stats.Codec, rules **statisticsRules) {
	if !c.Flag(*rules != nil) {
		return
	}
	if c.Decoding() {
		*rules = new(statisticsRules)
	}
	r := *rules
	stats.CodeInts(c, &r.rows)
	stats.CodeList(c, &r.folds, func(fold *int) { stats.CodeInts(c, fold) })
	codeFlags(c, &r.byTime)
	codeFloats(c, &r.residual)
	stats.CodeList(c, &r.bins, func(bins *int) {
		stats.CodeInts(c, bins)
		c.Require(*bins > 1 && *bins <= byteBins)
	})
	c.Require(r.rows > 0 && len(r.folds) == 1 && linalg.FiniteScalar(r.residual) && len(r.bins) > 1)
}

// mostStatisticOutputs is the most classes with which a job has statistics. Each class needs one, which takes too long
// with more.
const mostStatisticOutputs = 16

// featuresWithStatistics returns the categorical features that have many values, in ascending order.
func featuresWithStatistics(spans []feature.Span, outputs int, rows int64) (chosen []int) {
	// Sets serve few categories well, and also those that fit into a byte and have manyRows rows on average.
	const fewest, manyRows = 9, 200
	size := func(i int) int { return int(spans[i].End - spans[i].First) }
	for i, span := range spans {
		many := size(i) >= byteBins || size(i) >= fewest && rows < int64(manyRows*size(i))
		if many && !span.Numeric && !span.Product && span.Order == nil && outputs <= mostStatisticOutputs {
			chosen = append(chosen, i)
		}
	}
	// Every trainer needs about 40 bytes for each value of a statistic. The largest features go without if these are
	// too many.
	valuesLeft := 1 << 24
	slices.SortStableFunc(chosen, func(a, b int) int { return size(a) - size(b) })
	chosen = slices.DeleteFunc(chosen, func(i int) bool {
		valuesLeft -= size(i) * (1 + outputs)
		return valuesLeft < 0
	})
	slices.Sort(chosen)
	return chosen
}

// chooseStatistics gives statistics to the features with many categories, and appends these to s.Features. null is the
// model without trees.
func (s *setup) chooseStatistics(p *plan.Plan, null *gbdt.Model, spans []feature.Span, sample *batch.CSR) {
	// A statistic is noisy, so more bins than these gain nothing.
	const countBins, meanBins = 32, 64
	chosen := featuresWithStatistics(spans, len(s.Bias), s.Rows)
	if len(chosen) == 0 {
		return
	}
	s.Statistics = &statisticsSetup{Features: chosen, ByTime: hasPeriods(p)}
	s.Statistics.chooseUnits(null, s.Bias, sample)
	// The statistics of a feature mostly stand in for it and for each other, so trees get a smaller share of them all.
	added := len(chosen) * s.width()
	if isAuto(p.Job, "model.column_fraction") && s.ColumnFraction < 1 {
		s.ColumnFraction = math.Round(50*s.ColumnFraction*(1+float64(len(spans))/float64(len(spans)+added))) / 100
	}
	// Each tree then gains less, so the validation loss must be allowed to fall more slowly.
	s.Stop.Tolerance /= 2
	for _, i := range chosen {
		f := &s.Features[i] // its most frequent categories keep their bins, as far as these fit into a byte
		f.Categories = f.Categories[:min(byteBins-1, len(f.Categories))]
		for _, bins := range append([]int{countBins}, slices.Repeat([]int{meanBins}, len(s.Bias))...) {
			s.Features = append(s.Features, binning{Feature: gbdt.Feature{Numeric: true}, StatisticBins: min(s.Bins, bins)})
		}
	}
}

// chooseUnits sets Typical and Residual from a sample.
func (s *statisticsSetup) chooseUnits(null *gbdt.Model, bias []float32, sample *batch.CSR) {
	var weights []float64
	var residuals float64
	for row := range slices.Chunk(rowTerms(null, bias, sample, null.Margins(sample, bias)), 1+len(bias)) {
		if row[0] > 0 {
			weights, residuals = append(weights, row[0]), residuals+math.Abs(row[1])
		}
	}
	s.Typical = medianWeight(weights)
	s.Residual = positive(residuals / float64(max(1, len(weights))) / s.Typical)
}

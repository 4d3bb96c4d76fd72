package metric

import (
	"encoding/json"

	"parley/internal/linalg"
	"parley/internal/numeric/stats"
)

// Pack prepares a summary for encoding by moving LabelSum and Covered into Counted. Messages and checkpoints have only
// that one field for both, since no Kind uses both.
func (s *Summary) Pack() {
	s.Counted = s.LabelSum + s.Covered
	s.LabelSum, s.Covered = 0, 0
}

// Unpack is the inverse of Pack.
func (s *Summary) Unpack() {
	if s.Kind == Quantiles {
		s.Covered = s.Counted
	} else {
		s.LabelSum = s.Counted
	}
	s.Counted = 0
}

// packed is a Summary without its JSON methods.
type packed Summary

// MarshalJSON encodes the packed summary.
func (s Summary) MarshalJSON() ([]byte, error) {
	s.Pack()
	return json.Marshal(packed(s))
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (s *Summary) UnmarshalJSON(text []byte) error {
	defer s.Unpack()
	return json.Unmarshal(text, (*packed)(s))
}

// Code codes the summary of a model with labels in binary: the fields that its JSON has, which leaves out only Ranking.
// It is for summaries that are sent after every tree, whose JSON would take longer than growing a small tree. It
// reports whether all sums are finite.
func (s *Summary) Code(c *stats.Codec) (finite bool) {
	finite = true
	floats := func(all ...*float64) {
		for _, x := range all {
			*x = c.Float(*x)
			finite = finite && linalg.FiniteScalar(*x)
		}
	}
	count := func(n *int64) { c.Counts(n) }

	s.Kind = Kind(c.Text(string(s.Kind)))
	stats.CodeInts(c, &s.Bits)
	c.Counts(&s.Rows, &s.Unknown)
	floats(&s.Weight, &s.Loss, &s.Excess, &s.Spread.Weights, &s.Spread.Losses, &s.Spread.Squares, &s.Largest)
	floats(&s.Mean, &s.M2, &s.SquaredError, &s.AbsoluteError, &s.LabelSum, &s.Covered)
	floats(&s.Deviance, &s.Exposure, &s.CountedLog, &s.Shape, &s.Rates)

	c.Counts(&s.Custom.Rows, &s.Custom.Undefined)
	floats(&s.Custom.Loss, &s.Custom.Excess, &s.Custom.NullExcess)

	c.Counts(&s.Groups.Groups)
	floats(&s.Groups.Weight, &s.Groups.Random)
	for i := range s.Groups.NDCG {
		floats(&s.Groups.NDCG[i])
	}

	c.Counts(&s.TruePositive, &s.FalsePositive, &s.TrueNegative, &s.FalseNegative)
	stats.CodeList(c, &s.Scores.Images, func(image *uint32) { stats.CodeInts(c, image) })
	stats.CodeList(c, &s.Scores.Positives, count)
	stats.CodeList(c, &s.Scores.Negatives, count)
	stats.CodeList(c, &s.Calibration, func(bin *CalibrationBin) {
		c.Counts(&bin.Rows, &bin.Positives)
		floats(&bin.Sum)
	})

	if c.Flag(s.Confusion != nil) {
		if c.Decoding() {
			s.Confusion = Confusion{}
		}
		stats.CodeMap(c, s.Confusion, func(cell uint32) uint32 { return uint32(c.Uvarint(uint64(cell))) }, c.Count)
	}
	return finite
}

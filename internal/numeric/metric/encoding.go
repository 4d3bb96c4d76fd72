package metric

import (
	"encoding/json"
	"maps"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/conformal"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// fields is a Summary without its JSON methods.
type fields Summary

// MarshalJSON writes LabelSum and Covered as Counted. Checkpoints have only that one field for both, since no Kind
// uses both.
func (s Summary) MarshalJSON() ([]byte, error) {
	s.Counted = s.LabelSum + s.Covered
	return json.Marshal(fields(s))
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (s *Summary) UnmarshalJSON(text []byte) error {
	err := json.Unmarshal(text, (*fields)(s))
	if s.Kind == Quantiles {
		s.Covered = s.Counted
	} else {
		s.LabelSum = s.Counted
	}
	s.Counted = 0
	return err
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

// Encode returns the summary as a trainer sends it after an evaluation. Beyond what Code has, that is the targets and
// all else that trainers set. It is never stored, so its form may change with the protocol. Like Code it writes to
// the summary, which nobody else may use meanwhile.
func (s *Summary) Encode() []byte {
	c := stats.NewEncoder(nil)
	s.codeWithTargets(c)
	return c.Encoded()
}

// Decode is the inverse of Summary.Encode. The error is Invalid.
func Decode(data []byte) (*Summary, error) {
	s := new(Summary)
	c := stats.NewDecoder(data)
	s.codeWithTargets(c)
	if !c.Complete() {
		return nil, param.Errorf(param.Invalid, "the summary of an evaluation is malformed")
	}
	return s, nil
}

// codeWithTargets codes the summary and those of its targets, which have no targets themselves.
func (s *Summary) codeWithTargets(c *stats.Codec) {
	s.codeEvaluated(c)
	outputs := slices.Sorted(maps.Keys(s.Targets))
	stats.CodeList(c, &outputs, func(output *string) {
		*output = c.Text(*output)
		s.Target(*output).codeEvaluated(c)
	})
}

// codeEvaluated codes what Code does, and the fields that only an evaluation sets.
func (s *Summary) codeEvaluated(c *stats.Codec) {
	// An evaluation may have a million images. They ascend, so their differences take fewer bytes than Code would.
	images := s.Scores.Images
	s.Scores.Images = nil
	s.Code(c)
	var last uint32
	stats.CodeList(c, &images, func(image *uint32) {
		last += uint32(c.Uvarint(uint64(*image - last)))
		*image = last
	})
	s.Scores.Images = images
	c.Require(len(s.Scores.Positives) == len(images) && len(s.Scores.Negatives) == len(images))
	stats.CodeList(c, &s.ClassExcess, func(x *float64) { *x = c.Float(*x) })
	stats.CodeList(c, &s.Residuals, func(r *conformal.Row) {
		r.Prediction = float32(c.Float(float64(r.Prediction)))
		r.Label = float32(c.Float(float64(r.Label)))
		c.Counts(&r.Count)
	})
	codeJSON(c, &s.Ranking)
	codeJSON(c, &s.Reported)
}

// codeJSON codes a small value that few models have.
func codeJSON(c *stats.Codec, value any) {
	if c.Decoding() {
		c.Require(json.Unmarshal(c.Bytes(nil), value) == nil)
	} else {
		c.Bytes(panics.Must(json.Marshal(value)))
	}
}

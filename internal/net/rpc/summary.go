package rpc

import (
	"cmp"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// Summary packs the statistics of an evaluation into a message.
func Summary(s *metric.Summary) *parleyv1.Summary {
	m := &parleyv1.Summary{Kind: string(s.Kind), Bits: int32(s.Bits), Rows: s.Rows, Unknown: s.Unknown, Excess: s.Excess, Loss: s.Loss, Weight: s.Weight,
		TruePositive: s.TruePositive, FalsePositive: s.FalsePositive, TrueNegative: s.TrueNegative, FalseNegative: s.FalseNegative,
		Positives: s.Scores.Positives, Negatives: s.Scores.Negatives,
		Mean: s.Mean, M2: s.M2, SquaredError: s.SquaredError, AbsoluteError: s.AbsoluteError, Deviance: s.Deviance, Exposure: s.Exposure,
		Counted: s.LabelSum + s.Covered, CountedLog: s.CountedLog, Shape: s.Shape, Rates: s.Rates,
		SpreadWeights: s.Spread.Weights, SpreadLosses: s.Spread.Losses, SpreadSquares: s.Spread.Squares,
		Confusion: s.Confusion, ClassExcess: s.ClassExcess, LargestWeight: s.Largest}
	for _, b := range s.Calibration {
		m.BinRows, m.BinPositives, m.BinSums = append(m.BinRows, b.Rows), append(m.BinPositives, b.Positives), append(m.BinSums, b.Sum)
	}
	if s.Ranking != nil {
		m.Ranking = Pack(s.Ranking)
	}
	if s.Groups.Groups > 0 {
		m.Groups = Pack(s.Groups)
	}
	if s.Custom.Rows > 0 {
		m.Custom = Pack(s.Custom)
	}
	if len(s.Residuals) > 0 {
		m.Residuals = Pack(s.Residuals)
	}
	if len(s.Reported) > 0 {
		m.Reported = Pack(s.Reported)
	}
	if len(s.Targets) > 0 {
		m.Targets = map[string]*parleyv1.Summary{}
	}
	for output, target := range s.Targets {
		m.Targets[output] = Summary(target)
	}
	m.Images = make([]uint32, len(s.Scores.Images))
	last := uint32(0)
	for i, image := range s.Scores.Images {
		m.Images[i], last = image-last, image
	}
	return m
}

// FromSummary is the inverse of Summary. The error is Invalid when the counts do
// not go with the scores, or the bins with each other.
func FromSummary(m *parleyv1.Summary) (*metric.Summary, error) {
	n := len(m.GetImages())
	if len(m.GetPositives()) != n || len(m.GetNegatives()) != n {
		return nil, param.Errorf(param.Invalid, "summary: %d scores with %d and %d counts", n, len(m.GetPositives()), len(m.GetNegatives()))
	}
	bins := len(m.GetBinRows())
	if len(m.GetBinPositives()) != bins || len(m.GetBinSums()) != bins {
		return nil, param.Errorf(param.Invalid, "summary: %d bins with %d and %d sums", bins, len(m.GetBinPositives()), len(m.GetBinSums()))
	}
	s := &metric.Summary{Kind: metric.Kind(m.GetKind()), Bits: int(m.GetBits()), Rows: m.GetRows(), Unknown: m.GetUnknown(), Excess: m.GetExcess(), Loss: m.GetLoss(), Weight: m.GetWeight(),
		TruePositive: m.GetTruePositive(), FalsePositive: m.GetFalsePositive(), TrueNegative: m.GetTrueNegative(), FalseNegative: m.GetFalseNegative(),
		Mean: m.GetMean(), M2: m.GetM2(), SquaredError: m.GetSquaredError(), AbsoluteError: m.GetAbsoluteError(), Deviance: m.GetDeviance(), Exposure: m.GetExposure(),
		Counted: m.GetCounted(), CountedLog: m.GetCountedLog(), Shape: m.GetShape(), Rates: m.GetRates(),
		Spread:    metric.Spread{Weights: m.GetSpreadWeights(), Losses: m.GetSpreadLosses(), Squares: m.GetSpreadSquares()},
		Confusion: m.GetConfusion(), ClassExcess: m.GetClassExcess(), Largest: m.GetLargestWeight()}
	for i, rows := range m.GetBinRows() {
		s.Calibration = append(s.Calibration, metric.CalibrationBin{Rows: rows, Positives: m.GetBinPositives()[i], Sum: m.GetBinSums()[i]})
	}
	s.Scores.Positives, s.Scores.Negatives = m.GetPositives(), m.GetNegatives()
	s.Scores.Images = make([]uint32, n)
	last := uint32(0)
	for i, d := range m.GetImages() {
		last += d
		s.Scores.Images[i] = last
	}
	for output, packed := range m.GetTargets() {
		target, err := FromSummary(packed)
		if err != nil {
			return nil, err
		}
		*s.Target(output) = *target
	}
	s.Unpack()
	return s, cmp.Or(unpackIfAny(m.GetCustom(), &s.Custom), unpackIfAny(m.GetResiduals(), &s.Residuals),
		unpackIfAny(m.GetGroups(), &s.Groups), unpackIfAny(m.GetRanking(), &s.Ranking),
		unpackIfAny(m.GetReported(), &s.Reported))
}

// unpackIfAny is Unpack for an optional field, which leaves v unchanged if it is empty.
func unpackIfAny(data []byte, v any) error {
	if len(data) == 0 {
		return nil
	}
	return Unpack(data, v)
}

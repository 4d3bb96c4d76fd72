package datastats

import (
	"encoding/binary"
	"slices"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
)

// SplitStats holds what a unit has besides its training rows under data.split. Features are fitted to the
// training rows alone; the others are validated, as test data is.
type SplitStats struct {
	Others *feature.Fit
	Unit   int
	Counts []byte // the unit's part of plan.Folds.Counts
	// The good rows that are trained on, held out and unused.
	TrainRows, HoldoutRows, UnusedRows int64
}

// AddShard counts the rows of the next shard by their folds, which are 0 for bad rows.
func (s *SplitStats) AddShard(folds []uint8) {
	s.Counts = plan.AppendFoldCounts(s.Counts, folds)
	for _, fold := range folds {
		switch {
		case fold == plan.FoldHeldOut:
			s.HoldoutRows++
		case fold == plan.FoldUnused:
			s.UnusedRows++
		case fold > 0:
			s.TrainRows++
		}
	}
}

// splitHeader begins the wire form of UnitStats with a split. The counts and the two fits follow.
type splitHeader struct{ Unit, TrainRows, HoldoutRows, UnusedRows, CountBytes, FitBytes int64 }

// Encode returns what Collector.Decode takes, besides the bad rows.
func (u *UnitStats) Encode() ([]byte, error) {
	fit, err := u.Fit.MarshalBinary()
	if u.Split == nil || err != nil {
		return fit, err
	}
	s := u.Split
	others, err := s.Others.MarshalBinary()
	if err != nil {
		return nil, err
	}
	header, err := binary.Append(nil, binary.LittleEndian,
		splitHeader{int64(s.Unit), s.TrainRows, s.HoldoutRows, s.UnusedRows, int64(len(s.Counts)), int64(len(fit))})
	return slices.Concat(header, s.Counts, fit, others), err
}

var errMalformedSplit = param.Errorf(param.Invalid, "malformed statistics of the split")

// decodeSplit returns the SplitStats of an encoded unit, and its encoded Fit.
func (f *Collector) decodeSplit(encoded []byte) (*SplitStats, []byte, error) {
	var h splitHeader
	n, err := binary.Decode(encoded, binary.LittleEndian, &h)
	rest := encoded[n:]
	if err != nil || h.CountBytes < 0 || h.FitBytes < 0 || h.CountBytes > int64(len(rest))-h.FitBytes {
		return nil, nil, errMalformedSplit
	}
	others, err := f.plan.DecodeFit(rest[h.CountBytes+h.FitBytes:])
	return &SplitStats{others, int(h.Unit), rest[:h.CountBytes], h.TrainRows, h.HoldoutRows, h.UnusedRows}, rest[h.CountBytes:][:h.FitBytes], err
}

func (f *Collector) addSplit(s *SplitStats) error {
	const unitBytes = plan.UnitShards * plan.FoldCountBytes
	if f.folds == nil || s == nil || s.Unit < 0 || s.Unit > len(f.folds.Counts)/unitBytes {
		return errMalformedSplit
	}
	copy(f.folds.Counts[s.Unit*unitBytes:], s.Counts)
	f.folds.TrainRows += s.TrainRows
	f.folds.HoldoutRows += s.HoldoutRows
	f.folds.UnusedRows += s.UnusedRows
	f.whole = nil
	if f.others == nil {
		f.others = f.plan.NewFit()
	}
	return f.others.Merge(s.Others)
}

// allRows returns the statistics of all rows, also those that data.split keeps out of training.
func (f *Collector) allRows() *feature.Fit {
	if f.others == nil {
		return f.total()
	}
	if f.whole == nil {
		var err error
		if f.whole, err = f.total().Union(f.others); err != nil {
			panic("datastats: fits of one plan do not merge: " + err.Error())
		}
	}
	return f.whole
}

// countHeldLabels sets how many rows of each label are not trained on. It has to come before the fit of
// the training rows gets the labels of all rows.
func (f *Collector) countHeldLabels(m *plan.Manifest) {
	labels := f.total().Summary().Labels
	if m.LabelCodes {
		labels, _ = f.total().Codes()
	}
	trained := map[string]int64{}
	for _, l := range manifestLabels(labels) {
		trained[l.Text()] = l.Rows
	}
	for i, l := range m.Labels {
		m.Labels[i].Held = l.Rows - trained[l.Text()]
	}
}

package datastats

import (
	"encoding/binary"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
)

// SplitStats says how data.split divides the rows of a unit.
type SplitStats struct {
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

// splitHeader begins the wire form of UnitStats with a split. The counts and the fit follow.
type splitHeader struct{ Unit, TrainRows, HoldoutRows, UnusedRows, CountBytes int64 }

// Encode returns what Collector.Decode takes, besides the bad rows.
func (u *UnitStats) Encode() ([]byte, error) {
	fit, err := u.Fit.MarshalBinary()
	if u.Split == nil || err != nil {
		return fit, err
	}
	s := u.Split
	header, err := binary.Append(nil, binary.LittleEndian,
		splitHeader{int64(s.Unit), s.TrainRows, s.HoldoutRows, s.UnusedRows, int64(len(s.Counts))})
	return slices.Concat(header, s.Counts, fit), err
}

var errMalformedSplit = param.Errorf(param.Invalid, "malformed statistics of the split")

// decodeSplit returns the SplitStats of an encoded unit, and its encoded Fit.
func decodeSplit(encoded []byte) (*SplitStats, []byte, error) {
	var h splitHeader
	n, err := binary.Decode(encoded, binary.LittleEndian, &h)
	rest := encoded[n:]
	if err != nil || h.CountBytes < 0 || h.CountBytes > int64(len(rest)) {
		return nil, nil, errMalformedSplit
	}
	return &SplitStats{int(h.Unit), rest[:h.CountBytes], h.TrainRows, h.HoldoutRows, h.UnusedRows}, rest[h.CountBytes:], nil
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
	return nil
}

// countHeldLabels sets how many rows of each label are not trained on. It must be called before Fit.UseAllLabels, which
// adds the held-out labels to the counts of the training rows.
func (f *Collector) countHeldLabels(m *plan.Manifest) {
	labels := f.total().Summary().Labels
	if m.LabelCodes {
		labels, _ = f.total().Labels().Codes()
	}
	named := plan.Manifest{Labels: labels, Classes: m.Classes}
	named.NameLabels() // the rows have only the numbers of the classes in a file of labels
	trained := map[string]int64{}
	for _, l := range named.Labels {
		trained[l.Text()] = l.Rows
	}
	for i, l := range m.Labels {
		m.Labels[i].Held = l.Rows - trained[l.Text()]
	}
}

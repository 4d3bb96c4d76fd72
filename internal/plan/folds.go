package plan

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"
	"strconv"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// Under data.split each row has a fold. Training rows have the folds 1 to param.Parts, which cross-validate
// hyperparameters. Rows that are not trained on have one of these constants.
const (
	FoldHeldOut = param.Parts + 1
	// FoldUnused has the rows that are later than those held out by time.
	FoldUnused = param.Parts + 2
)

// Folds divides the rows of the training data as data.split asks. Each row has a sort key, which is a
// function of its cells in the split's columns: later times have smaller keys, and groups and copies have a hash.
// The folds are ranges of keys, so trainers find the fold of a row from the row alone.
type Folds struct {
	// Reading says how the cells of a time column are read, as in cell.Reading.
	Reading string `json:",omitempty"`
	// Pending are the keys whose rows are being counted. The fields below are set once there are none.
	Pending []KeyRange `json:",omitempty"`
	Held    *KeyRange  `json:",omitempty"` // nil without data.holdout
	// Cuts are the smallest keys of training folds 2, 3 and so on. It is empty if all training rows have the same key.
	Cuts []uint64 `json:",omitempty"`
	// Counts has the good rows of each shard in each training fold, as AppendFoldCounts encodes them.
	Counts []byte `json:",omitempty"`
	SplitSummary
}

// KeyRange is the sort keys from Least to Most, inclusive.
type KeyRange struct{ Least, Most uint64 }

// SplitSummary says where a split fell. It is split in report.json.
type SplitSummary struct {
	By          string `json:"by"`     // time, group or copies
	Column      string `json:"column"` // by copies, all columns with commas between them
	TrainRows   int64  `json:"train_rows"`
	HoldoutRows int64  `json:"holdout_rows"`
	UnusedRows  int64  `json:"unused_rows,omitempty"`
	MissingRows int64  `json:"missing_rows"` // without a value in the column
	// By time: the latest value that is trained on, and the earliest and the latest that are held out.
	TrainTo     string `json:"train_to,omitempty"`
	HoldoutFrom string `json:"holdout_from,omitempty"`
	HoldoutTo   string `json:"holdout_to,omitempty"`
}

// HoldsOutAfter reports whether all rows that are held out by time are later than a value of another summary. ok is false
// unless both values are numbers, or both are times.
func (s *SplitSummary) HoldsOutAfter(value string) (isLater, ok bool) {
	x, errX := strconv.ParseFloat(value, 64)
	y, errY := strconv.ParseFloat(s.HoldoutFrom, 64)
	if errX == nil || errY == nil {
		ok = errX == nil && errY == nil
		return ok && x < y, ok
	}
	a, errA := table.ParseTime(value)
	b, errB := table.ParseTime(s.HoldoutFrom)
	ok = errA == nil && errB == nil
	return ok && a.Before(b), ok
}

// ByTime reports whether the keys are those of times.
func (f *Folds) ByTime() bool { return f.By == "time" }

// Of returns the fold of the row that has a key and a position in the dataset.
func (f *Folds) Of(key uint64, row int64) uint8 {
	switch {
	case f.Held != nil && f.Held.Least <= key && key <= f.Held.Most:
		return FoldHeldOut
	case f.Held != nil && key < f.Held.Least && f.ByTime():
		return FoldUnused
	case len(f.Cuts) == 0:
		return uint8(randomPart(partsSeed(0), row))
	}
	before, found := slices.BinarySearch(f.Cuts, key)
	if found {
		before++
	}
	return uint8(1 + before)
}

// Validating returns how many folds, from the first on, can validate a model of the other training rows.
// By time that is only the latest one. f may be nil.
func (f *Folds) Validating() int {
	switch {
	case f == nil || len(f.Cuts) == 0:
		return param.Parts
	case f.ByTime():
		return 1
	}
	return len(f.Cuts) + 1
}

// FoldCountBytes is the size of a shard's entry in Folds.Counts.
const FoldCountBytes = 2 * param.Parts

// AppendFoldCounts appends the entry of a shard whose rows have these folds. Bad rows have fold 0.
func AppendFoldCounts(dst []byte, folds []uint8) []byte {
	var rows [FoldUnused + 1]uint16
	for _, fold := range folds {
		rows[fold]++
	}
	for _, n := range rows[1:FoldHeldOut] {
		dst = binary.LittleEndian.AppendUint16(dst, n)
	}
	return dst
}

// rowsWithout returns the training rows of a shard that are not in a fold, which may be 0 for none.
func rowsWithout(counts []byte, id param.ShardID, fold int) (rows int64) {
	entry := counts[int(id)*FoldCountBytes:]
	for i := range param.Parts {
		if i+1 != fold {
			rows += int64(binary.LittleEndian.Uint16(entry[2*i:]))
		}
	}
	return rows
}

// Members returns a function that tells whether row i of a shard of the training data belongs to a set.
// first is the position of row 0, and folds are those of batch.CSR.
func (p *Plan) Members(set Set, first int64, folds []uint8) func(i int) bool {
	heldOut := func(i int) bool { return HeldOut(first+int64(i), p.Job.Data.Holdout, p.Job.Data.Fold) }
	training := func(i int) bool { return !heldOut(i) }
	validates := func(i int) bool { return p.inFold(first + int64(i)) }
	if p.Train.HasFolds() {
		heldOut = func(i int) bool { return folds[i] == FoldHeldOut }
		training = func(i int) bool { return folds[i] < FoldHeldOut }
		validates = func(i int) bool { return int(folds[i]) == trialFold(&p.Job.Run) }
	}
	switch set {
	case SetHoldout:
		return func(i int) bool {
			row := first + int64(i)
			return heldOut(i) && !p.Train.IsBad(row) && !p.Train.Learned.Has(row)
		}
	case SetValidation:
		return func(i int) bool { return training(i) && validates(i) && !p.Train.IsBad(first+int64(i)) }
	}
	if !p.Train.HasFolds() {
		return func(i int) bool { return p.Trains(first + int64(i)) }
	}
	return func(i int) bool { return training(i) && !validates(i) && !p.Train.IsBad(first+int64(i)) }
}

// TrainingParts sets dst[i] to 0 if row first+i of some training data is not in SetTrain, and otherwise to its Part, or
// to 1 unless withParts is set. It returns the number of rows in the set.
func (p *Plan) TrainingParts(dst []uint8, rows *batch.CSR, first int, withParts bool) (members int) {
	switch position, seed := rows.FirstRow+int64(first), partsSeed(p.Job.Run.Seed); {
	case !withParts:
		buffer.Fill(dst, 1)
	case p.Train.HasFolds():
		for i := range dst {
			dst[i] = uint8(p.Part(rows, first+i))
		}
	default:
		for i := range dst {
			dst[i] = uint8(randomPart(seed, position+int64(i)))
		}
	}
	members = len(dst)
	if p.TrainRows == p.Train.Rows {
		return members
	}
	trains := p.Members(SetTrain, rows.FirstRow, rows.Folds)
	for i := range dst {
		if !trains(first + i) {
			dst[i] = 0
			members--
		}
	}
	return members
}

// trialFold returns the fold that a trial is scored on under data.split, or 0 if the job is no trial.
func trialFold(r *job.Run) int {
	if v := r.Validation; v != nil {
		return v.Fold + 1
	}
	return 0
}

// LearnedRows says where in a dataset the rows are that model.init was fitted to. A model looks better on such rows than
// on new ones, so those of them that are held out are neither trained on nor measured.
type LearnedRows struct {
	Spans []RowSpan // ascending and disjoint
	// NewShare is the share of the held-out rows that lie outside the Spans, as a sample shows it.
	NewShare float64
}

// RowSpan is the positions from First up to End, exclusive.
type RowSpan struct{ First, End int64 }

// Has reports whether model.init may have learned the row at a position. l may be nil.
func (l *LearnedRows) Has(row int64) bool {
	if l == nil {
		return false
	}
	i := sort.Search(len(l.Spans), func(i int) bool { return row < l.Spans[i].End })
	return i < len(l.Spans) && l.Spans[i].First <= row
}

// measured estimates how many of the held-out rows are measured. l may be nil.
func (l *LearnedRows) measured(heldOut int64) int64 {
	if l == nil {
		return heldOut
	}
	return int64(math.Ceil(l.NewShare * float64(heldOut)))
}

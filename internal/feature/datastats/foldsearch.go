package datastats

import (
	"math"
	"slices"
	"sort"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
)

// FoldSearch finds the boundaries of data.split, which are quantiles of the rows' sort keys. Each pass over
// the split column counts the rows in some ranges of keys, so memory does not grow with the rows. Most
// data takes one pass, and millions of distinct times take two or three.
type FoldSearch struct {
	spec    fitting.Spec
	folds   plan.Folds
	buckets []keyBucket // of all rows, after the first pass
	before  []int64     // the rows before each bucket, and then all rows

	found []keyHistogram // in the current pass, for each pending range
	kinds CellKinds
}

// NewFoldSearch begins the search for the training data with the manifest of a scan. s must have a split.
func NewFoldSearch(s fitting.Spec, m *plan.Manifest) (*FoldSearch, error) {
	for _, column := range s.Split.Columns() {
		if !slices.Contains(m.Names, column) && (column != s.Group || column != job.QueryColumn) { // libsvm has qid, but no names
			return nil, param.Errorf(param.Invalid, "%s: no column %q; %s", s.Split.Key(), column, feature.Suggest(column, m.Names))
		}
	}
	f := &FoldSearch{spec: s}
	f.folds.By, f.folds.Column = s.Split.By(), s.Split.Column()
	if s.Split.ByTime() {
		if r := s.Read[s.Split.Time]; r.IsTime() || r.IsNumber() {
			f.folds.Reading = string(r)
		}
	}
	f.count(allKeys)
	return f, nil
}

var allKeys = []plan.KeyRange{{Most: math.MaxUint64}}

// count begins a pass.
func (s *FoldSearch) count(pending []plan.KeyRange) {
	s.folds.Pending = pending
	s.found = make([]keyHistogram, len(pending))
	s.kinds = CellKinds{}
}

// Done reports whether the boundaries are known.
func (s *FoldSearch) Done() bool { return len(s.folds.Pending) == 0 }

// Manifest returns a copy of m for the next pass, or for the fit once the search is done.
func (s *FoldSearch) Manifest(m *plan.Manifest) *plan.Manifest {
	with, folds := *m, s.folds
	with.Folds = &folds
	return &with
}

// EndPass is called when all units have been added. Its errors are Invalid: the rows cannot be split.
func (s *FoldSearch) EndPass() error {
	if s.folds.ByTime() && s.folds.Reading == "" {
		if again, err := s.chooseReading(); again || err != nil {
			s.count(allKeys)
			return err
		}
	}
	s.folds.MissingRows = s.kinds.Missing
	s.refine()
	s.count(s.coarse())
	if s.Done() {
		return s.settle()
	}
	return nil
}

// chooseReading decides from the majority of its cells whether the split column has numbers or datetimes, and whether
// dates have the day or the month first. again reports that this pass computed some keys differently, and must be
// repeated.
func (s *FoldSearch) chooseReading() (again bool, err error) {
	k, column := s.kinds, s.folds.Column
	dates, r := max(k.DayFirst, k.MonthFirst), cell.AsTime
	switch {
	case k.Numbers+k.Times+dates == 0:
		return false, param.Errorf(param.Invalid, "data.split.time: column %s has neither datetimes nor numbers: name a column with values such as 2024-01-31 07:05 or 17, or give its format in data.read", column)
	case k.Numbers > k.Times+dates:
		r = cell.AsNumber
	case dates > 0 && k.DayFirst == k.MonthFirst:
		return false, param.Errorf(param.Invalid, "data.split.time: the dates of column %s are ambiguous between day first and month first: set data.read={%[1]s: %s} or %s",
			column, cell.DayFirst, cell.MonthFirst)
	case k.DayFirst > k.MonthFirst:
		r = cell.DayFirst
	case k.DayFirst < k.MonthFirst:
		r = cell.MonthFirst
	}
	s.folds.Reading = string(r)
	return dates > 0 || k.Numbers > 0 && k.Times > 0, nil
}

// refine replaces the buckets that were counted in this pass by their parts.
func (s *FoldSearch) refine() {
	s.buckets = slices.DeleteFunc(s.buckets, func(b keyBucket) bool { return slices.Contains(s.folds.Pending, b.KeyRange) })
	for _, h := range s.found {
		s.buckets = append(s.buckets, h.buckets...)
	}
	sort.Slice(s.buckets, func(i, j int) bool { return s.buckets[i].Least < s.buckets[j].Least })
	s.before = rowsBefore(s.buckets)
}

func rowsBefore(buckets []keyBucket) []int64 {
	before := make([]int64, len(buckets)+1)
	for i, b := range buckets {
		before[i+1] = before[i] + b.rows
	}
	return before
}

// target returns how many rows the holdout folds before a given one should have together.
func (s *FoldSearch) target(fold int) int64 {
	rows := s.before[len(s.buckets)]
	return min(rows, int64(math.Ceil(float64(float64(fold)*s.spec.Holdout)*float64(rows)*(1-1e-12))))
}

// coarse returns the key ranges that the next pass must count more finely, because a fold boundary may fall inside
// them. These are the buckets with several keys that have more than 1% of the rows, or in which a holdout by time
// begins or ends.
func (s *FoldSearch) coarse() (pending []plan.KeyRange) {
	for i, b := range s.buckets {
		divides := func(fold int) bool {
			return s.folds.ByTime() && s.before[i] < s.target(fold) && s.target(fold) < s.before[i+1]
		}
		if b.Least != b.Most && (100*b.rows > s.before[len(s.buckets)] || divides(s.spec.Fold) || divides(s.spec.Fold+1)) {
			pending = append(pending, b.KeyRange)
		}
	}
	return pending
}

// nearest returns the index i, clamped to [least, most], of the bucket boundary for which before[i] is closest to rows.
func nearest(before []int64, rows int64, least, most int) int {
	i, _ := slices.BinarySearch(before, rows)
	if i > 0 && (i == len(before) || rows-before[i-1] < before[i]-rows) {
		i--
	}
	return min(max(i, least), most)
}

// settle sets the boundaries.
func (s *FoldSearch) settle() error {
	training := s.buckets
	if s.spec.Holdout > 0 {
		from, to := s.heldBuckets()
		training = s.buckets[to:]
		if !s.folds.ByTime() {
			training = slices.Concat(s.buckets[:from], training)
		}
		if (from >= to || len(training) == 0) && s.folds.Column == s.spec.Group {
			return param.Errorf(param.Invalid, "data.group: %s is missing or has too few distinct values to hold out whole groups: check it, or remove data.holdout", s.spec.Group)
		}
		if from >= to || len(training) == 0 || s.folds.ByTime() && training[0].Least == MissingKey {
			return param.Errorf(param.Invalid, "%s: column %s has too few distinct values to hold out fold %d of data.holdout %g and train on the others: name another column, or remove data.split",
				s.spec.Split.Key(), s.folds.Column, s.spec.Fold, s.spec.Holdout)
		}
		s.folds.Held = &plan.KeyRange{Least: s.buckets[from].Least, Most: s.buckets[to-1].Most}
	}
	before := rowsBefore(training)
	if s.folds.ByTime() {
		s.describeTimes(training[0].Least)
		s.cutTimes(training, before)
		return nil
	}
	parts := min(param.Parts, len(training))
	for part, at := 1, 0; part < parts; part++ {
		at = nearest(before, before[len(training)]*int64(part)/int64(parts), at+1, len(training)-parts+part)
		s.folds.Cuts = append(s.folds.Cuts, training[at].Least)
	}
	return nil
}

// cutTimes makes the latest fifth of the training rows fold 1, which validates. The earlier rows are one fold, except
// for trees, whose statistics of categories come from the folds before a row's own.
func (s *FoldSearch) cutTimes(training []keyBucket, before []int64) {
	parts := 2
	if s.spec.Trees && s.spec.Rules.Has(compat.CategoryStatistics) {
		parts = param.Parts
	}
	for part, at := 1, 0; part < parts && at+1 < len(training); part++ {
		at = nearest(before, before[len(training)]*int64(part)/param.Parts, at+1, len(training)-1)
		s.folds.Cuts = append(s.folds.Cuts, training[at].Least)
	}
}

// heldBuckets returns the first bucket that is held out, and the one after the last. Each fold gets a bucket
// if there are enough, however uneven they are.
func (s *FoldSearch) heldBuckets() (from, to int) {
	n, folds := len(s.buckets), int(min(1/s.spec.Holdout+1e-9, math.MaxInt32))
	for fold := 1; fold <= min(s.spec.Fold, n)+1; fold++ {
		most := n
		if s.folds.ByTime() || fold == 1 {
			most = n - 1
		}
		if !s.folds.ByTime() && folds <= n {
			most = min(most, n-folds+fold)
		}
		from = to
		to = nearest(s.before, s.target(fold), to+1, max(0, most))
	}
	return from, to
}

func (s *FoldSearch) describeTimes(lastTrained uint64) {
	f, r := &s.folds, cell.Reading(s.folds.Reading)
	f.TrainTo = FormatTimeKey(lastTrained, r)
	if f.Held != nil {
		f.HoldoutFrom, f.HoldoutTo = FormatTimeKey(f.Held.Most, r), FormatTimeKey(f.Held.Least, r)
	}
}

// Package crossval writes the out-of-fold predictions of parley train --folds.
//
// [Fold.Predict] reads the training data with the model of one fold, and writes the rows that it has held out to a csv
// file. [Merge] joins these files in the order of the data. So only one model is in memory at a time, and no rows are.
package crossval

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"

	"parley/datashard/convert"
	"parley/datashard/format/csv"
	"parley/internal/artifact"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/offline"
)

// Fold is the result of a job that has held out one fold.
type Fold struct {
	Model  *predict.Scorer
	Report *artifact.Report
}

// Open opens the training data of the fold. The caller closes it.
func (f Fold) Open(ctx context.Context, r offline.Reader, s job.Source) (*offline.Dataset, error) {
	in := offline.Input{Path: s.Path, Format: s.Format, Vocab: job.Location(s.MatchedVocab()), Labels: s.Labels, Where: s.Where,
		Version: string(s.Version), AsOf: s.AsOf, LastPartitions: s.LastPartitions, Pin: s.Pin,
		Encoding: s.Encoding, Labeled: true, Evaluation: true}
	if f.Report.Split != nil {
		in.Keep = f.Model.Job.Data.Split.Columns()
	}
	return r.Open(ctx, f.Model.Stored, in)
}

// Predict writes the predictions for the held-out rows of a dataset from Open to a new file.
func (f Fold) Predict(ctx context.Context, d *offline.Dataset, path string) error {
	if f.Report.Split != nil && f.Report.HoldoutKeys == nil {
		return errors.New("the report of the fold does not say which rows data.split holds out: train it again")
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	write := func(text *[]byte) error {
		_, err := file.Write(*text)
		return err
	}
	d.MaxBadRows = math.MaxInt64 // training has accepted them
	if err = write(new(f.header())); err == nil {
		_, err = offline.Scan(ctx, d, d.Units(offline.BatchRows), func(text *[]byte, b *offline.Batch) (err error) {
			*text, err = f.appendRows(*text, b, d.Rows)
			return err
		}, write)
	}
	return cmp.Or(err, file.Close())
}

// dividesRows reports whether weights are counts, whose single rows are assigned to the folds independently.
func (f Fold) dividesRows() bool {
	return f.Report.Split == nil && f.Model.Job.Data.Weight.AreCounts()
}

func (f Fold) header() []byte {
	names := []string{"row", "fold", "label", "prediction"}
	if f.Model.Output == predict.Class && f.Model.HasProbabilities() {
		for _, class := range f.Model.Classes {
			names = append(names, "probability_"+class)
		}
	}
	if f.dividesRows() {
		names = append(names, "count")
	}
	return convert.Header("csv", names)
}

// heldOut returns how often the fold holds out each row of a batch. total is the number of rows of the dataset.
func (f Fold) heldOut(b *offline.Batch, total int64) []int64 {
	data, counts := &f.Model.Job.Data, make([]int64, b.Features.Rows())
	if held := f.Report.HoldoutKeys; held != nil {
		keys := datastats.NewSplitKeys(&fitting.Spec{Missing: data.Missing}, &plan.Folds{Reading: held.Reading, SplitSummary: *f.Report.Split})
		cells := b.Cells // Read marks bad rows, which must not stay for the next batch
		keys.Read(&cells)
		for i, key := range keys.Keys {
			if held.Least <= key && key <= held.Most && !cells.Bad.Has(i) {
				counts[i] = 1
			}
		}
		return counts
	}
	for i := range counts {
		n := int64(1)
		if f.dividesRows() {
			n = batch.Count(batch.Weight(b.Features.Weights, i))
		}
		counts[i] = plan.HeldOutCount(b.Features.FirstRow+int64(i), n, total, data.Holdout, data.Fold)
	}
	return counts
}

// selectRows returns the good rows of a batch whose counts are not 0, and their positions in it. Rows of weight 0 are
// left out, since their features are not read.
func selectRows(b *offline.Batch, counts []int64) (held batch.CSR, positions []int) {
	rows := &b.Features
	held.Reserve(0, 0)
	for i, count := range counts {
		if count > 0 && b.BadRow(i) == nil && batch.Weight(rows.Weights, i) > 0 {
			from, to := rows.Offsets[i], rows.Offsets[i+1]
			held.AddRow(rows, i, rows.Columns[from:to], rows.Values[from:to])
			positions = append(positions, i)
		}
	}
	return held, positions
}

// Outcomes evaluates each held-out row of a dataset from Open.
func (f Fold) Outcomes(ctx context.Context, d *offline.Dataset) (all []metric.Outcome, err error) {
	d.MaxBadRows = math.MaxInt64 // training has accepted them
	_, err = offline.Scan(ctx, d, d.Units(offline.BatchRows), func(some *[]metric.Outcome, b *offline.Batch) (err error) {
		if held, positions := selectRows(b, f.heldOut(b, d.Rows)); positions != nil {
			*some, err = f.Model.Outcomes(*some, &held, 0.5)
		}
		return err
	}, func(some *[]metric.Outcome) error {
		all = append(all, *some...)
		return nil
	})
	return all, err
}

// appendRows appends a line for each held-out row of a batch.
func (f Fold) appendRows(dst []byte, b *offline.Batch, total int64) ([]byte, error) {
	rows, counts := &b.Features, f.heldOut(b, total)
	held, positions := selectRows(b, counts)
	if len(positions) == 0 {
		return dst, nil
	}
	var scores predict.Scores
	if err := f.Model.Score(&scores, &held, f.Model.Output == predict.Class); err != nil {
		return nil, err
	}
	scores.NoExponent = true
	for row, i := range positions {
		dst = fmt.Appendf(dst, "%d,%d,", rows.FirstRow+int64(i)+1, f.Model.Job.Data.Fold)
		dst = f.appendResult(dst, &scores, row, rows.Labels[i])
		if f.dividesRows() {
			dst = strconv.AppendInt(append(dst, ','), counts[i], 10)
		}
		dst = append(dst, '\n')
	}
	return dst, nil
}

// appendResult appends the label of a row, its prediction, and the probabilities of the classes if there are several.
func (f Fold) appendResult(dst []byte, scores *predict.Scores, row int, label float32) []byte {
	if class, found := slices.BinarySearch(f.Model.Stored.Labels, label); found {
		dst = csv.AppendCell(dst, []byte(f.Model.Classes[class]), ',', false)
	} else {
		dst = scores.AppendNumber(dst, f.Model.Stored.LabelOffset+float64(label))
	}
	if f.Model.Output == predict.Class {
		dst = csv.AppendCell(append(dst, ','), []byte(scores.Class(row)), ',', false)
	}
	if f.Model.Output == predict.Number || f.Model.HasProbabilities() {
		dst = scores.AppendText(append(dst, ','), row, ',')
	}
	return dst
}

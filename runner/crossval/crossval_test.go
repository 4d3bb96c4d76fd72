package crossval

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"os"
	"strings"
	"testing"

	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/offline"
)

// The data has more than one batch. Row i has the feature i%7, the weight i%4 if any, and the key i/10.
const rows = 1200

type foldCase struct {
	data, model, header string
	label               func(i int) string
	held                func(i int) int64 // how often fold 1 of 4 holds out a row
}

func amount(i int) string { return fmt.Sprint(5_000_000 + 3*(i%7) + i%5) }
func answer(i int) string { return []string{"no", "yes"}[(i%7+i%5)/6] }
func class(i int) string  { return []string{"a", "b,c", "d"}[(i%7+i%5)/4] }

func atRandom(i int) int64 { return plan.HeldOutCount(int64(i), 1, rows, 0.25, 1) }

func TestFold(t *testing.T) {
	const plain = "row,fold,label,prediction"
	for name, c := range map[string]foldCase{
		"regression": {"", "kind: linear", plain, amount, atRandom},
		"binary":     {"", "kind: logistic", plain, answer, atRandom},
		"classes":    {"", "kind: softmax", plain + ",probability_a,probability_b,c,probability_d", class, atRandom},
		"weights": {"weight: {column: w, counts: false}", "kind: linear", plain, amount,
			func(i int) int64 { return min(atRandom(i), int64(i%4)) }},
		"counts": {"weight: {column: w, counts: true}", "kind: linear", plain + ",count", amount,
			func(i int) int64 { return plan.HeldOutCount(int64(i), int64(i%4), rows, 0.25, 1) }},
		// Periods are counted from the latest one, and a split never divides a counted row.
		"time": {"split: {time: key}, weight: {column: w, counts: true}", "kind: linear", plain, amount,
			func(i int) int64 { return []int64{0, 0, int64(min(i%4, 1)), 0}[i/300] }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.check(t)
		})
	}
}

// table returns the data, in which one row may be malformed.
func (c foldCase) table(bad int) string {
	var text strings.Builder
	text.WriteString("x,w,key,y\n")
	for i := range rows {
		x := fmt.Sprint(i % 7)
		if i == bad {
			x = "seven"
		}
		fmt.Fprintf(&text, "%s,%d,%d,%q\n", x, i%4, i/10, c.label(i))
	}
	return text.String()
}

func (c foldCase) check(t *testing.T) {
	var f Fold
	path := write(t, "rows.csv", c.table(-1))
	f.Model, f.Report = train(t, path, "label: y, holdout: 0.25, fold: 1, "+c.data, c.model)
	var predictions []string // of all rows, as parley predict writes them
	must(t, reader.Rows(t.Context(), f.Model.Stored, offline.Input{Path: job.Location(path)}, func(b *batch.CSR) error {
		var s predict.Scores
		must(t, f.Model.Score(&s, b, f.Model.Output == predict.Class))
		s.NoExponent = true
		for i := range b.Rows() {
			text := string(s.AppendText(nil, i, ','))
			if f.Model.Output == predict.Class {
				text = s.Class(i) + "," + text
			}
			predictions = append(predictions, text)
		}
		return nil
	}))
	bad := rows/2 + 50
	for c.held(bad) == 0 {
		bad++
	}
	want := []string{c.header}
	for i := range rows {
		line := fmt.Sprintf("%d,1,%s,%s", i+1, c.label(i), predictions[i])
		if strings.HasSuffix(c.header, "count") {
			line += fmt.Sprint(",", c.held(i))
		}
		if c.held(i) > 0 && i != bad {
			want = append(want, line)
		}
	}
	spoiled := job.Source{Path: job.Location(write(t, "spoiled.csv", c.table(bad)))}
	same(t, "the lines", predicted(t, f, spoiled), want)
	outcomes, err := f.Outcomes(t.Context(), open(t, f, spoiled))
	must(t, err)
	same(t, "the number of outcomes", len(outcomes), len(want)-1)
	if !f.Model.Job.Data.Weight.AreCounts() {
		wantHoldoutMetrics(t, f, job.Source{Path: job.Location(path)})
	}
}

func open(t *testing.T, f Fold, s job.Source) *offline.Dataset {
	d, err := f.Open(t.Context(), reader, s)
	must(t, err)
	t.Cleanup(func() { d.Close() })
	return d
}

// predicted returns the lines that Predict writes, without their quotes.
func predicted(t *testing.T, f Fold, s job.Source) (lines []string) {
	path := write(t, "fold.csv", "an earlier file")
	must(t, f.Predict(t.Context(), open(t, f, s), path))
	text, err := os.ReadFile(path)
	must(t, err)
	records, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	must(t, err)
	for _, cells := range records {
		lines = append(lines, strings.Join(cells, ","))
	}
	return lines
}

// wantHoldoutMetrics checks that the outcomes are those of the rows that training has held out.
func wantHoldoutMetrics(t *testing.T, f Fold, s job.Source) {
	outcomes, err := f.Outcomes(t.Context(), open(t, f, s))
	must(t, err)
	var sum metric.Summary
	for i := range outcomes {
		sum.Add(&outcomes[i])
	}
	for _, name := range []string{"rmse", "logloss", "accuracy", "recall"} {
		same(t, name, sum.Metrics()[name], f.Report.Metrics.Holdout[name])
	}
}

func TestFoldOfGroups(t *testing.T) {
	var f Fold
	s := job.Source{Path: job.Location(write(t, "rows.csv", foldCase{label: amount}.table(-1)))}
	f.Model, f.Report = train(t, s.Path.Full(), "label: y, holdout: 0.25, fold: 1, split: {group: key}", "kind: linear")
	wantHoldoutMetrics(t, f, s)
	all := len(predicted(t, f, s)) - 1
	same(t, "rows outside whole groups", all%10, 0)
	s.Where = "w = 0 or w = 2"
	same(t, "rows that pass a filter", len(predicted(t, f, s))-1, all/2)

	// Both ends of the range of keys are held out.
	d := open(t, f, s)
	_, err := d.Read(t.Context(), offline.Unit{Rows: 10}, func(b *offline.Batch) error {
		held := f.Report.HoldoutKeys
		folds := &plan.Folds{Reading: held.Reading, SplitSummary: *f.Report.Split}
		keys := datastats.NewSplitKeys(new(fitting.Spec), folds)
		keys.Read(&b.Cells)
		held.Least, held.Most = keys.Keys[0], keys.Keys[0]
		same(t, "the rows of one key", f.heldOut(b, d.Rows), []int64{1, 1, 1, 1, 1, 0, 0, 0, 0, 0})
		return nil
	})
	must(t, err)

	wantError(t, f.Predict(t.Context(), d, t.TempDir()), "is a directory")
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	wantError(t, f.Predict(cancelled, d, write(t, "fold.csv", "")), "canceled")
	_, err = f.Outcomes(cancelled, d)
	wantError(t, err, "canceled")
	f.Report.HoldoutKeys = nil
	wantError(t, f.Predict(t.Context(), d, write(t, "fold.csv", "")), "train it again")
}

package datashard

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature/datastats"
	"parley/internal/job"
)

// TestSpreadRuns: the runs have each row once.
func TestSpreadRuns(t *testing.T) {
	for rows := int64(1); rows < 800; rows++ {
		seen := make([]int, rows)
		for _, run := range slices.Concat(slices.Collect(spreadRuns(rows, 3, maxConcurrentLoads))...) {
			for i := range run.Rows {
				seen[run.FirstRow+i]++
			}
		}
		if slices.Min(seen) != 1 || slices.Max(seen) != 1 {
			t.Fatalf("%d rows are in %d to %d runs", rows, slices.Min(seen), slices.Max(seen))
		}
	}
}

// numberedRows returns the loader and the job of trees on rows whose labels are their numbers. keys are further ones of data.
func numberedRows(t *testing.T, rows int, keys string) (*Loader, *job.Job) {
	t.Helper()
	var text strings.Builder
	for i := range rows {
		fmt.Fprintf(&text, "%d,%d.5\n", i, i)
	}
	j, err := job.Parse("job.yaml", []byte("{data: {train: x.csv, label: y"+keys+"}, model: gbdt, output: o}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	d := openAs(t, Source{Path: job.Location(write(t, "x.csv", "y,x\n"+text.String())), Spec: datastats.SpecFor(j), ShortRuns: true}, Options{})
	manifestOf(t, d)
	return d.last, j
}

// TestSampleOfSortedRows: the sample of trees covers the training rows without large gaps, and has no others.
func TestSampleOfSortedRows(t *testing.T) {
	const rows, training, size, maxGap = 40_000, 32_000, 500, 600
	l, j := numberedRows(t, rows, ", holdout: 0.2, split: {time: x}")
	s, err := l.SampleOf(t.Context(), &j.Data, nil, size)
	if err != nil || s.Rows.Rows() > 2*size {
		t.Fatal("the sample is too large, or has failed:", err)
	}
	var last float32
	for _, row := range append(slices.Sorted(slices.Values(s.Rows.Labels)), training) {
		if row < last || row > last+maxGap {
			t.Fatalf("row %v follows row %v", row, last)
		}
		last = row
	}
}

// TestRunsComeInTheirOwnOrder: runs are loaded in the order of their rows, but yielded as they were asked for.
func TestRunsComeInTheirOwnOrder(t *testing.T) {
	const rows = 5000
	l, _ := numberedRows(t, rows, "")
	want := slices.Concat(slices.Collect(spreadRuns(rows, 7, 100))...)
	for got, err := range l.loadRuns(t.Context(), spreadRuns(rows, 7, 100)) {
		if err != nil || got.FirstRow != want[0].FirstRow || int64(got.Rows()) != want[0].Rows || got.Labels[0] != float32(got.FirstRow) {
			t.Fatalf("the run %+v has come as %+v: %v", want[0], got, err)
		}
		want = want[1:]
	}
	if len(want) > 0 {
		t.Errorf("%d runs are missing", len(want))
	}
}

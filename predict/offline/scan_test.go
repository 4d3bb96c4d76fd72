package offline

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/job"
	"parley/predict"
)

// openHomes opens an input for the model homes, which reads size and city.
func openHomes(t *testing.T, in Input) (*Dataset, *predict.Model) {
	t.Helper()
	m, err := predict.Open("../../model/testdata/homes")
	if err != nil {
		t.Fatal(err)
	}
	d, err := Reader{Warn: func(text string) { t.Log(text) }}.Open(t.Context(), m.Stored, in)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d, m
}

// TestScan: batches span files, kept cells stay with their rows, and bad rows count against the limit.
func TestScan(t *testing.T) {
	dir := t.TempDir()
	var want []string
	for file := range 3 {
		text := "id,size,city\n"
		for range 900 {
			id, size := fmt.Sprintf("%05d", len(want)), "100"
			if len(want)%1000 == 999 {
				size = "large"
			}
			text, want = text+id+","+size+",Oslo\n", append(want, id)
		}
		writeFile(t, dir, fmt.Sprint(file, ".csv"), text+",-,\n")
		want = append(want, "")
	}
	d, _ := openHomes(t, Input{Path: job.Location(dir), Keep: []string{"id"}})
	var got []string
	scan := func() (Notes, error) {
		return Scan(t.Context(), d, d.Units(BatchRows), func(ids *[]string, b *Batch) error {
			for row := range b.Features.Rows() {
				*ids = append(*ids, string(b.Cells.Columns[0].AppendText(nil, row)))
			}
			return nil
		}, func(ids *[]string) error {
			got = append(got, *ids...)
			return nil
		})
	}
	for limit, message := range []string{"1.csv:100: size", "more than 1 of the 2703 rows are bad"} {
		d.MaxBadRows = int64(limit)
		if _, err := scan(); err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("limit %d: %v", limit, err)
		}
	}
	d.MaxBadRows, got = 2, nil
	notes, err := scan()
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Fatalf("%v\n%s", err, diff)
	}
	warnings := strings.Join(d.Warnings(notes), "\n")
	for _, part := range []string{"2 of 2703 rows are bad", "only: 3, the first at ", `0.csv:902 (",-,")`, "3 of city"} {
		if !strings.Contains(warnings, part) {
			t.Errorf("no %q in\n%s", part, warnings)
		}
	}
}

func TestInOrder(t *testing.T) {
	failure := errors.New("failure")
	var started atomic.Int64
	next := 0
	err := InOrder(t.Context(), 1<<20, func(_ context.Context, i int) (int, error) {
		if started.Add(1); i >= 500 {
			return 0, fmt.Errorf("%w %d", failure, i)
		}
		return i, nil
	}, func(i int) error {
		if next++; i != next-1 {
			t.Errorf("result %d is in place %d", i, next-1)
		}
		return nil
	})
	if err == nil || err.Error() != "failure 500" || next != 500 || started.Load() > 1<<12 {
		t.Errorf("%v after %d results of %d calls", err, next, started.Load())
	}
}

package datastats_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/plan"
)

// idTable returns a csv text whose columns have few values, many rare ones, and only new ones. Some look like numbers.
func idTable(seed uint64, rows int) string {
	g := rand.New(rand.NewPCG(seed, 2))
	var text strings.Builder
	text.WriteString("label,few,rare,fresh\n")
	for row := range rows {
		rare := fmt.Sprintf("%06x", g.IntN(rows*(1+int(seed)*3)))
		if row == 7 {
			rare = ""
		}
		fmt.Fprintf(&text, "%d,k%d,%s,r%d-%d\n", g.IntN(2), g.IntN(5), rare, seed, row)
	}
	return text.String()
}

// collect returns a Collector with all units of a dataset. With encoded they come as they do from trainers.
func collect(t *testing.T, set plan.Set, d *datashard.Scanner, spec feature.Spec, encoded bool) (*datastats.Collector, *plan.Manifest) {
	t.Helper()
	scan, err := d.Scan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	fitter, err := d.Fitter(t.Context(), scan.Manifest)
	c, newErr := datastats.New(set, spec, scan.Manifest)
	err = errors.Join(err, newErr)
	for n := 0; err == nil && n < plan.Units(len(scan.Manifest.Shards)); n++ {
		if encoded {
			wire, bad, fitErr := fitter.FitEncoded(t.Context(), []int{n}, 5)
			err = errors.Join(fitErr, c.Decode(wire, bad))
		} else if part, fitErr := fitter.Fit(t.Context(), plan.Unit{Number: n}, 5); fitErr != nil {
			err = fitErr
		} else {
			err = c.Add(part)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	m := *scan.Manifest
	m.Unsampled = true // so that it gets a baseline for drift
	return c, &m
}

// Trainers that merge the categories and drop the singles give the manifest and the warnings of one plain dictionary.
func TestReducedCategoriesGiveTheSameManifest(t *testing.T) {
	const rows = 120_000
	trainText, testText := idTable(0, rows), idTable(1, rows/2)
	for name, spec := range map[string]feature.Spec{
		"test data": {Rules: feature.Rules},
		"holdout":   {Rules: feature.Rules, Holdout: 0.4, FitsTrainingRows: true},
		"trees":     {Rules: feature.Rules, Trees: true, MinCount: 2},
		"min_count": {Rules: feature.Rules, MinCount: 1},
	} {
		trainData, testData := open(t, trainText, spec), open(t, testText, spec)
		finish := func(encoded bool) (results []any, reduced int) {
			train, m := collect(t, plan.SetTrain, trainData, spec, encoded)
			var test *datastats.Collector
			if name == "test data" {
				test, _ = collect(t, plan.SetTest, testData, spec, encoded)
			}
			inputs, err := datastats.Partitions(train, test)
			for _, input := range slices.Backward(inputs) {
				result, reduceErr := datastats.Reduce(input)
				err = errors.Join(err, reduceErr, datastats.AddReduced(train, test, result))
				reduced += len(input) - len(result)
			}
			final, trainErr := train.Train(m)
			if err := errors.Join(err, trainErr); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if test != nil {
				return []any{final, train.UnseenIn(test)}, reduced
			}
			return []any{final}, reduced
		}
		want, _ := finish(false)
		got, reduced := finish(true)
		if !reflect.DeepEqual(want, got) {
			t.Errorf("%s: (-plain +reduced)\n%.3000s", name, cmp.Diff(want, got))
		}
		if (reduced > rows) != (name != "min_count") {
			t.Errorf("%s: the trainers have dropped %d bytes", name, reduced)
		}
	}
}

func TestMalformedPartitions(t *testing.T) {
	for _, input := range []string{"", "\x05ab", "\x03\x01a\x07\x00"} {
		if _, err := datastats.Reduce([]byte(input)); err == nil {
			t.Errorf("%q is accepted", input)
		}
	}
}

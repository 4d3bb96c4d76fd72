package datastats_test

import (
	"encoding/json"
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
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/usermodel"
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

// dataset is a scanned table.
type dataset struct {
	fitter   *datashard.Fitter
	manifest *plan.Manifest
}

func scanned(t *testing.T, text string, spec fitting.Spec) dataset {
	d := open(t, text, spec)
	m := *panics.Must(d.Scan(t.Context())).Manifest
	m.Unsampled = true // so that it gets a baseline for drift
	return dataset{panics.Must(d.Fitter(t.Context(), &m)), &m}
}

// collect returns a Collector with all units of a dataset. With a pass they come as they do from trainers.
func collect(t *testing.T, set plan.Set, d dataset, spec fitting.Spec, pass *datashard.FitPass) *datastats.Collector {
	t.Helper()
	c, err := datastats.New(set, spec, d.manifest)
	for n := 0; err == nil && n < d.manifest.FitUnits(); n++ {
		if pass == nil {
			err = c.Add(panics.Must(d.fitter.Fit(t.Context(), plan.Unit{Number: n}, 5)))
			continue
		}
		wire, bad, fitErr := pass.Fit(t.Context(), datastats.CategorySource{Test: set == plan.SetTest, Units: []int{n}})
		err = errors.Join(fitErr, c.Decode(wire, bad))
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// reduce merges the partitions of the categories, and returns how many bytes that has saved.
func reduce(t *testing.T, pass *datashard.FitPass, train, test *datastats.Collector) (saved int) {
	t.Helper()
	text := datastats.Sources(train, test)
	if text == nil {
		return 0
	}
	var sources []datastats.CategorySource
	err := json.Unmarshal(text, &sources)
	for number := range fitting.CategoryPartitions {
		var r fitting.CategoryReducer
		for _, s := range slices.Backward(sources) {
			err = errors.Join(err, pass.Hold(t.Context(), s))
			partition := panics.Must(pass.Partition(s, number, new([]byte)))
			saved, err = saved+len(partition), errors.Join(err, r.Add(partition, s.Test))
		}
		result := datastats.EncodeReduced(&r)
		saved, err = saved-len(result), errors.Join(err, datastats.AddReduced(train, test, result))
	}
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

// Trainers that merge the categories and drop the singles give the manifest and the warnings of one plain dictionary.
func TestReducedCategoriesGiveTheSameManifest(t *testing.T) {
	const rows = 120_000
	trainText, testText := idTable(0, rows), idTable(1, rows/2)
	tables := &fitting.ModuleSpec{Arguments: []usermodel.Argument{{Name: "few"}, {Name: "rare"}, {Name: "fresh"}},
		Tables: map[string]job.ColumnNames{"a": {"rare", "fresh"}, "b": {"few"}}}
	for name, spec := range map[string]fitting.Spec{
		"test data": {Rules: feature.Rules},
		"holdout":   {Rules: feature.Rules, Holdout: 0.4, FitsTrainingRows: true},
		"trees":     {Rules: feature.Rules, Trees: true, MinCount: 2},
		"listed": {Rules: feature.Rules, Holdout: 0.1, FitsTrainingRows: true, Features: []job.Feature{
			{Category: "rare", MinCount: 2}, {Category: "few"}, {Cross: []string{"few", "rare"}, MinCount: 2}}},
		"events":                {Rules: feature.Rules, Holdout: 0.2, FitsTrainingRows: true, User: "fresh", Item: "rare", Quality: &job.Quality{MaxBadRows: 1}},
		"tables":                {Rules: feature.Rules, Holdout: 0.2, FitsTrainingRows: true, Module: tables},
		"tables with min_count": {Rules: feature.Rules, MinCount: 2, Module: tables},
		"min_count":             {Rules: feature.Rules, MinCount: 1},
		"listed with singles": {Rules: feature.Rules, Holdout: 0.3, FitsTrainingRows: true, Inference: true,
			Features: []job.Feature{{Category: "rare"}, {Category: "fresh"}, {Cross: []string{"few", "rare"}}}},
	} {
		trainData, testData := scanned(t, trainText, spec), scanned(t, testText, spec)
		finish := func(pass *datashard.FitPass) (results []any, reduced int) {
			train := collect(t, plan.SetTrain, trainData, spec, pass)
			var test *datastats.Collector
			if name == "test data" {
				test = collect(t, plan.SetTest, testData, spec, pass)
			}
			if pass != nil && name == "holdout" { // as if the holder were lost
				pass.Close()
			}
			reduced = reduce(t, pass, train, test)
			final, err := train.Train(trainData.manifest)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if final.Lists == nil && len(final.Transform) >= plan.LargeTransform {
				t.Errorf("%s: the dictionaries are not in parts", name)
			}
			final.Transform, final.Lists = slices.Clone(final.WholeTransform()), nil
			if test != nil {
				return []any{final, train.UnseenIn(test)}, reduced
			}
			return []any{final}, reduced
		}
		want, _ := finish(nil)
		got, reduced := finish(datashard.NewFitPass(trainData.fitter, testData.fitter, 5))
		if !reflect.DeepEqual(want, got) {
			t.Errorf("%s: (-plain +reduced)\n%.3000s", name, cmp.Diff(want, got))
		}
		if reduced <= rows {
			t.Errorf("%s: the trainers have dropped %d bytes", name, reduced)
		}
	}
}

// Terms that trainers merge give the same vocabulary and IDF, without those of the test data. Categories beside them keep
// the values that occur once, if min_count asks for that.
func TestReducedTermsGiveTheSameManifest(t *testing.T) {
	spec := fitting.Spec{Rules: feature.Rules, Label: &job.Label{Column: "label"}, Text: &job.Text{Field: job.ColumnNames{"rare"},
		Weight: "tfidf", IDF: "smooth", NGrams: []int{1, 1}, Stop: job.StopWords{Language: "none"}, MinDF: 2, MaxDF: 1}}
	spec.MinCount, spec.Features = 1, []job.Feature{{Ignore: "few"}}
	large := strings.ReplaceAll(idTable(0, 70_000), ",k", ","+strings.Repeat("k", 480))
	large = strings.NewReplacer(",r0-1", ",r0-", ",r0-2", ",r0-").Replace(large) // some now recur, so these are not taken for row ids
	trainData, testData := scanned(t, large, spec), scanned(t, idTable(1, 1000), spec)
	want := panics.Must(collect(t, plan.SetTrain, trainData, spec, nil).Train(trainData.manifest))
	pass := datashard.NewFitPass(trainData.fitter, testData.fitter, 5)
	train, test := collect(t, plan.SetTrain, trainData, spec, pass), collect(t, plan.SetTest, testData, spec, pass)
	if reduce(t, pass, train, test) == 0 {
		t.Error("the trainers have merged no terms")
	}
	if got := panics.Must(train.Train(trainData.manifest)); !reflect.DeepEqual(want, got) {
		t.Errorf("the manifests differ: %d columns, want %d", got.Columns, want.Columns)
	}
}

func TestMalformedPartitions(t *testing.T) {
	for _, input := range []string{"\x05ab", "\x03\x01a\x07\x00"} {
		if err := new(fitting.CategoryReducer).Add([]byte(input), false); err == nil {
			t.Errorf("%q is accepted", input)
		}
	}
}

package datastats_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

// described is a dataset as a job sees it.
type described struct {
	*plan.Manifest
	rows batch.CSR
}

// describe reads some text as training data, or as the test data of like.
func describe(t *testing.T, format, text string, spec fitting.Spec, like *described) *described {
	t.Helper()
	path := filepath.Join(t.TempDir(), "rows")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if spec.JSON = format == "jsonl"; format != "libsvm" && spec.Rules == 0 {
		spec.Rules = job.Rules
	}
	d, err := datashard.Open(t.Context(), datashard.Source{Path: job.Location(path), Format: format, Spec: spec}, datashard.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	out := new(described)
	if like == nil {
		like = new(described)
	}
	loader, err := d.DescribeAs(t.Context(), like.Manifest)
	if err != nil {
		t.Fatal(err)
	}
	out.Manifest = loader.Manifest()
	for _, s := range out.Shards {
		rows, err := loader.Load(t.Context(), s.ID, nil)
		if err != nil {
			t.Fatal(err)
		}
		out.rows.Add(rows, func(int) bool { return true })
	}
	return out
}

func (d *described) transform(t *testing.T) *feature.Transform {
	t.Helper()
	if d.Transform == nil {
		return nil
	}
	tr := new(feature.Transform)
	if err := json.Unmarshal(d.Transform, tr); err != nil {
		t.Fatal(err)
	}
	return tr
}

func (d *described) warns(code string) bool {
	return slices.ContainsFunc(d.Warnings, func(w param.Warning) bool { return w.Code == code })
}

func equal(t *testing.T, what string, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s: -want +got\n%s", what, diff)
	}
}

// labelled writes a row for each label.
func labelled(format string, labels ...string) string {
	row := map[string]string{"csv": "#,@\n", "jsonl": `{"x": #, "label": @}` + "\n", "libsvm": "@ 1:#\n", "vw": "@ | x:#\n"}[format]
	text := map[string]string{"csv": "x,label\n"}[format]
	for i, label := range labels {
		text += strings.NewReplacer("#", string(rune('1'+i)), "@", label).Replace(row)
	}
	return text
}

func TestClassCodesStayDistinct(t *testing.T) {
	for _, format := range []string{"csv", "jsonl", "libsvm", "vw"} {
		spec := fitting.Spec{Target: fitting.ForClasses}
		train := describe(t, format, labelled(format, "43211504", "1234567890123456789", "7", "43211503.0", "1234567890123456790", "-43211503", "43211503"), spec, nil)
		equal(t, format, train.LabelNames(), []string{"-43211503", "7", "43211503", "43211504", "1234567890123456789", "1234567890123456790"})
		equal(t, format, train.rows.Labels, []float32{3, 4, 1, 2, 5, 0, 2})
		test := describe(t, format, labelled(format, "43211505", "7", "43211504"), spec, train)
		equal(t, format, test.rows.Labels, []float32{feature.UnseenClass, 1, 3})
		equal(t, format, test.LabelValues(), []float32{1, 3, feature.UnseenClass})
	}
}

func TestLabelsFarFromZeroHaveAnOffset(t *testing.T) {
	for _, format := range []string{"csv", "libsvm", "vw"} {
		text := labelled(format, "999999990", "1000000000.25", "1000000010")
		numbers := describe(t, format, text, fitting.Spec{Target: fitting.ForNumbers}, nil)
		equal(t, format, numbers.LabelOffset, 1e9)
		equal(t, format, numbers.rows.Labels, []float32{-10, 0.25, 10})
		counts := describe(t, format, text, fitting.Spec{Target: fitting.ForCounts}, nil)
		if counts.LabelOffset != 0 || !counts.warns("label_precision") || numbers.warns("label_precision") {
			t.Errorf("%s: offset %v and warnings %v of counts, %v of numbers", format, counts.LabelOffset, counts.Warnings, numbers.Warnings)
		}
		near := describe(t, format, labelled(format, "1e9", "2e9"), fitting.Spec{Target: fitting.ForNumbers}, nil)
		equal(t, format, near.rows.Labels, []float32{1e9, 2e9})
	}
}

func TestUnmatchedKeysOfEachDataset(t *testing.T) {
	spec := fitting.Spec{Target: fitting.ForClasses, Label: &job.Label{Column: "label", Map: map[string]float64{">50K": 1, "*": 0}}, Hash: &job.Hash{Bits: 4}, Features: []job.Feature{{Category: "x"}}}
	train := describe(t, "csv", labelled("csv", ">50K", "<=50K"), spec, nil)
	test := describe(t, "csv", labelled("csv", ">50K.", "<=50K."), spec, train)
	if train.warns("label_map_unmatched") || !test.warns("label_map_unmatched") {
		t.Errorf("warnings %v, and %v of the test data", train.Warnings, test.Warnings)
	}
}

// The frequencies of these labels are even, so only the feature tells a quantity from classes.
func TestIntegerLabelsOfTables(t *testing.T) {
	for first, effectOf := range map[int]func(label int) int{
		1990: func(label int) int { return label },
		1:    func(label int) int { return label * 10 % 23 },
	} {
		text := "x,label\n"
		for row := range 2300 {
			text += fmt.Sprintf("%d.%d,%d\n", effectOf(row%23), row%10, first+row%23)
		}
		for _, features := range [][]job.Feature{nil, {{Numeric: "x"}}} {
			m := describe(t, "csv", text, fitting.Spec{Target: fitting.ForAny, Features: features}, nil).Manifest
			j := &job.Job{AutoLoss: job.AnyLoss}
			choice.Loss(j, m, false)
			if want := map[int]job.Loss{1990: "mse", 1: "softmax"}[first]; j.Model.Loss != want {
				t.Errorf("labels from %d, features %v: the loss is %s", first, features, j.Model.Loss)
			}
		}
	}
}

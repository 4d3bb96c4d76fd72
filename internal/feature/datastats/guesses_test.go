package datastats_test

import (
	"fmt"
	"slices"
	"testing"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
)

// tableOf returns a csv file with the columns x and y.
func tableOf(rows int, line func(row int) string) string {
	text := []byte("x,y\n")
	for row := range rows {
		text = fmt.Appendln(text, line(row))
	}
	return string(text)
}

// classesOf returns a table in which x tells the rows of some labels apart.
func classesOf(rows int, labels ...string) string {
	return tableOf(rows, func(row int) string {
		return fmt.Sprintf("%d.%03d,%s", row%len(labels), row*37%1000, labels[row%len(labels)])
	})
}

func TestClassesThatDifferInCase(t *testing.T) {
	spec := fitting.Spec{Label: &job.Label{Column: "y"}, Target: fitting.ForClasses}
	spec.Holdout, spec.FitsTrainingRows = 0.2, true
	text := classesOf(200, "hid", "hId", "had", "hId ")
	train := describe(t, "csv", text, spec, nil)
	equal(t, "labels", train.rows.Labels[:4], []float32{2, 0, 1, 0})
	equal(t, "warnings", len(train.Warnings), 0)

	// These rows alone would be merged, and the last label fits two classes.
	spec.Holdout = 0
	test := describe(t, "csv", "x,y\n1,hid\n1,hId\n1,HAD\n1,had\n1,HID\n", spec, train)
	equal(t, "test labels", test.rows.Labels, []float32{2, 0, 1, 1, feature.UnseenClass})
	equal(t, "test classes", len(test.Labels), 4)

	earlier := spec
	earlier.Rules = 8
	equal(t, "classes of earlier rules", len(describe(t, "csv", text, earlier, nil).Labels), 2)
	spec.Binary = true
	binary := describe(t, "csv", text, spec, nil)
	equal(t, "a binary model", []any{len(binary.Labels), binary.warns("merged_classes")}, []any{2, true})
}

func TestMapKeyThatMatchesAnotherClass(t *testing.T) {
	label := &job.Label{Column: "y", Map: map[string]float64{"hid": 1, "*": 0}}
	spec, text := fitting.Spec{Label: label, Target: fitting.ForClasses}, classesOf(150, "hid", "hId", "had")
	equal(t, "a warning", describe(t, "csv", text, spec, nil).warns("merged_classes"), true)
	label.Case = "keep"
	equal(t, "labels", describe(t, "csv", text, spec, nil).rows.Labels[:3], []float32{1, 0, 0})
}

func TestDigitAmongClassNames(t *testing.T) {
	spec := fitting.Spec{Label: &job.Label{Column: "y"}, Target: fitting.ForClasses}
	equal(t, "labels", describe(t, "csv", classesOf(30, "f", "4", "r"), spec, nil).rows.Labels[:3], []float32{1, 0, 2})
}

func TestMarkersAmongMeasurements(t *testing.T) {
	marked := func(markers ...string) string {
		return tableOf(200, func(row int) string {
			if row%4 == 0 {
				return fmt.Sprintf("%s,%d", markers[row/4%len(markers)], row)
			}
			return fmt.Sprintf("%d.5,%d", row, row)
		})
	}
	spec := fitting.Spec{Label: &job.Label{Column: "y"}, Target: fitting.ForNumbers}
	one := describe(t, "csv", marked("#DIV/0!"), spec, nil)
	equal(t, "one marker", one.transform(t).Layout().Names(), []string{"x", "x missing"})

	train := describe(t, "csv", marked("high", "low"), spec, nil)
	equal(t, "two markers", train.transform(t).Layout().Names(), []string{"x", "x=high", "x=low"})
	equal(t, "a warning", train.warns("unreadable_cells"), true)
	test := describe(t, "csv", "x,y\nhigh,1\nlow,1\nother,1\n", spec, train)
	equal(t, "columns of the test rows", test.rows.Columns, []uint32{1, 2})

	spec.Rules = 8
	if names := describe(t, "csv", marked("high", "low"), spec, nil).transform(t).Layout().Names(); slices.Contains(names, "x") {
		t.Errorf("earlier rules have %v", names)
	}
}

// The first pass cannot read these dates. If they counted as markers, test data could have any text in their place.
func TestNotationIsNoMarker(t *testing.T) {
	spec := fitting.Spec{Label: &job.Label{Column: "y"}, Target: fitting.ForNumbers, Tolerant: true}
	spec.Features = []job.Feature{{Time: "x", Parts: []string{"weekday"}}}
	dates := tableOf(100, func(row int) string { return fmt.Sprintf("%d/%d/2011,%d", 1+row%12, 1+row%28, row) })
	equal(t, "marked columns", describe(t, "csv", dates, spec, nil).Marked, []string(nil))
}

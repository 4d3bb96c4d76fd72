package datastats_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
)

// after returns spec for a warm start from the model of some data.
func (d *described) after(t *testing.T, spec fitting.Spec) fitting.Spec {
	t.Helper()
	e := feature.WarmStartModel{Transform: d.transform(t), Columns: d.Columns, ZeroBased: d.ZeroBased, Labels: d.LabelValues(), LabelNames: d.LabelNames(), LabelCodes: d.LabelCodes, LabelOffset: d.LabelOffset}
	var err error
	if spec.Earlier, err = e.Pack(); err != nil {
		t.Fatal(err)
	}
	return spec
}

// named returns the nonzeros of all rows by the names of their columns.
func (d *described) named(t *testing.T) (all []string) {
	names := d.transform(t).Layout().Names()
	for i, column := range d.rows.Columns {
		all = append(all, fmt.Sprint(names[column], ":", d.rows.Values[i]))
	}
	return all
}

// TestWarmStartKeepsRows: whatever the new data is like, the earlier rows have the features that
// they had.
func TestWarmStartKeepsRows(t *testing.T) {
	year := "label,n,code,day,text\n"
	for i := range 60 {
		year += fmt.Sprintf("%s,%d,%s,%d/%d/%d,%s\n", []string{"a", "b", "c"}[i%3], i*i, []string{"1", "2", "x", "y", "z", "w"}[i%6], 1+i%28, 1+i%12, 2020+i/30, []string{"red fox", "red hen", "old owl"}[i%3])
	}
	const week = "extra,text,day,code,n,label\n1,red cat,1/2/2022,1.0,5,c\n2,red cat,2/2/2022,3,,c\n4,cat,3/2/2022,3,6,b\n"
	text := &job.Text{Field: job.ColumnNames{"text"}, MinDF: 1, MaxDF: 1, Stop: job.StopWords{Language: "none"}, Weight: "tfidf", IDF: "smooth"}
	listed := []job.Feature{{Numeric: "n", Bins: 4}, {Category: "code"}, {Cross: []string{"n", "code"}}}
	for name, c := range map[string]struct {
		first, then []job.Feature
		text        *job.Text
		added       []string
	}{
		"automatic":   {added: []string{"n missing", "code=3", "text=red cat", "text=(other)", "extra"}},
		"text":        {listed[1:2], listed[1:2], text, []string{"code=3", "cat"}},
		"other order": {listed, []job.Feature{listed[2], listed[1], listed[0]}, nil, []string{"n missing", "code=3", "n×code=(missing)×3", "n×code=bin 0 [0,217.75)×3"}},
	} {
		t.Run(name, func(t *testing.T) {
			first := describe(t, "csv", year, fitting.Spec{Features: c.first, Text: c.text}, nil)
			spec := first.after(t, fitting.Spec{Features: c.then, Text: c.text})
			then := describe(t, "csv", week, spec, nil)
			equal(t, "classes", then.LabelNames(), []string{"a", "b", "c"})
			equal(t, "labels", then.rows.Labels, []float32{2, 2, 1})
			was := first.transform(t).Layout().Names()
			equal(t, "new columns", slices.DeleteFunc(then.transform(t).Layout().Names(), func(name string) bool { return slices.Contains(was, name) }), c.added)
			again := describe(t, "csv", strings.Replace(strings.ReplaceAll(year, "\n", ",\n"), ",\n", ",extra\n", 1), spec, then)
			equal(t, "earlier rows", again.named(t), first.named(t))
		})
	}
}

func TestWarmStartKeepsIDsAndClasses(t *testing.T) {
	first := describe(t, "libsvm", "1 0:1 9:1\n2 3:1\n3 4:1\n", fitting.Spec{}, nil)
	then := describe(t, "libsvm", "3 3:1\n", first.after(t, fitting.Spec{}), nil)
	equal(t, "columns", then.Columns, int64(10))
	equal(t, "row", then.rows.Columns, []uint32{3})
	equal(t, "classes", then.LabelValues(), []float32{1, 2, 3})

	oneBased := describe(t, "libsvm", "1 9:1\n", fitting.Spec{}, nil)
	equal(t, "columns from id 0", describe(t, "libsvm", "1 0:1\n", oneBased.after(t, fitting.Spec{}), nil).Columns, int64(10))
}

func TestWarmStartKeepsLabelCoding(t *testing.T) {
	classes, numbers := fitting.Spec{Target: fitting.ForClasses}, fitting.Spec{Target: fitting.ForNumbers}
	codes := describe(t, "csv", labelled("csv", "5", "7", "43211503"), classes, nil)
	equal(t, "codes", describe(t, "csv", labelled("csv", "7", "7"), codes.after(t, classes), nil).rows.Labels, []float32{1, 1})
	far := describe(t, "csv", labelled("csv", "999999990", "1000000010"), numbers, nil)
	equal(t, "offset", describe(t, "csv", labelled("csv", "1000000001", "1000000002"), far.after(t, numbers), nil).rows.Labels, []float32{1, 2})
}

func TestWarmStartWithoutAColumn(t *testing.T) {
	first := describe(t, "csv", "a,b,label\n1,2,0\n2,1,1\n", fitting.Spec{}, nil)
	if then := describe(t, "csv", "a,label\n1,0\n3,1\n", first.after(t, fitting.Spec{}), nil); !then.warns("init_features_dropped") {
		t.Errorf("warnings %v", then.Warnings)
	}
	common := labelled("jsonl", "0", "1", "0")
	first = describe(t, "jsonl", common+`{"x": 1, "rare": 2, "label": 1}`+"\n", fitting.Spec{}, nil)
	then := describe(t, "jsonl", common, first.after(t, fitting.Spec{}), nil)
	equal(t, "columns of jsonl", then.transform(t).Layout().Names(), first.transform(t).Layout().Names())
}

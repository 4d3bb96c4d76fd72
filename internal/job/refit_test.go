package job

import (
	"strings"
	"testing"
)

const recommender = "{data: {train: a.csv, user: u, item: i, holdout: 0.1}, model: als, output: out}"

func TestRecommendersAreRefittedByDefault(t *testing.T) {
	const table = "{data: {train: a.csv, label: y, holdout: 0.1}, model: fm, output: out}"
	for _, c := range []struct {
		text, keys string
		refits     bool
	}{
		{recommender, "", true},
		{recommender, "data.refit=false", false},
		{recommender, "data.fold=0", false},
		{recommender, "data.holdout=null", false},
		{table, "", false},
		{table, "data.split.time=at", true},
		{table, "data.split.time=at model=wide_deep", true},
		{table, "data.split.time=at model=logistic", false},
	} {
		j := parsed(t, c.text, strings.Fields(c.keys)...)
		if _, exact := j.File(); j.Data.Refit != c.refits || !exact {
			t.Errorf("%s with %q: data.refit is %v, and the file is exact: %v", c.text, c.keys, j.Data.Refit, exact)
		}
	}
}

func TestDefaultRefitMakesNoOtherJobThanThatOfAnEarlierRelease(t *testing.T) {
	j, earlier := parsed(t, recommender), parsed(t, recommender, "data.refit=false")
	if j.WithDefaultsOf(earlier).SameSettings(earlier) {
		t.Error("data.refit=false gives the same job")
	}
	earlier.Run.Rules = 17
	if !j.WithDefaultsOf(earlier).SameSettings(earlier) {
		t.Error("the same job file gives another job")
	}
}

func TestRandomSplit(t *testing.T) {
	const trees = "{data: {train: a.csv, label: y}, model: gbdt, output: out}"
	for keys, want := range map[string]bool{
		"":                  false,
		"data.split=random": true,
		"data.split=null":   true,

		"data.split.time=at data.split=null":   true,
		"data.split=random data.split.time=at": false,
		"data.split=null model=linear":         false,
	} {
		text, err := Rewrite([]byte(trees), strings.Fields(keys))
		j := parsed(t, trees, strings.Fields(keys)...)
		if err != nil || j.Data.NoSplit != want || !parsed(t, string(text)).SameSettings(j) {
			t.Errorf("%q: NoSplit is %v, and the file is %s (%v)", keys, j.Data.NoSplit, text, err)
		}
	}
}

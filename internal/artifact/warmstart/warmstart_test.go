package warmstart

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// cities is a softmax model that was trained with version 3 of the rules for reading columns.
const cities = "../../../model/testdata/cities"

func load(t *testing.T, overrides ...string) *job.Job {
	t.Helper()
	path := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(path, []byte("{data: {train: {path: homes.csv}, label: {column: city}}, model: {kind: softmax, init: earlier}, output: out}"), 0o644); err != nil {
		t.Fatal(err)
	}
	j, err := job.Load(path, overrides)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestApply(t *testing.T) {
	m, err := New(panics.Must(artifact.Open(cities)), nil)
	if err != nil {
		t.Fatal(err)
	}
	j := load(t)
	if err := m.Apply(j); err != nil || j.Model.InitSHA256 != m.stored.SHA256() || j.Data.Earlier == "" || j.Data.Rules != 3 {
		t.Errorf("error %v, hash %q, rules %d", err, j.Model.InitSHA256, j.Data.Rules)
	}
	for override, want := range map[string]string{
		"model.kind=linear": "is a softmax model, but model.kind is linear",
		"data.hash.bits=4":  "different data.hash",
	} {
		if err := m.Apply(load(t, override)); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", override, err, want)
		}
	}
}

func TestCheckFeatures(t *testing.T) {
	was := []job.Feature{{Numeric: "size", Bins: 4}}
	if err := checkFeatures("m", was, []job.Feature{{Numeric: "age"}, {Numeric: "size", Bins: 4}}); err != nil {
		t.Errorf("a new feature: %v", err)
	}
	if err := checkFeatures("m", was, []job.Feature{{Numeric: "age"}, {Numeric: "size", Bins: 8}}); err == nil || !strings.Contains(err.Error(), "data.features[1]") {
		t.Errorf("different bins: %v", err)
	}
}

// TestChangedKeyKnowsAllDataKeys fails for a new key of data until changedKey compares it, or it is listed here.
func TestChangedKeyKnowsAllDataKeys(t *testing.T) {
	// Like quality, unreadable only decides which rows are bad. Any row that both jobs accept has the same features.
	ignored := strings.Fields("train test holdout fold refit split unreadable cache stage quality")
	for _, field := range reflect.VisibleFields(reflect.TypeFor[job.Data]()) {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.Anonymous || len(field.Index) > 1 || slices.Contains(ignored, key) { // ResolvedData has no keys of users
			continue
		}
		var changed job.Job
		setNonzero(reflect.ValueOf(&changed.Data).Elem().Field(field.Index[0]))
		if got := changedKey(new(job.Job), &changed); got != "data."+key {
			t.Errorf("a change of data.%s is reported as %q", key, got)
		}
	}
}

func TestChangedKeyIgnoresTheOrderOfMissingMarkers(t *testing.T) {
	if key := changedKey(load(t, "data.missing=[NA, x]"), load(t, "data.missing=[x, NA]")); key != "" {
		t.Errorf("%s has changed", key)
	}
}

// setNonzero changes a zero value. Of a struct it sets the first field.
func setNonzero(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setNonzero(v.Elem())
	case reflect.Struct:
		setNonzero(v.Field(0))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	case reflect.String:
		v.SetString("x")
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

func TestLargeDictionariesAreRefused(t *testing.T) {
	e := panics.Must(panics.Must(artifact.Open(cities)).Earlier())
	size := len(panics.Must(e.Pack()))
	if _, err := packWithin(e, size); err != nil {
		t.Error(err)
	}
	if _, err := packWithin(e, size-1); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "data.hash") {
		t.Errorf("the error is %v", err)
	}
}

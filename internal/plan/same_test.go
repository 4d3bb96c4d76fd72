package plan

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
)

// unhashed are the fields of a job that affect the model, but that Plan.Hash does not read, by the reason.
var unhashed = map[string]string{
	"they shape the manifest": `Data.Train Data.Test Data.Hash Data.Text Data.Label Data.User Data.Item Data.Weight
		Data.Exposure Data.Offset Data.Features Data.MinCount Data.Missing Data.Read Data.Rules Data.Earlier Data.Scale
		Data.Quality Data.Unreadable`,
	"they say how the hashed settings are chosen": "Auto AutoLoss AutoWorkers AutoTopics AutoRanges AutoRounds AutoHash Search",
	"they follow from the data and the settings":  "Run.Parts Run.Validation Run.Rounds Run.Solver",
	"they count only together with other keys":    "Model.Threshold Run.Ranges Refitted",
	"StartingPoint stands for what is there":      "Model.StartFrom",
	"Model.CodeSHA256 stands for their content":   "Model.Files",
	"each fit has a plan of its own":              "Data.Refit",
	"such jobs do not resume by the hash":         "Task Run.Until Run.Publish",
}

// eachField calls visit for the fields of a job and of its sections that the canonical JSON has.
func eachField(t reflect.Type, prefix string, index []int, visit func(name string, f reflect.StructField)) {
	for _, f := range reflect.VisibleFields(t) {
		f.Index = slices.Concat(index, f.Index)
		switch {
		case f.Anonymous || f.Tag.Get("json") == "-":
		case prefix == "" && f.Type.Kind() == reflect.Struct && f.Tag.Get("affects") == "":
			eachField(f.Type, f.Name+".", f.Index, visit)
		default:
			visit(prefix+f.Name, f)
		}
	}
}

func change(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.CanInt():
		v.SetInt(v.Int() + 2)
	case v.CanUint():
		v.SetUint(v.Uint() + 2)
	case v.CanFloat():
		v.SetFloat(v.Float() + 0.25)
	case kind == reflect.Bool:
		v.SetBool(!v.Bool())
	case kind == reflect.String:
		v.SetString(v.String() + "x")
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	default:
		change(v.Field(0))
	}
}

// TestFieldsAffectWhatTheirTagsSay changes each field of a job, and checks all comparisons of jobs against its tag.
func TestFieldsAffectWhatTheirTagsSay(t *testing.T) {
	j := newJob(4, 16, 0)
	j.Model.Init, j.Run.Checkpoint = "earlier", &job.Checkpoint{Every: "1s"}
	p := New(j, manifest(1000))
	hash, exempt := p.Hash(), strings.Fields(strings.Join(slices.Collect(maps.Values(unhashed)), " "))
	eachField(reflect.TypeFor[job.Job](), "", nil, func(name string, f reflect.StructField) {
		other, placement := new(*j), f.Tag.Get("affects") == "placement"
		change(reflect.ValueOf(other).Elem().FieldByIndex(f.Index))
		p.Job = other
		if same := p.Hash() == hash; same != (placement || slices.Contains(exempt, name)) {
			t.Errorf("%s: same hash: %t; a field is tagged as placement, hashed, or listed in unhashed", name, same)
		}
		if same := other.SameSettings(j); same != (placement || name == "Run.Rules" || name == "Data.Rules") {
			t.Errorf("%s: SameSettings is %t", name, same)
		}
		if kept := reflect.DeepEqual(other.Continuing(j), other); kept != (placement || strings.HasPrefix(name, "Data.")) {
			t.Errorf("%s: Continuing keeps the new value: %t", name, kept)
		}
		if placement && !(other.MayComplete(j) && maps.Equal(other.StreamSettings(), j.StreamSettings())) {
			t.Errorf("%s keeps a job from continuing", name)
		}
	})
}

package job

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/internal/job/kind"
)

// allKinds is how messages list the kinds of models.
var allKinds = orList(kind.Names(kind.All))

// TestKinds: a job of every kind can be written with the keys that the table says it
// must have, its defaults are valid, and each key of the kind is one of the file.
func TestKinds(t *testing.T) {
	needed := map[string]string{"layers": "model.layers=[7, 2]"}
	var keys []string
	for _, f := range fieldsOf(reflect.TypeFor[Model]()) {
		keys = append(keys, f.key)
	}
	for _, name := range kind.Names(kind.All) {
		overrides := withKind(name)
		k := kind.Of(name)
		for key, fallback := range k.Keys {
			if !slices.Contains(keys, key) {
				t.Errorf("%s has the key %s, which the job file lacks", name, key)
			}
			if text := needed[key]; fallback == "" && text != "" {
				overrides = append(overrides, text)
			}
		}
		j := parsed(t, minimal, overrides...)
		if _, err := Decode(j.Canonical()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for rule := range k.Refuses {
			_, err := Parse("j.yaml", []byte(minimal), append(overrides, "optimizer.kind="+rule))
			if err == nil || !strings.Contains(err.Error(), "model.kind "+name) {
				t.Errorf("%s with %s: %v", name, rule, err)
			}
		}
	}
}

// TestTopicsOfNobody: a job that was not parsed may lack what the passes of lsi follow from.
func TestTopicsOfNobody(t *testing.T) {
	j := parsed(t, minimal, "model.kind=lsi")
	j.Model.Topics, j.Model.Block = 0, 0
	if err := j.Validate(); err == nil || !strings.Contains(err.Error(), "model.block: is required") {
		t.Error(err)
	}
}

package migrate

import (
	"reflect"
	"testing"

	"parley/internal/job/compat"
	"parley/internal/parse/cell"
)

func TestOptions(t *testing.T) {
	if got := *Options(10); got != (cell.Options{}) {
		t.Errorf("a new transform has the options %+v", got)
	}
	first := reflect.ValueOf(*Options(1))
	for i := range first.NumField() {
		if first.Field(i).IsZero() {
			t.Errorf("no transform has the option %s", first.Type().Field(i).Name)
		}
	}
	for version, want := range map[compat.DataRules]string{1: "1.00 1.0 True", 3: "1.00 1 True", 4: "1 1 true"} {
		respell := func(text string) string { return string(Options(version).Spelling.Respell([]byte(text))) }
		if got := respell("1.00") + " " + respell("1.0") + " " + respell("True"); got != want {
			t.Errorf("version %d spells %s, want %s", version, got, want)
		}
	}
}

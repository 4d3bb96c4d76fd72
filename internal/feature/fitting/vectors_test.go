package fitting

import (
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
)

func TestMissingVectorHasOneIndicator(t *testing.T) {
	s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}, Features: []job.Feature{{Numeric: "v"}}}
	for last, want := range map[string]int64{"1,,,": 3 + 1, "1,5,,": 3 + 2} {
		if got := parse("y,v.0,v.1,v.2", "0,1,2,3", "1,4,6,8", last).transform(t, s).Columns(); got != want {
			t.Errorf("with the row %s there are %d columns, want %d", last, got, want)
		}
	}
}

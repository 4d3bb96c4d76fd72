package evaluate

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestRecordedDifferences(t *testing.T) {
	// The current version has learned the rows, so it looks better by 0.2 than the candidate.
	paired := &Comparison{
		Differences: map[string]Difference{"logloss": {Difference: 0.2, Low: new(0.17), High: new(0.23)}},
		margins:     map[string]float64{"logloss": 0.04},
	}
	for rows, want := range map[float64]map[string]float64{
		100: {"difference.logloss": 0.01, "difference.logloss.low": -0.02, "difference.logloss.high": 0.04},
		110: {"difference.logloss.low": -0.04, "difference.logloss.high": 0.06},
	} {
		own := map[string]float64{"rows": rows, "logloss": 0.51}
		addRecordedDifferences(own, map[string]float64{"rows": 100, "logloss": 0.5}, paired)
		delete(own, "rows")
		delete(own, "logloss")
		if diff := cmp.Diff(want, own, cmpopts.EquateApprox(0, 1e-9)); diff != "" {
			t.Errorf("%v rows: %s", rows, diff)
		}
	}
}

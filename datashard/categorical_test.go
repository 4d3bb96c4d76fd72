package datashard

import (
	"testing"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job/compat"
	"parley/internal/parse/cell"
)

// TestPandasCategorical: integers with the categorical dtype are categories, except for jobs that were
// submitted under earlier rules. The file is
//
//	pd.DataFrame({"zone": pd.Categorical([10, 20, 30] * 8), "size": range(24), "label": [0.0, 1.0, 0.0] * 8}).to_parquet(…)
func TestPandasCategorical(t *testing.T) {
	wants := map[compat.DataRules]cell.Reading{3: cell.AsNumber, 6: cell.AsCategory, feature.Rules: cell.OfLevels}
	for rules, want := range wants {
		kinds := openAs(t, Source{Path: "testdata/categorical.parquet", Format: "parquet", Spec: fitting.Spec{Rules: rules}}, Options{}).schema.allKinds()
		if cell.Reading(kinds["zone"]) != want || cell.Reading(kinds["size"]) != cell.AsNumber {
			t.Errorf("rules %d: %v, want zone as %s and size as a number", rules, kinds, want)
		}
	}
}

package fitting

import (
	"slices"
	"testing"

	"parley/internal/job"
)

func TestReused(t *testing.T) {
	for features, want := range map[string][]string{
		`{numeric: "x?"}`:                 nil,
		`{numeric: xw}`:                   {"weight_is_feature"},
		`{numeric: x1}, {category: rate}`: {"exposure_is_feature"},
	} {
		spec := shopSpec(t, "features: ["+features+"]")
		spec.Exposure = &job.Column{Column: "rate"}
		var codes []string
		for _, w := range shop().transform(t, spec).Reused() {
			codes = append(codes, w.Code)
		}
		if !slices.Equal(codes, want) {
			t.Errorf("%s: %v, want %v", features, codes, want)
		}
	}
}

package scaling

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/rows/batch"
)

// With both data.offset and data.exposure, training sees the exposure times exp(offset - mean offset).
func TestOffsetMultipliesExposure(t *testing.T) {
	s := Sample{Columns: 1, Rows: &batch.CSR{
		Labels:   []float32{1, 0, 4},
		Exposure: []float32{2, 0.5, 3},
		Offsets:  []uint32{0, 0, 1, 2}, // the first row is empty, so its offset is 0
		Columns:  []uint32{0, 0},
		Values:   []float32{1, 2},
	}}
	s.RemoveOffset(false)
	want := []float32{2 / math.E, 0.5, 3 * math.E}
	diff := cmp.Diff(want, s.Rows.Exposure, cmpopts.EquateApprox(1e-6, 0))
	if diff != "" {
		t.Errorf("exposures (-want +got):\n%s", diff)
	}
}

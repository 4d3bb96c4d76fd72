package scaling

import "parley/internal/process/simd"

// useSIMD says that the AVX2 kernel is used. It is set at start and by tests.
var useSIMD = simd.AVX2

// simdScale does scaleAll for the leading values, and returns their number. It does nothing unless all columns beyond
// the table have the scale 1, since the kernel maps them to the table's last entry.
func (r *RowScaler) simdScale(dst []float32, columns []uint32, values []float32) (taken int) {
	n := len(columns) &^ 7
	if !useSIMD || n == 0 || r.rest != 1 || r.tabled == maxTabled {
		return 0
	}
	scaleAVX2(&dst[0], &columns[0], &values[0], n, r.tabled, &r.pages[0], &r.inverses[0][0])
	return n
}

package linalg

import "parley/internal/process/simd"

// The functions below return the number of leading columns of a panel or matrix that
// they have done.

// panelStrip is how many columns of a panel two registers hold.
const panelStrip = 8

// useAVX512 says that the AVX-512 kernels are used. It is set at start and by tests.
var useAVX512 = simd.AVX512

func simdMulTransposed[T float32 | float64](sum []float64, a []T, stride, m int, b []float64, n, rows int) int {
	if !useSIMD || rows == 0 {
		return 0
	}
	done, widest, first := n&^(panelStrip-1), 0, 0
	if useAVX512 {
		widest, first = n&^(2*panelStrip-1), m-m%wideTile
	}
	for j := 0; j < widest; j += 2 * panelStrip {
		for i := 0; i < first; i += wideTile {
			switch a := any(&a[i]).(type) {
			case *float32:
				mulTransposed12F32AVX512(&sum[i*n+j], a, stride, &b[j], n, rows)
			case *float64:
				mulTransposed12F64AVX512(&sum[i*n+j], a, stride, &b[j], n, rows)
			}
		}
	}
	for j := 0; j < done; j += panelStrip {
		i := 0
		if j < widest {
			i = first
		}
		for i < m {
			switch a := any(&a[i]).(type) {
			case *float32:
				if m-i >= 4 {
					mulTransposed4F32AVX2(&sum[i*n+j], a, stride, &b[j], n, rows)
				} else {
					mulTransposed1F32AVX2(&sum[i*n+j], a, stride, &b[j], n, rows)
				}
			case *float64:
				if m-i >= 4 {
					mulTransposed4F64AVX2(&sum[i*n+j], a, stride, &b[j], n, rows)
				} else {
					mulTransposed1F64AVX2(&sum[i*n+j], a, stride, &b[j], n, rows)
				}
			}
			i += step4(m - i)
		}
	}
	return done
}

func simdMul[T float32 | float64](b []float64, a []T, stride, m int, h []float64, n, rows int) int {
	if !useSIMD || m == 0 {
		return 0
	}
	done, widest, first := n&^(panelStrip-1), 0, 0
	if useAVX512 {
		widest, first = n&^(2*panelStrip-1), rows-rows%wideTile
	}
	for r := 0; r < first; r += wideTile {
		for j := 0; j < widest; j += 2 * panelStrip {
			switch a := any(&a[r*stride]).(type) {
			case *float32:
				mul12F32AVX512(&b[r*n+j], a, stride, &h[j], n, m)
			case *float64:
				mul12F64AVX512(&b[r*n+j], a, stride, &h[j], n, m)
			}
		}
	}
	for r := 0; r < rows; r += step4(rows - r) {
		j := 0
		if r < first {
			j = widest
		}
		for ; j < done; j += panelStrip {
			switch a := any(&a[r*stride]).(type) {
			case *float32:
				if rows-r >= 4 {
					mul4F32AVX2(&b[r*n+j], a, stride, &h[j], n, m)
				} else {
					mul1F32AVX2(&b[r*n+j], a, stride, &h[j], n, m)
				}
			case *float64:
				if rows-r >= 4 {
					mul4F64AVX2(&b[r*n+j], a, stride, &h[j], n, m)
				} else {
					mul1F64AVX2(&b[r*n+j], a, stride, &h[j], n, m)
				}
			}
		}
	}
	return done
}

// step4 is 4, or 1 where fewer are left.
func step4(left int) int {
	if left >= 4 {
		return 4
	}
	return 1
}

func simdAddRows(sums []float64, offsets, index []uint32, values, matrix []float32, width int) int {
	if !useSIMD || len(index) == 0 || len(sums) == 0 {
		return 0
	}
	done, n := 0, len(offsets)-1
	for ; useAVX512 && width-done >= 16; done += 16 {
		addRows16AVX512(&sums[done], &matrix[done], &offsets[0], &index[0], &values[0], width, n)
	}
	for ; width-done >= 16; done += 16 {
		addRows16AVX2(&sums[done], &matrix[done], &offsets[0], &index[0], &values[0], width, n)
	}
	for ; width-done >= 4; done += 4 {
		addRows4AVX2(&sums[done], &matrix[done], &offsets[0], &index[0], &values[0], width, n)
	}
	// For the remaining columns, run the kernel on a copy of the last four, and keep only the new results.
	if 0 < done && done < width && n == 1 {
		last := [4]float64(sums[width-4:])
		addRows4AVX2(&last[0], &matrix[width-4], &offsets[0], &index[0], &values[0], width, n)
		return done + copy(sums[done:], last[4-(width-done):])
	}
	return done
}

func simdScatterRows(sum []float64, index []uint32, values []float32, row []float64) int {
	if !useSIMD || len(index) == 0 {
		return 0
	}
	done, width := 0, len(row)
	for ; useAVX512 && width-done >= 16; done += 16 {
		scatterRows16AVX512(&sum[done], &row[done], &index[0], &values[0], width, len(index))
	}
	for ; width-done >= 16; done += 16 {
		scatterRows16AVX2(&sum[done], &row[done], &index[0], &values[0], width, len(index))
	}
	for ; width-done >= 4; done += 4 {
		scatterRows4AVX2(&sum[done], &row[done], &index[0], &values[0], width, len(index))
	}
	// For the remaining columns, run the kernel on the last four, with zeros for those that are already done.
	if 0 < done && done < width {
		var last [4]float64
		copy(last[4-(width-done):], row[done:])
		scatterRows4AVX2(&sum[width-4], &last[0], &index[0], &values[0], width, len(index))
		return width
	}
	return done
}

// simdAddTransposed reports whether the kernels have done all the work.
func simdAddTransposed(sums []float64, r Rows, matrix []float32, width int) bool {
	if !useSIMD || width%16 != 0 {
		return false
	}
	for k := 0; k < width; k += 16 {
		if useAVX512 {
			addTransposedAVX512(&sums[k], &matrix[k], &r.offsets[0], &r.index[0], &r.values[0], width, r.Len())
		} else {
			addTransposedAVX2(&sums[k], &matrix[k], &r.offsets[0], &r.index[0], &r.values[0], width, r.Len())
		}
	}
	return true
}

// PrefetchRows brings some rows of a matrix into the processor's cache, unless it is small enough to be there.
func PrefetchRows(matrix []float32, index []uint32, width int) {
	const cached = 1 << 20
	if useSIMD && len(index) > 0 && len(matrix) > cached {
		prefetchRowsAVX2(&matrix[0], &index[0], width, len(index))
	}
}

// The functions below return the number of leading elements that they have done.

func simdAddScaled(dst, x []float64, scale float64) int {
	if !useSIMD || len(x) < 4 {
		return 0
	}
	k := len(x) &^ 3
	addScaledAVX2(&dst[0], &x[0], scale, k)
	return k
}

// simdTurn returns whether it has done all.
func simdTurn(rows []float64, low int, turns []float64) bool {
	switch {
	case !useSIMD || len(turns) == 0:
		return false
	case useAVX512:
		turnRowsAVX512(&rows[low*turned], &turns[0], len(turns))
	default:
		turnRowsAVX2(&rows[low*turned], &turns[0], len(turns))
	}
	return true
}

// simdReflectRows returns whether it has done all.
func simdReflectRows(rows, v, next []float64, scales, sums *[turned]float64) bool {
	switch {
	case !useSIMD || len(v) == 0:
		return false
	case useAVX512:
		reflectRowsAVX512(&rows[0], &v[0], &next[0], &scales[0], &sums[0], len(v))
	default:
		reflectRowsAVX2(&rows[0], &v[0], &next[0], &scales[0], &sums[0], len(v))
	}
	return true
}

func simdChangedDot(row, v, w, x []float64, a, b float64, lanes *[8]float64) int {
	k := whole(len(row))
	switch {
	case k == 0:
	case useAVX512:
		reduceRowAVX512(&row[0], &v[0], &w[0], &x[0], a, b, k, lanes)
	default:
		reduceRowAVX2(&row[0], &v[0], &w[0], &x[0], a, b, k, lanes)
	}
	return k
}

func simdMultiplyDoubles(dst, x, y []float64) int {
	k := whole(len(dst))
	if k > 0 {
		multiplyDoublesAVX2(&dst[0], &x[0], &y[0], k)
	}
	return k
}

func simdRound(dst []float32, x []float64) int {
	k := whole(len(x))
	if k > 0 {
		roundAVX2(&dst[0], &x[0], k)
	}
	return k
}

func simdDoubles(dst []float64, x []float32) int {
	k := whole(len(x))
	if k > 0 {
		doublesAVX2(&dst[0], &x[0], k)
	}
	return k
}

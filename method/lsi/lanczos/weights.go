package lanczos

// This file reads the model's parameters from a range, for evaluations and for saving. server.go describes their rows.

// Read sets dst to some of the Weights, for evaluations. Pulls name no parameters, so the version is the current one.
func (t *rangeState) Read(dst []float32, offsets []uint32, _ bool) {
	var row []float32
	first := 0 // the offset of row
	stride := t.method.stride()
	for i, offset := range offsets {
		if int(offset) >= first+len(row) {
			first = int(offset) / stride * stride
			row = t.appendRow(row[:0], first/stride)
		}
		dst[i] = row[int(offset)-first]
	}
}

// Weights appends the model's parameters to dst: X, followed by a row of singular values and a row of residuals. The
// mean, if any, is a further column. They are 0 until X is found.
func (t *rangeState) Weights(dst []float32) []float32 {
	dst = append(make([]float32, 0, len(dst)+t.rows*t.method.stride()), dst...) // make can be preempted
	for row := range t.rows {
		dst = t.appendRow(dst, row)
	}
	return dst
}

// appendRow appends one row of the Weights.
func (t *rangeState) appendRow(dst []float32, row int) []float32 {
	switch k := t.method.Topics; {
	case t.vectors == nil:
		return append(dst, make([]float32, t.method.stride())...)
	case row < t.columns:
		dst = append(dst, t.vectors[row*k:][:k]...)
	case row == t.valuesRow:
		for _, x := range t.measured {
			dst = append(dst, float32(x.Value))
		}
	default:
		for _, x := range t.measured {
			dst = append(dst, float32(x.Residual))
		}
	}
	if t.method.Center {
		dst = append(dst, float32(t.mean[row]))
	}
	return dst
}

package lanczos

import "parley/internal/linalg"

// This file lets a job update an earlier model (model.init) with new rows A, without the earlier rows. It has the
// ranges' part of that. The method decomposes AᵀA by multiplying it, in each pass, with a matrix P of a few vectors,
// the panel.
//
// The update appends the rows Σ·Eᵀ to A, where E has the earlier model's right singular vectors and Σ its singular
// values. So it decomposes AᵀA + E·D·Eᵀ with D = Σ². With centering, E has one more column, the earlier mean minus the
// new one, whose element of D is the number of earlier rows (Ross, Lim, Lin, Yang, "Incremental learning for robust
// visual tracking", 2008).
//
// E stays on the ranges. They attach their partial sums of EᵀP to the panel P, and worker 0 pushes the totals back
// after its product. Only one range has the diagonal of D, so that is passed to the others in the same way.
// rangeState.roundedProduct then adds E·D·EᵀP to the workers' product.
//
// P and E have a row for each column of the data. t.earlier has the range's rows of E, each of stride() elements. After
// the last column's row, the earlier parameters have a row with the singular values and, with centering, the number of
// earlier rows. Its index in the range is t.valuesRow. A row of residuals comes last.

// SetWeights stores the parameters of the earlier model.
func (t *rangeState) SetWeights(w []float32) {
	copy(t.earlier, w)
	// Element 0 is what pulls of the current version return. It has sums that depend on E, so it is made again.
	t.attachments[0] = t.attachment(nil)
}

// addEarlierTerms adds the share of rows lo to hi-1 in the diagonal of D, and then in EᵀP, to s.terms.
// rangeState.partialSums calls it for each group of rows.
func (t *rangeState) addEarlierTerms(s *leafScratch, panel []float32, lo, hi int) {
	// stride is the number of columns of E: the topics, and with centering the mean. n is that of P in the coming pass,
	// and is 0 in the pass that only finds the means.
	stride := t.method.stride()
	n := t.method.panelWidth(t.position)
	if lo <= t.valuesRow && t.valuesRow < hi {
		linalg.AppendDoubles(s.terms[:0], t.earlier[t.valuesRow*stride:][:stride])
		// The singular values are squared. With centering, the number of earlier rows follows them, and stays as it is.
		for i, value := range s.terms[:t.method.Topics] {
			s.terms[i] = value * value
		}
	}
	if n > 0 { // the rows of the singular values and residuals add nothing, since the panel is 0 there
		s.w = linalg.AppendDoubles(s.w[:0], panel[lo*n:hi*n])
		// This adds EᵀP over these rows, a row-major matrix of stride × n, after the diagonal.
		linalg.AddMulTransposed(s.terms[stride:], t.earlier[lo*stride:hi*stride], stride, stride, s.w, n)
	}
}

// earlierCoefficients turns the totals of addEarlierTerms into D·EᵀP, whose product with E is added to AᵀA·P.
func (t *rangeState) earlierCoefficients(totals []float64) []float64 {
	if !t.method.Update {
		return nil
	}
	stride := t.method.stride()
	n := t.method.panelWidth(t.position)
	diagonal := totals[:stride]
	projected := totals[stride:]
	for i := range projected {
		projected[i] *= diagonal[i/n]
	}
	return projected
}

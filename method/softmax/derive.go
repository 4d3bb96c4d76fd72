package softmax

// Derive returns the loss of a row at its margins, and replaces them by the loss's derivatives. It sets
// curvatures to the diagonal of the second derivatives.
func (m *Model) Derive(margins, curvatures []float64, label float32) (loss float64) {
	class := m.class(label)
	loss = m.loss.Gradient(margins, class)
	copy(curvatures, margins)
	m.loss.HessianDiagonal(curvatures, class)
	return loss
}

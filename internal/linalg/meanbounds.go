package linalg

// MeanBounds limit the predicted mean of a model with the log link, whose loss and gradient would otherwise grow
// exponentially with a feature. They are logarithms. The zero value is no bounds.
type MeanBounds struct{ Least, Most float64 }

// meanSlack is the logarithm of the factor by which a mean may be below both its label and the average label.
const meanSlack = 7

// NewMeanBounds returns the bounds for labels with an average and an upper limit, which are above 0.
func NewMeanBounds(average, limit float64) MeanBounds {
	return MeanBounds{Log(average) - meanSlack, Log(limit)}
}

// Clip limits a margin to the bounds, and returns the margin at which the row's loss and gradient are computed. A bound
// is widened for a row whose label is near or beyond it, so that clipping does not change the gradient's sign.
func (b MeanBounds) Clip(margin float64, label float32) float64 {
	switch {
	case b == MeanBounds{}:
	case margin > b.Most && label > 0:
		return min(margin, max(b.Most, Log(16*float64(label))))
	case margin > b.Most:
		return b.Most
	case margin < b.Least && label > 0:
		return max(margin, min(b.Least, Log(float64(label))-meanSlack))
	}
	return margin
}

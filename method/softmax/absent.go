package softmax

import "parley/internal/linalg"

// presentClassesLoss restricts a loss to the classes that occur in the training data. The absent classes come
// from the earlier model of a warm start, and get no gradient, so that the model does not forget them.
// Evaluation uses all classes.
type presentClassesLoss struct {
	multiclassLoss
	absent []int
}

func (c presentClassesLoss) derive(margins []float64, y int) float64 {
	linalg.Exclude(margins, c.absent)
	return c.multiclassLoss.derive(margins, y)
}

func (c presentClassesLoss) prepareHessian(p []float64, y int) {
	linalg.Exclude(p, c.absent)
	c.multiclassLoss.prepareHessian(p, y)
}

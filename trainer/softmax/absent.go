package softmax

import "parley/internal/linalg"

// conditional is a loss that learns from the classes that the rows have, given that a row is of one
// of them. The others are those of an earlier model, and their parameters get no gradient: to learn
// that they never occur would make a warm start forget them. Rows are measured over all classes.
type conditional struct {
	loss
	absent []int
}

func (c conditional) derive(margins []float64, y int) float64 {
	linalg.Exclude(margins, c.absent)
	return c.loss.derive(margins, y)
}

func (c conditional) bend(p []float64, y int) {
	linalg.Exclude(p, c.absent)
	c.loss.bend(p, y)
}

package optim

// Replace is the update rule of a job whose only worker takes the optimizer's steps itself, many in each round. The
// worker pulls the weights with the optimizer's state, and pushes the values that they have after its steps.
type Replace struct {
	gradientRule // its zero value, for the methods that say that the rule is lazy and has no steps for single rows
	// Floats is the number of floats of each parameter: its weight, and then the optimizer's accumulators.
	Floats int
}

// Slots implements Rule.
func (r Replace) Slots() int { return r.Floats }

// Pulled implements Rule.
func (r Replace) Pulled() int { return r.Floats }

// Pushed implements Rule.
func (r Replace) Pushed() int { return r.Floats }

// Combine implements Rule. A push has either all keys that Combine gets, or none if its batches had no rows.
func (Replace) Combine(dst, src, values []float32, touched []uint32, _ RoundInfo, _ int) {
	if len(touched) > 0 && touched[0] > 0 {
		src = values
	}
	copy(dst, src)
}

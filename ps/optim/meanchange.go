package optim

// MeanChange is the update rule of values that a user's own model sets itself instead of learning them by gradients,
// such as the statistics of BatchNorm. Each worker pushes by how much its batch has changed them, times its rows, and
// the server adds the mean. Unlike a mean of the new values, that keeps the bits of a value that no worker has
// changed. Such a value may be infinite, as in a mask of attention.
type MeanChange struct {
	gradientRule // its zero value, for the methods that say that workers take no steps and push one float a value
}

// Slots returns the floats that a server stores for each value: only the value itself.
func (MeanChange) Slots() int { return 1 }

// Combine implements Rule. The server calls it once a round, to compute the new values dst from the old ones, src.
// change has the sums of the workers' pushes, so dividing them by the round's rows gives the mean change, weighted by
// rows. There is no learning rate and no penalty.
func (MeanChange) Combine(dst, src, change []float32, _ []uint32, round RoundInfo, _ int) {
	copy(dst, src)
	for i, sum := range change {
		if sum != 0 {
			dst[i] += sum / float32(round.Rows)
		}
	}
}

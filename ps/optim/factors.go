package optim

// PenaltyFactors has a factor f for each parameter (key) of the state that an update rule or full-batch optimizer is
// given. The key's L1 penalty is multiplied by f, and its L2 penalty by f², which is the same as penalizing f times its
// weight. Training uses standardized features, and the factors make a penalty that is meant for the weights of the raw
// features apply to the trained ones. A range looks them up in its scaling.Penalty. Without elements, all are 1.
type PenaltyFactors []float32

// Times returns x times the factor of key i.
func (f PenaltyFactors) Times(i int, x float64) float64 {
	if len(f) == 0 {
		return x
	}
	return float64(float64(f[i]) * x) // the conversion prevents a fused multiply-add, which only some processors have
}

// SquareTimes returns x times the squared factor of key i.
func (f PenaltyFactors) SquareTimes(i int, x float64) float64 { return f.Times(i, f.Times(i, x)) }

// eachRun divides the first n keys into runs with equal factors, and visits the keys lo to hi-1 of each. That lets a
// rule use a kernel that takes a single strength.
func (f PenaltyFactors) eachRun(n int, visit func(lo, hi int)) {
	if len(f) == 0 {
		visit(0, n)
		return
	}
	for lo, hi := 0, 1; lo < n; hi++ {
		if hi == n || f[hi] != f[lo] {
			visit(lo, hi)
			lo = hi
		}
	}
}

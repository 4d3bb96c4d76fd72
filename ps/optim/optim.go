// Package optim has the optimizers. A Rule is a mini-batch update rule, such as SGD, AdaGrad,
// Adam or FTRL. Within a round, a worker takes steps on its own copy of the parameters (Step),
// and then the server combines the workers' changes (Combine). Models call Step through their
// own interface, and package ps calls Combine. A FullBatchOptimizer uses all rows in each step. This package
// has only its interface: the implementations are below package method.
//
// A Rule is immutable and safe for concurrent use. The caller owns the state of each parameter (key): its weight,
// followed by its accumulators.
//
// # Local rules
//
// In a round, each of the job's W workers takes online steps on its own copy of the same
// state. Let m be the number of workers that touch a key, and c the sum of what they
// changed. Then the weight gets the mean of the changes, and an accumulator their sum (the
// adaptive steps of linear models take their mean: see adaptive.go).
// This is as in Agarwal, Chapelle, Dudík, Langford, "A reliable effective terascale
// linear learning system" (JMLR 2014), section 2.3, but each touching worker counts the
// same:
//
//	v = w + c/m        a = a + (sum of the changes of a)
//
// With many workers the servers add momentum to that: see WithServerMomentum.
//
// # L2 regularization
//
// The workers' steps follow only the losses of the rows. The server applies the penalty
// l2/2·w² once in each round. This is an implicit step, which is stable for any l2:
//
//	w = v / (1 + f(m) · N · eta · l2)
//
// N = W · steps is the number of rows of the round. eta is the learning rate of the key: rate for
// sgd, and rate/√a for adagrad.
//
// f(m) makes up for the mean. A key that every row touches moves by the sum of the
// gradients divided by W. A rare key, which one worker meets now and then, moves by the
// whole sum. With the same penalty for both, rare keys would end as with l2/W. Let each
// worker touch the key with probability q, independently. Then the mean moves the key by
// P(m>0)/E(m) = (1 - (1-q)^W) / (W·q) of the sum of the gradients, and
//
//	f(0) = 1        f(m) = (1 + 1/W) / (1 + m)  for m > 0
//
// is the function of m that has this expectation for every q: the ratio is 1/W · Σ
// (1-q)^k over k < W, and C(W-m,k)/C(W,k) is the unbiased estimate of (1-q)^k. So
// gradient and penalty are in balance at the optimum of the objective.
//
// The balance is exact only for small steps: the penalty follows the steps for the loss, and so shrinks a key that
// converges within a round. AdaGrad's falling rates remove this error over time.
//
// # Gradient rules
//
// With momentum, adam and ftrl, workers take no steps. They push the sum of their rows'
// gradients at the weights that they pulled. Settings can make sgd and adagrad do the
// same. The server takes one step with the mean over the rows of the round,
//
//	g = c / rows + l2·w
//
// where only regularized keys have the second term. Without l2, only the keys that a worker
// touched take a step. All others keep their bits, also those of their accumulators, as
// in PyTorch's SparseAdam. With l2, every regularized key has a gradient in every round,
// and takes a step. ftrl has penalties of its own, and only touched keys take a step.
package optim

import "parley/internal/param"

// Rule is an update rule. It works on a state with some numbers (slots) for each key, of
// which slot 0 is the weight. The state has all keys of slot 0 first, then all keys of
// slot 1, and so on: slot s of key i of n is at s*n+i.
type Rule interface {
	// Slots returns the number of floats that a server stores for each key.
	Slots() int
	// Pulled returns how many of them, from the first on, a worker reads.
	Pulled() int
	// Pushed returns the floats per parameter of a contribution.
	Pushed() int
	// Local reports that workers take steps of their own and push what changed;
	// else they push the sum of their rows' gradients.
	Local() bool
	// Lazy reports whether Combine leaves untouched keys unchanged, so that it can be given only the touched ones.
	Lazy() bool
	// Step takes one online step on a worker's copy of n keys, for a sparse
	// row whose loss has the derivative gradient with respect to its margin.
	// The row's keys differ from one another. Only local rules step.
	Step(state []float32, n int, index []uint32, values []float32, gradient float32)
	// StepRows is Step on a copy of n/K columns with K keys each, those of column i from
	// i*K on, for a sparse row whose loss has the derivative gradients[k], k < K, with
	// respect to the margin of class k. The index is of columns.
	StepRows(state []float32, n int, index []uint32, values, gradients []float32)
	// StepFactors is Step on a copy of columns with 1+K keys each, a weight and K
	// factors, for a sparse row of a factorization machine, whose factors come to sums
	// (linalg.FactorSums).
	StepFactors(state []float32, n int, index []uint32, values, sums []float32, gradient float32)
	// Combine sets dst to the server's state after a round, src being the state
	// before it; dst may be src. All have len(touched) keys. change is the sum,
	// in worker order, of what the workers pushed; touched[i] is how many of
	// them touched key i. Keys below penalized are subject to l2 and l1.
	Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int)
}

// RoundInfo describes the round that a rule applies.
type RoundInfo struct {
	Number int64   // the number of rounds applied so far; in SSP and ASP, the number of contributions
	Turn   int64   // rounds of the run before this one
	Rows   int64   // in the contributions
	Seen   int64   // rows of all rounds so far, including this one; 0 in ssp and asp
	Steps  float64 // mean number of rows of a worker, all workers counted
	Clock  float64 // of DeferredL2, after the round

	Factors PenaltyFactors // of the keys that Combine is given
}

// New returns the rule that the settings ask for. Its errors are Invalid and name
// the setting.
func New(s Settings) (Rule, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	if s.Epsilon == 0 {
		s.Epsilon = Default(s.Kind).Epsilon
	}
	g := gradientRule{rate: s.Rate, l2: s.L2, decay: s.Decay, clip: s.Clip, schedule: s.Schedule}
	switch s.Kind {
	case "sgd":
		if s.Gradient {
			return gradientSGD{g}, nil
		}
		rule := sgd{rate: s.Rate, penalty: newL2Step(s)}
		if s.Cooled {
			return cooledSGD{rule, max(1, s.Schedule.Rounds)}, nil
		}
		return rule, nil
	case "adagrad":
		if s.Gradient {
			return gradientAdaGrad{g, s.Epsilon}, nil
		}
		rule := adagrad{rate: s.Rate, epsilon: s.Epsilon, penalty: newL2Step(s)}
		if s.Damping > 0 {
			rule.epsilon = s.Damping
			return dampedAdaGrad{rule, float64(max(1, s.Schedule.Rounds))}, nil
		}
		if s.Adaptive {
			return normalizedAdaGrad{rule, float64(max(1, s.Schedule.Rounds)), s.SparseStream}, nil
		}
		return rule, nil
	case "momentum":
		return momentum{g, s.Momentum, s.Nesterov}, nil
	case "adam":
		return adam{g, s.Beta1, s.Beta2, s.Epsilon}, nil
	case "ftrl":
		return ftrl{g, s.L1, s.Beta}, nil
	}
	return nil, param.Errorf(param.Invalid, "unknown optimizer %q: use sgd, momentum, adagrad, adam or ftrl", s.Kind)
}

// l2Step is the server's implicit step on the L2 penalty l2/2·w².
type l2Step struct {
	rate   float64   // the rule's rate times l2
	shares []float64 // W·f(m), by m
}

func newL2Step(s Settings) l2Step {
	p := l2Step{rate: s.Rate * s.L2, shares: []float64{1}}
	if s.Workers == 0 {
		return p
	}
	p.shares[0] = float64(s.Workers)
	for m := 1; m <= s.Workers; m++ {
		p.shares = append(p.shares, float64(s.Workers+1)/float64(m+1))
	}
	return p
}

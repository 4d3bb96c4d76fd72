package optim

import "parley/internal/param"

// This file has Rule, the interface of mini-batch update rules, and New, with which package method creates the rule of
// a job. Models call a rule's steps on trainers, and package ps calls its Combine on servers. A key is one parameter.
//
// A worker touches the keys that its batch uses. A row's margin is the model's output before the loss, and index and
// values are its nonzeros. A column is the neighbouring keys of one feature. SSP and ASP are the stale synchronous and
// asynchronous modes.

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

// RoundInfo describes the round that a rule applies. In SSP and ASP, the server applies each contribution by itself, as
// a round of its own.
//
// DeferredL2 postpones the L2 penalty of an untouched key until the key is read. Each round has an amount of penalty,
// and Clock sums these amounts, so a key still owes what Clock has grown by since it was last touched.
type RoundInfo struct {
	Number int64   // the number of updates before this one: of rounds, or in SSP and ASP of contributions
	Turn   int64   // the position in the run, in rounds from 0; in SSP and ASP, Number divided by the workers
	Rows   int64   // the number of rows that a sum of gradients is divided by
	Seen   int64   // the rows of all rounds so far, including this one; 0 in SSP and ASP
	Steps  float64 // the mean number of rows of a worker, counting those without rows too
	Clock  float64 // the running total of DeferredL2's penalty after the round; 0 under other rules

	Factors PenaltyFactors // by key, f multiplies the L1 penalty and f² the L2 penalty; empty if every f is 1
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
	// Gradient makes workers push gradients instead of taking local steps, as they always do for the last three kinds.
	// Schedule.Rounds is the length of the run, over which some rules decay.
	switch s.Kind {
	case "sgd":
		if s.Gradient {
			return gradientSGD{g}, nil
		}
		rule := sgd{rate: s.Rate, penalty: newL2Step(s)}
		// The servers apply a falling share of the changes in the last rounds, so that the last batch does not
		// dominate.
		if s.Cooled {
			return cooledSGD{rule, max(1, s.Schedule.Rounds)}, nil
		}
		return rule, nil
	case "adagrad":
		if s.Gradient {
			return gradientAdaGrad{g, s.Epsilon}, nil
		}
		rule := adagrad{rate: s.Rate, epsilon: s.Epsilon, penalty: newL2Step(s)}
		// This variant is for standardized rows. Its large epsilon keeps the first gradients from dominating a weight.
		if s.Damping > 0 {
			rule.epsilon = s.Damping
			return dampedAdaGrad{rule, float64(max(1, s.Schedule.Rounds))}, nil
		}
		// This variant is for sparse rows. It normalizes the features, so that one learning rate suits any data.
		if s.Adaptive {
			return normalizedAdaGrad{rule, float64(max(1, s.Schedule.Rounds)), s.SparseStream}, nil
		}
		return rule, nil
	case "momentum":
		return momentum{g, s.Momentum, s.Nesterov}, nil
	case "adam":
		return adam{gradientRule: g, beta1: s.Beta1, beta2: s.Beta2, epsilon: s.Epsilon}, nil
	case "ftrl":
		return ftrl{g, s.L1, s.Beta}, nil
	}
	return nil, param.Errorf(param.Invalid, "unknown optimizer %q: use sgd, momentum, adagrad, adam or ftrl", s.Kind)
}

// l2Step is the server's implicit step on the L2 penalty l2/2·w², under a rule with local steps. A weight that m of W
// workers have touched is divided by 1 + RoundInfo.Steps·rate·shares[m]. The shares make up for averaging the changes
// of m workers, which moves a rare key further for each row than a frequent one. They are W·f(m), with f(0) = 1 and
// otherwise f(m) = (1 + 1/W)/(1 + m). AdaGrad divides the rate by the square root of the key's accumulator.
//
// If each worker touches a key with probability q, averaging moves it by P(m>0)/E(m) = (1 - (1-q)^W)/(W·q) of the sum
// of its gradients. f is the function whose expectation is that fraction for every q, so the penalty is scaled like
// the gradients, and the two balance at the optimum. Steps·W is the number of rows of the round.
type l2Step struct {
	rate   float64   // the rule's learning rate times l2; 0 without a penalty
	shares []float64 // W·f(m), by m; only the element 1 if Settings.Workers is 0
}

func newL2Step(s Settings) l2Step {
	p := l2Step{rate: s.Rate * s.L2, shares: []float64{1}}
	// 0 says that every worker touches all keys in every round, so that one share serves them all.
	if s.Workers == 0 {
		return p
	}
	p.shares[0] = float64(s.Workers)
	for m := 1; m <= s.Workers; m++ {
		p.shares = append(p.shares, float64(s.Workers+1)/float64(m+1))
	}
	return p
}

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

// Package optim has the optimizers. A Rule is a mini-batch update rule, such as SGD, AdaGrad,
// Adam or FTRL. Within a round, a worker takes steps on its own copy of the parameters (Step),
// and then the server combines the workers' changes (Combine). Models call Step through their
// own interface, and package ps calls Combine. A FullBatchOptimizer uses all rows in each step. This package
// has only its interface: the implementations are below package method.
//
// A Rule is immutable and safe for concurrent use. The caller owns the state of each parameter (key): its weight,
// followed by its accumulators. Package method creates a job's rule with New. A FullBatchOptimizer belongs to one
// range, which serializes the calls.
//
// # Files
//
// optim.go has Rule, New and the factors of single keys' penalties, settings.go the hyperparameters, and schedule.go
// the learning rate schedules. The rules are in these files:
//
//   - sgd.go and adagrad.go have the local and the gradient form of these two. adaptive.go has the local AdaGrad that
//     normalizes features, with which linear models train.
//   - gradient.go has what gradient rules share, and momentum.go, adam.go and ftrl.go have one such rule each.
//   - meanchange.go has the rule for values that a model sets itself.
//   - Three types wrap the server's half of another rule: servermomentum.go adds momentum for many workers, endless.go
//     averages the weights of a stream, and deferred.go applies the L2 penalty only when a key is read.
//
// fullbatch.go has FullBatchOptimizer, and what it reports for display.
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
// N is the number of rows of the round, and v the weight after the mean above. eta is the learning rate of the key:
// rate for sgd, and rate/√a for adagrad.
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

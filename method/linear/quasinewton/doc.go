// Package quasinewton is the default training method for linear models that are too large for the exact Hessian. It is
// a preconditioned L-BFGS that follows the regularization path, from strong L2 penalties to weak ones, and chooses the
// L2 strength by validation on the way (docs/adr/0046-quasi-newton.md). The two-loop recursion and the line search are
// those of package lbfgs, and package penalty judges the validation losses.
//
// An epoch is one pass over the rows, followed by four rounds in which the parameter ranges compute the next search
// direction. Ranges do not talk to each other. To sum over all parameters, each range attaches its partial sums to the
// response to a pull, and worker 0 pushes the totals back to all of them. All ranges thus make the same decisions.
//
// Package method creates one immutable [Method] for each job. Package ps gets a solver from it for each range, and
// calls that from one goroutine at a time. Package trainer gets one value of the type workers for each trainer, whose
// workers run their passes concurrently.
//
// # Terms
//
//   - An output is a margin (raw score) of a row. A multiclass model has one for each class, and other models have one.
//   - A key is a parameter. Key c·Outputs + k is the weight of column c for output k, and the biases come last.
//   - The trial point is the weights that a pass evaluates. If they lower the objective enough, they become the
//     accepted point, which is the model.
//   - The curvature of a row is the second derivative of its loss with respect to an output.
//   - A level is one of the decreasing L2 strengths of the regularization path.
//   - The head is the set of the most frequent columns, whose correlations the preconditioner takes into account. Every
//     range adds up a part of their Gram matrix, and worker 0 forwards the parts to the last range, which solves with it.
//
// The settings are those of param.NewtonSettings and param.PathSettings, which package choice derives from the data.
//
// # Files
//
// quasinewton.go has Method, the rounds of an epoch, and the messages between ranges and workers.
//
// These files run on the trainers:
//
//   - worker.go reads the messages of the ranges, and starts a pass or relays their totals.
//   - pass.go sums the losses and the gradient over a worker's rows. fields.go does its part for coded blocks.
//   - measure.go adds the statistics of the preconditioner to a pass, and gram.go sums the head's Gram matrix.
//
// These run on the parameter servers:
//
//   - solver.go takes a range through the rounds, and accepts or rejects the trial point.
//   - blocks.go lays out a range's vectors, and sums over them in a fixed order.
//   - recursion.go computes the search direction. preconditioner.go centers and scales it, and head.go solves for the
//     head columns.
//   - orthant.go adapts the gradient and the step to an L1 penalty.
//   - path.go decides when the final fit has converged, and search.go when a level of the search has.
package quasinewton

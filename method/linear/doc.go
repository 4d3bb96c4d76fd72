// Package linear has the linear models with one output, such as logistic and linear regression. The margin of a row is
// the dot product of its values and the weights, plus the bias. The kinds differ only in their loss (package
// objective).
//
// The objective is the mean of the row losses + l2/2·‖w‖² + l1·‖w‖₁. Servers apply the penalties. Margins are float64,
// and weights and values are float32.
//
// The main type is Model, which package method/models creates. Package trainer gives it mini-batches to learn from, and
// rows to sum over or to evaluate. Prediction calls Predict. A Model holds no parameters, and is safe for concurrent
// use once it has been set up.
//
// # Files
//
//   - linear.go has Model, and the interfaces of the update rules that it takes steps with.
//   - learn.go computes a worker's contribution to a round of mini-batch training.
//   - fullbatch.go sums gradients, Hessians and Hessian-vector products for Newton's method.
//   - predict.go evaluates, predicts and explains predictions.
//
// The full-batch solvers are below this package: newton, and quasinewton for large models. Package lbfgs,
// also below it, has the two-loop recursion and the line search that quasinewton shares with method/gam.
package linear

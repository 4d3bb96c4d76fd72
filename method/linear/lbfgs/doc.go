// Package lbfgs is the limited-memory BFGS method for parameters that are divided among ranges. Large linear models
// (method/linear/quasinewton) and additive models (method/gam) are both trained by it. Each of them supplies its own
// objective, preconditioner and stopping rule, and carries the sums between the ranges.
//
// Every range has its own part of the vectors, in the slots of recursion.go. All ranges have identical copies of the
// scalar state, and get the same sums over all keys, so they make the same decisions:
//
//   - [Recursion], in recursion.go, turns the gradient and the last few steps into a search direction.
//   - [LineSearch], in linesearch.go, accepts a step along that direction, or shortens it.
//   - [RecentDecrease], also there, measures the progress by which the stopping rules judge.
//
// Methods that take a [Block] only read the scalar state, and may be called concurrently for different blocks. The
// others change it, and are called by the range's one goroutine.
package lbfgs

// Package newton has Newton's method for the linear kinds, with the exact Hessian or with conjugate gradients, and its
// search for the L2 regularization strength. It is the server half of the method, an optim.FullBatchOptimizer that
// package method creates for each range with New. The worker half is trainer.NewOptimizerWorkers. Package
// method/fm/stagewise also runs a GLM, the main type.
//
// The optimizer never sees a row. For each pass it names a task (param.FullBatchTask), such as the gradient at a trial
// point. The range passes the workers' sums to Gather, collects the terms of Sum, such as dot products, over all
// ranges, and passes their totals to Move, which chooses the next task. All ranges get the same totals, and so decide
// alike. An optimizer belongs to one range, and only Sum may be called concurrently.
//
// A key is one parameter, and a slot is one vector with a float32 for each key of the range. A level is an L2 strength
// on the regularization path: the initial strength times a power of 10. Products are wrapped in float64(), which
// prevents fused multiply-adds, so that results have the same bits on all processors.
//
// # Files
//
//   - settings.go has Settings and New.
//   - glm.go has GLM, which chooses each pass and decides when to stop.
//   - A Newton step comes from conjugate gradients (newton.go) or from the exact Hessian (exact.go). The line search
//     of newton.go accepts or shortens it.
//   - The L2 strength is chosen by an information criterion (criterion.go), or by package penalty. Its validation
//     losses come from one fold after the other (crossvalidate.go), or from all in the same passes (foldsearch.go).
//   - stages.go runs a GLM several times: for another optimizer, or to narrow the smoothing of the pinball loss.
package newton

// Package lanczos is the training method of model.kind lsi. It computes a truncated singular value decomposition of the
// data matrix A by thick-restart block Lanczos on AᵀA, with full reorthogonalization and locking
// (docs/adr/0017-block-lanczos.md). The comment of [Lanczos] has the notation, the rounds and the papers.
//
// # The algorithm
//
// The eigenvectors of AᵀA are the right singular vectors of A. The product of AᵀA with some vectors is a sum over
// the rows, and so takes one pass, which the workers share. AᵀA itself is formed only if A has few columns.
//
//  1. Multiply. Workers multiply the newest block of a basis V, called the panel, by AᵀA. Repeated products span a
//     Krylov space, which soon comes close to the leading eigenvectors. A block gains many vectors from each pass.
//  2. Orthogonalize twice. The product is made orthonormal and orthogonal to V, and becomes the next block. In exact
//     arithmetic only the last two blocks would matter. But rounding errors bring back directions that have converged,
//     which would then be found again, so a second step projects out all of V.
//  3. Check. The eigenpairs of the small matrix T = VᵀAᵀAV give approximate eigenvectors, the Ritz vectors, and
//     estimates of their residuals, without a pass.
//  4. Restart. When V is full, the best Ritz vectors replace it. That bounds the memory, but keeps the progress.
//  5. Measure. When the estimates have converged, further passes multiply the Ritz vectors as they would be saved.
//     Only these products decide whether the job has converged, since the estimates ignore rounding errors.
//  6. Lock and repeat. A float32 basis resolves only a limited range of values, and a block finds no more copies of a
//     value than it has columns. If topics are missing for these reasons, the converged vectors are locked, and another
//     cycle finds the rest from new random directions.
//
// # Who does what
//
// Each parameter range holds some rows of V, so that no node needs all of it. Worker 0 adds up the ranges' partial
// sums, does the small dense algebra, and tells all ranges what to do next. The first range stores worker 0's state, so
// that the worker can move like any other.
//
//   - solver.go has the settings, and the state that ranges and workers share. method.go and hooks.go connect the
//     method to package method, through which the nodes get it.
//   - worker.go has the trainers' half, hostWorkers, a trainer.FullBatch. gram.go computes its products,
//     and narrow.go those of data with few columns.
//   - Worker 0 decides in orthogonal.go (step 2), iterate.go and ritz.go (steps 3 and 4), and convergence.go and
//     rank.go (steps 5 and 6), with the helpers of matrix.go.
//   - server.go has the servers' half, rangeState, a ps.State. attachment.go has what it sends, and contribution.go
//     what it receives. sums.go computes its partial sums, steps.go carries out the decisions, weights.go reads the
//     model from it, and snapshot.go saves it.
//   - center.go and update.go change the product, for model.center and model.init.
//
// # Concurrency
//
// A Lanczos does not change once it is made, and is safe for concurrent use. Its ps.Range calls a rangeState from one
// goroutine at a time, and the steps spread their rows over all cores. hostWorkers is called as trainer.FullBatch says.
package lanczos

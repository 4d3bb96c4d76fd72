// Package trainer runs the workers and the evaluations of a job on one trainer. node/agent makes a [Host] for each job,
// and passes it the coordinator's orders. Rows come from a [ShardLoader], parameters are pulled and pushed through a
// [ServerClient], and a [Model] from the packages below method computes contributions and metrics. trainer.go has these
// interfaces.
//
// A contribution is a function of the job, the worker, the round and what the servers hold. Whatever a trainer keeps
// between rounds, such as parsed rows or the users' vectors of als, can be computed again from these. So another
// trainer can take over a worker at any time and compute the same result.
//
// # Terms
//
// A key is the number of one parameter. A column is a feature of the model, and has Plan.Width consecutive keys. The
// tail is the keys after the last column, such as the biases. A set is the training rows, the holdout or the test data.
// A unit is a fixed part of a set, which the coordinator gives to one trainer to evaluate.
//
// # The host
//
// host.go has the assignments of workers, and their status. The host's parts are datasets, which has the rows of each
// set (datasets.go, with the loaders of shards.go), and memoryBudget, which decides how much runs at a time
// (memory.go). partition.go splits columns by range, timer.go accounts for a worker's time, and bufferpool.go reuses
// memory.
//
// # Mini-batch methods
//
// [Worker] (worker.go) is the state machine that takes one worker through its rounds. Each has a goroutine that drives
// it (minibatchloop.go). Another goroutine builds its next batch (prefetch.go and batchsource.go), in memory that the
// workers share (blockpool.go). batchlearner.go calls the model, and step.go has the steps of a stream.
//
// The only worker of a PyTorch module takes many optimizer steps in a round instead (steploop.go and roundlength.go).
// Both loops send their requests through workerloop.go.
//
// # Full-batch methods
//
// All workers of a host go through a round together. [FullBatchGroup] (fullbatchgroup.go) is their state machine, and
// one goroutine drives it (fullbatchdriver.go, and chunks.go for large pulls). A method implements [FullBatch]
// (method.go), and returns a [Contribution] (contribution.go) for each worker. It builds on one of two types:
//
//   - [DenseWorkers] (denseworkers.go), if its messages have a fixed layout, and so need not list keys.
//   - [SparseWorkers] (sparseworkers.go), if it pulls and pushes only the columns that rows have. rowcache.go and
//     workerrows.go keep the rows and find these columns. columnset.go adds the sparse sums, with the kernels of
//     simd_amd64.go.
//
// Some solvers, such as Newton's method and the Gibbs sampler, run wholly on the servers, and only ask the workers for
// sums over the rows. Their interface is FullBatchOptimizer, which ps/optim declares beside the mini-batch optimizers.
// optimizerworkers.go is the FullBatch of all of them, with hessianpass.go for Newton's method and columngroups.go for
// the Gibbs sampler.
//
// Between passes, a large table is kept as coded blocks (codedrows.go). A method that keeps rows in a form of its own
// gets the memory from cachememory.go.
//
// # Evaluation
//
// evaluator (evaluate.go) computes the metrics of units of rows, with parameters from modelReader (readmodel.go, and
// topicmodel.go and columnscan.go for models that do not fit into memory). residuals.go samples the rows for
// prediction intervals. There are four special paths:
//
//   - evaluateblocks.go evaluates coded blocks without expanding them to sparse rows.
//   - evaluatefit.go is for models whose tail already gives their training error, as singular values do.
//   - groups.go is for ranking, whose metrics need all rows of a query together.
//   - workermodel.go is for models of which each worker computes a part from its rows, as in als.
//
// # Concurrency
//
// A Host is safe for concurrent use. Close waits for the goroutines of its workers, whereas an evaluation ends with
// the call of Evaluate. Worker and FullBatchGroup have no goroutines, clocks or sockets, and only one goroutine at a
// time may call them.
package trainer

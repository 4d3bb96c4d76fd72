// Package ps is the core of the parameter server. Its main type is Range, which holds a contiguous range of a job's
// parameters at one version and collects the workers' contributions to the next version.
//
// In round r, each worker pulls version r, computes, and pushes its contribution. When all contributions have arrived,
// the range applies the update rule to their sum, advances to version r+1 and responds to the pulls that waited for it.
// That is bulk synchronous training (BSP). In the stale synchronous (SSP) and asynchronous (ASP) modes, a range applies
// each contribution on arrival, and its version is the round of the slowest worker.
//
// # Terms
//
// A key is the index of a parameter in the model, and a span is the keys of a range. A column is the group of
// neighbouring parameters that belong to one feature, and its width is their number. An offset is the index of a
// column within the span. A range stores several floats for each parameter, called slots: the weight and the
// optimizer's accumulators. Slot-major arrays have slot 0 of all parameters first, then slot 1, and so on. An update
// rule is lazy if it leaves the parameters alone that no contribution of a round has touched. An attachment is a
// full-batch method's own message to its workers, which follows the parameters in the response to a pull.
//
// # Callers and concurrency
//
// A Range is a state machine without sockets or clocks: requests are method calls, and responses are return values.
// Package psserver drives the ranges of a server, and test/sim those of simulated servers. Package node/agent creates
// and restores them. A Range is not safe for concurrent use. It may divide a computation among goroutines, but these
// end before the call returns. A FrozenRange may be read by another goroutine while its range goes on.
//
// # Files
//
// To follow a round, read these in order:
//
//   - spec.go has the configuration of a range, message.go its requests and responses, and range.go the Range itself.
//   - workers.go fences requests by their terms. pull.go holds and answers pulls.
//   - push.go checks and accepts contributions. round.go sums them in BSP, and async.go tracks the workers in SSP and
//     ASP. steps.go has the rounds in which a single worker takes several optimizer steps.
//
// An update rule (package optim) works on one of three parameter stores, whose interfaces are in parameters.go:
//
//   - dense.go updates all parameters in each round.
//   - sparse.go updates only the touched ones. It sums them with adder.go, and admits and expires them with
//     admission.go.
//   - asyncparameters.go applies contributions one at a time.
//
// These keep their values in a row store (rowstore.go), where a row is the slots of one column, and not a row of data.
// It is a flat array, or for a large span only the written rows, in pagedstore.go (with pagedaccess.go and
// locate_*.go), hashstore.go or slabstore.go. spec.go looks up the factors of the penalties, and huge_*.go ask for
// huge pages.
//
// A full-batch method defines the state of a range itself, through the interfaces of method.go:
//
//   - densestate.go implements them for a solver that holds all parameters, and sparsestate.go for one that holds only
//     those in the data (activekeys.go).
//   - optimizer.go runs an optim.FullBatchOptimizer as such a solver.
//   - keyunion.go adds contributions that list different keys, and step.go records progress for display.
//
// The remaining files copy a range out and in:
//
//   - snapshot.go and delta.go make and restore checkpoints, handover.go moves a range in the middle of a round, and
//     codec.go encodes both.
//   - replica.go keeps a replica up to date, gate.go holds responses back until it is, and digest.go compares the two.
//   - stored.go reads and sets the weights of single columns, and memory.go estimates the memory of a range.
package ps

package trainer

import (
	"context"

	"parley/internal/net/exchange"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// This file has the interfaces through which a host reaches the rest of Parley. Rows come from a ShardLoader, and
// parameters from a ServerClient. The packages below method implement Model, and those of the further interfaces that
// their training method needs, which the host finds by type assertions.
//
// A column is a feature of the model, and has one or more parameters. The tail is the parameters after the last column,
// such as the biases. Values are slot-major if a parameter has several floats: all first floats come first, then all
// second ones, and so on.
//
// The host runs one job on one trainer. A batch.CSR has sparse rows, a batch.Block is one mini-batch with the list of
// its columns, and a coded.Block stores many rows of a table by feature. An offset is the number of a column within its
// range. A point is a value of all parameters, and curvatures are the second derivatives of the rows' losses there.

// ShardLoader loads the rows of a dataset by shard.
type ShardLoader interface {
	// Load returns the read-only rows of a shard. If spare is not nil, they are valid until it is used again.
	Load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error)
}

// Model evaluates parameters on rows. It is safe for concurrent use. Depending on the training method it is
// also a Learner or a GradientAccumulator.
type Model interface {
	// Evaluate adds the rows that keep selects to a summary. weights has all parameters, with the bias last.
	Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary)
}

// BlockEvaluator is a Model that can evaluate a coded block without expanding it.
type BlockEvaluator interface {
	// EvaluateBlock is Model.Evaluate for a block.
	EvaluateBlock(b *coded.Block, keep func(i int) bool, weights []float32, into *metric.Summary)
}

// Learner computes the contribution of a mini-batch.
type Learner interface {
	// Learn returns the contribution of a block and the sum of its losses. state has the slot-major parameters of the
	// block's columns. The result may reuse its memory, and is valid until the worker's next call. The contribution,
	// change, is a sum of gradients, or what the worker's local steps have changed.
	Learn(b *batch.Block, state []float32) (change []float32, loss float64)
}

// PackedLearner replaces Learner for a method that encodes its own messages, because its columns have a variable length
// in them (ps.PackedState). Its Config.Pulled is 0. A word is one float32 of a message.
type PackedLearner interface {
	// PackedBytes returns the memory that LearnPacked needs for responses of so many words.
	PackedBytes(words int) int64
	// LearnPacked gets the offsets of a block's columns and the response of each range. It returns a contribution for
	// each in memory from allocate, which it calls once, or nil if training has stopped. The error is param.Invalid.
	LearnPacked(b *batch.Block, offsets [][]uint32, pulled [][]float32,
		allocate func(n int) []float32) (parts [][]float32, loss float64, err error)
}

// BatchPreparer is a Learner that preprocesses a batch before its parameters arrive.
type BatchPreparer interface {
	// Prepare stores what it computes in the block's field Ready, for Learn. Blocks are prepared by goroutines of their
	// own.
	Prepare(b *batch.Block)
}

// SelfStopper is a Learner that can tell from its parameters when training has converged. Its workers pull the tail
// (the parameters after the last column) in every round, even if they have no rows, so all stop in the same round.
type SelfStopper interface {
	// Stopped reports whether training ends before the round that pulled this state.
	Stopped(state []float32) bool
}

// Finisher converts the parameters on the servers of a model that cannot predict with them, such as LDA's counts to
// probabilities.
type Finisher interface {
	// Finish converts the servers' tail to that of the saved model, in place, and returns a function that does the same
	// for whole columns from first on. That is safe for concurrent use. The error is that of scan. With scan it can
	// read the parameters of all columns first, such as to sum them.
	Finish(tail []float32, scan ColumnScan) (convert func(first uint32, columns []float32), err error)
}

// Unfinisher is a Finisher whose conversion a warm start must undo.
type Unfinisher interface {
	// Unfinish is the inverse of Finish, in place, for the parameters of some whole columns of a saved model. tail is
	// the model's parameters after the last column, and all is its total number of columns.
	Unfinish(columns, tail []float32, all int64)
}

// Compiler is a Model whose size is not known before training (kind.Kind.VariableSize), such as boosted trees. Its
// parameters must be decoded once before it can predict.
type Compiler interface {
	// Compile decodes tail, the parameters that belong to no column, and returns a model that predicts with them. The
	// error is param.Corrupt.
	Compile(tail []float32) (Model, error)
}

// NonFiniteLocator is a Learner that can say which part of a contribution has NaN or Inf.
type NonFiniteLocator interface {
	// Locate names a part of the model whose values in a contribution are not all
	// finite, "" if there is none.
	Locate(change []float32) string
}

// GradientAccumulator sums the gradient over all of a worker's rows, for a full-batch method.
type GradientAccumulator interface {
	// Accumulate adds the gradient of the weighted losses of the rows that keep selects. Unless they are nil, it also
	// adds to the Hessian's diagonal, and stores the curvatures of a HessianMultiplier. It returns the number of these
	// rows and the sum of their losses. weights are laid out as for Evaluate.
	Accumulate(rows *batch.CSR, keep func(i int) bool, weights []float32,
		gradient, diagonal, curvatures []float64) (n int64, loss float64)
}

// HessianMultiplier is a GradientAccumulator that also computes Hessian-vector products, for second-order
// methods. Points and sums are laid out as for Evaluate.
type HessianMultiplier interface {
	GradientAccumulator
	// RowHessianSize returns how many numbers RowHessians stores for each row.
	RowHessianSize() int
	// RowHessians stores what Product needs of each row's second derivatives at a point.
	RowHessians(curvatures []float64, rows *batch.CSR, point []float32)
	// Product adds the Hessian of the sum of the losses, times a direction.
	Product(rows *batch.CSR, keep func(i int) bool, curvatures []float64, direction []float32,
		product []float64) (n int64)
}

// Smoother is a GradientAccumulator whose loss may have a corner, as the pinball loss has. The corner is smoothed over
// a width that the optimizer reduces in stages.
type Smoother interface {
	// Smooth sets the width of the corner for the sums that follow.
	Smooth(width float64)
}

// ExactHessian is a model that computes the full Hessian matrix.
type ExactHessian interface {
	// Hessian adds the gradient and the row-major Hessian, of which only the upper triangle is required.
	Hessian(rows *batch.CSR, keep func(i int) bool, point []float32,
		gradient, hessian []float64) (n int64, loss float64)
}

// BlockAccumulator is a Model that supports block coordinate methods, which solve for one column's parameters
// given all others (param.Blocks).
type BlockAccumulator interface {
	// AccumulateBlocks adds, for some columns, the gradient and the block of the Hessian that belongs to the column's
	// own parameters, in the layout of linalg.AddCurvature. places maps each column, and then the bias, to its position
	// in sums, or to param.NoPlace if it is left out. The rest is as for Accumulate.
	AccumulateBlocks(rows *batch.CSR, keep func(i int) bool, point []float32, places []uint32,
		sums []float64) (n int64, loss float64)
}

// ServerClient sends a worker's requests to the parameter servers of its job.
type ServerClient interface {
	// Send sends requests at least once, and in order for each range. It calls reply from any goroutine until ctx ends.
	// reply must not block for long.
	Send(ctx context.Context, requests []*exchange.Request, reply func(exchange.Reply))
	// Range passes the weights of a range at the end of training to piece, in parts and in the order of their keys.
	Range(ctx context.Context, id param.RangeID, piece func([]float32) error) error
	// Result returns what a range holds beside its weights (ps.ResultState), such as its part of boosted trees.
	Result(ctx context.Context, id param.RangeID) ([]float32, error)
	// Resumption returns what a trainer needs from a range to join the running job (ps.ResumptionState).
	Resumption(ctx context.Context, id param.RangeID) ([]float32, error)
	// Values returns the weights of some columns at the end of training, given by their
	// offsets in each range, in the order of ranges.
	Values(ctx context.Context, offsets [][]uint32) ([]float32, error)
}

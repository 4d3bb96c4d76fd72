package kind

// Method describes a training method to the job file, the plan and the coordinator.
// Package method has the code that runs it, under the same name.
type Method struct {
	// Name identifies the method. If Optimizer is set, it is the value of optimizer.kind.
	Name string
	// Rounds is the number of rounds in an epoch of a full-batch method. It is 0 for a
	// mini-batch method, whose rounds follow from the rows and run.batch.
	Rounds int
	// Relays says that only the first round of an epoch is a pass over the rows. In the others, worker 0 alone relays sums
	// between the ranges, and the other workers wait for the next epoch. Such a method ends only between epochs.
	Relays bool
	// ChunkKeys, unless it is 0, gives an epoch one round for every so many parameters.
	ChunkKeys int
	// Optimizer marks a full-batch method that optimizer.kind selects. It stops at convergence, so run.epochs is a limit.
	Optimizer bool
	// SelfTuning marks an Optimizer that chooses the regularization strength itself.
	SelfTuning bool
	// StartsAnywhere marks an Optimizer that can start at any weights of a linear model, and reaches the same optimum
	// from all of them. Only such a method takes the weights of model.start_from.
	StartsAnywhere bool
	// Stochastic says that each epoch draws new parameters, so that the loss does not converge.
	Stochastic bool
	// Unscaled says that the method solves in float64, so rows and labels are only centered. Scales would round them once more.
	Unscaled bool
	// RawRows says that the method does not depend on units, so rows and labels are not standardized at all.
	RawRows bool
	// ReadsOnce says that workers keep their rows in a form of their own, so the shard cache would serve no second pass.
	ReadsOnce bool
	// Validates says that the method implements run.stop in its rounds.
	Validates bool
	// ModelAtEnd says that there is no model before the method has ended, so run.time_limit cannot cut it short.
	ModelAtEnd bool
	// FinishesOnRequest says that the method needs a few more passes to turn its state into a model. So run.time_limit
	// does not stop its workers, but asks it to finish.
	FinishesOnRequest bool
	// StreamBatch keeps the first batches of a stream small, for a method that learns only between rounds.
	StreamBatch BatchGrowth

	// Epochs, Workers and Tolerance are the defaults of these keys below run. 0 leaves the
	// default that all jobs have. Only methods with a Tolerance use run.tolerance.
	Epochs, Workers int
	Tolerance       float64

	// ValuesPerColumn is set for a full-batch method that learns the same with any number of workers, and so gets many
	// by default. A worker's sums cost time for each column of the model, so it must have at least this many nonzeros
	// for each.
	ValuesPerColumn float64
	// HasTerms marks the method of additive models. Each of its workers sums over the effects of all terms, and its
	// ranges are cut by plan.AdditiveBlocks and start from the result of the search.
	HasTerms bool
	// Exact says that the sums of a full-batch method are the same in any order. A trainer computes one for all of its
	// consecutive workers, so further workers cost nothing, and the method gets many by default.
	Exact bool
	// Replay is the share of each past epoch's work that a worker must repeat when it moves to another trainer.
	Replay float64

	// AlignKeys or AlignColumns says at multiples of how many parameters, or columns, the ranges
	// of a full-batch method begin. Servers sum over blocks of this size, so that their sums do
	// not depend on the number of ranges.
	AlignKeys, AlignColumns int
	// Dense says that a full-batch round pulls and pushes all parameters by index, with up to two floats each.
	Dense bool

	// Loss is what the log calls the number that workers report with their contributions, and
	// LossMetric is its name among the metrics of an event.
	Loss, LossMetric string
	// LossAtEnd says that this number is known only at the end of an epoch.
	LossAtEnd bool
	// LossIsResidual says that training ends when this number is below model.tolerance.
	LossIsResidual bool
	// LossHasPenalty says that the training loss includes the penalty, in the final evaluation too.
	LossHasPenalty bool
}

// HasMeasured reports whether a reported loss is a measurement. A method with a residual reports its upper bound of 1
// until it has an estimate, also when it starts over to find further topics. It reports 0 in a pass that only
// prepares a measurement.
func (m *Method) HasMeasured(loss float64) bool {
	const bound = 1 - 1e-6 // reports hold a sum over the rows, which is rounded
	return !m.LossIsResidual || 0 < loss && loss < bound
}

// BatchGrowth lets batches grow as training proceeds. A batch is limited to the number of rows that its worker has
// learned from so far, divided by Divisor, or to Min if that is more.
type BatchGrowth struct{ Min, Divisor int64 }

// MethodFor returns the training method of a job with this model kind and an optimizer.kind.
func (k *Kind) MethodFor(optimizer string) *Method {
	for i := range methods {
		if m := &methods[i]; m.Name == k.Method || k.Method == "" && m.Optimizer && m.Name == optimizer {
			return m
		}
	}
	return &methods[0]
}

// MethodNames returns the names of all training methods.
func MethodNames() (names []string) {
	for i := range methods {
		names = append(names, methods[i].Name)
	}
	return names
}

// FullBatch reports whether a round is over all training rows. The workers of a trainer then
// do it together, and push the sum of their contributions.
func (m *Method) FullBatch() bool { return m.Rounds > 0 }

// Alignment returns the number of parameters at whose multiples the ranges of a full-batch
// method begin, for a model with width parameters in each column.
func (m *Method) Alignment(width int) uint64 {
	return uint64(max(1, m.AlignKeys, m.AlignColumns*width))
}

// Title returns the name that users know the method by, which for update rules and lbfgs is the optimizer's.
func (m *Method) Title(optimizer string) string {
	if m == &methods[0] || m.Name == "quasi_newton" && optimizer == "lbfgs" {
		return optimizer
	}
	return m.Name
}

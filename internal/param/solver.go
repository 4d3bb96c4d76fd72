package param

// NewtonSettings configure the optimizer newton. Package choice derives them from the data. They are part
// of the completed job, not settings of the job file.
type NewtonSettings struct {
	// Exact says that workers send the whole Hessian, so one range has all parameters.
	Exact bool `json:"exact,omitempty"`
	// Damped says that the exact Hessian is that of a trainer.DampedHessian, and that all folds of a cross-validation
	// share their passes. Barrier is the damping of the first pass, and 0 for a loss that is not an objective.Barrier.
	Damped  bool    `json:"damped,omitempty"`
	Barrier float64 `json:"barrier,omitempty"`
	// Thorough says that the model is small enough to resolve nearly collinear features: conjugate gradients and the
	// penalty search then continue when their progress stalls for a while.
	Thorough bool `json:"thorough,omitempty"`
	// Criterion says that the penalty is chosen by AIC or GCV, from the exact Hessian.
	Criterion bool `json:"criterion,omitempty"`
	// Prior says that the penalty pulls towards the parameters that training begins with.
	Prior bool `json:"prior,omitempty"`
	// KeepsPenalty says that the job's own penalties apply beside that one, and pull towards 0.
	KeepsPenalty bool `json:"keeps_penalty,omitempty"`
	// Rows is the effective number of training rows.
	Rows float64 `json:"rows"`
	// Dispersion is that of the likelihood. It is 0 for the squared loss, where it is estimated
	// from the residuals.
	Dispersion float64 `json:"dispersion,omitempty"`
	// Deviance is half the mean deviance of the null model, for counts. Dispersion is then that of the null model too,
	// and the solver scales it down in proportion to the remaining deviance.
	Deviance float64 `json:"deviance,omitempty"`
	// NullLoss is the size of the null model's mean loss above that of a perfect model.
	NullLoss float64 `json:"null_loss"`
	// Mean is what the gradient of a bias is compared with: the mean label, or the share of the
	// rarest class. It is 0 where the optimum does not make the mean prediction equal to it.
	Mean float64 `json:"mean,omitempty"`
	// Levels is how many penalties the search may try, each a tenth of the one before, and
	// MinLevels how many it tries unless the loss clearly rises.
	Levels    int `json:"levels,omitempty"`
	MinLevels int `json:"min_levels,omitempty"`
	// Smoothing is the first width of the rounded corner of the pinball loss, and 0 for other losses.
	Smoothing float64 `json:"smoothing,omitempty"`
	// Roles has the ColumnRole of each column, under model.inference.
	Roles string `json:"roles,omitempty"`
	// Path selects the quasi-Newton method in place of conjugate gradients.
	Path *PathSettings `json:"path,omitempty"`
}

// PathSettings configure the quasi-Newton method.
type PathSettings struct {
	// The model has Outputs weights for each of its Columns, and then as many biases.
	Columns int64 `json:"columns"`
	Outputs int   `json:"outputs"`
	// Ranges begin at multiples of BlockColumns. With AllKeys they also store the columns that no row has.
	BlockColumns int  `json:"block_columns"`
	AllKeys      bool `json:"all_keys,omitempty"`
	// Tolerance is the run.tolerance of a job that asks for the exact optimum. With 0 the fit ends sooner, when more
	// steps would hardly change its predictions.
	Tolerance float64 `json:"tolerance,omitempty"`
	// OneFold says that a search with a single fold would choose the penalty, had the job not taken it from an earlier
	// one. The fit then ends as early as after that search.
	OneFold bool `json:"one_fold,omitempty"`
	// History is the number of steps that L-BFGS remembers.
	History int `json:"history"`
	// Strengths are the levels of the regularization path, descending. Those up to the index Strong rarely overfit, and a
	// search goes at least to the index Usual.
	Strengths []float64 `json:"strengths,omitempty"`
	Strong    int       `json:"strong,omitempty"`
	Usual     int       `json:"usual,omitempty"`
	// Damping is the least L2 strength in the preconditioner.
	Damping float64 `json:"damping"`
	// BoundSteps limits the step of each weight to a few units. It is for losses whose curvature changes much over that
	// distance, so that the Newton step of a rare column would overshoot.
	BoundSteps bool `json:"bound_steps,omitempty"`
	LogLink    bool `json:"log_link,omitempty"`
	// MostCurvature is the largest second derivative of the logistic loss. It is 0 for other losses.
	MostCurvature float64 `json:"most_curvature,omitempty"`
	// Dense says that most columns are numbers that every row has, such as an embedding.
	Dense bool `json:"dense,omitempty"`
	// Head has the columns whose correlations precondition the steps, ascending. These are measured on SampleRate of the rows.
	Head       []uint32 `json:"head,omitempty"`
	SampleRate float64  `json:"sample_rate,omitempty"`
	// HeadAfter is the number of passes that go without those correlations, in the hope that the fit ends by then.
	HeadAfter int `json:"head_after,omitempty"`
	// MaxExcess bounds by how much the loss of a validation row exceeds that of the null model, unless it is 0.
	MaxExcess float64 `json:"max_excess,omitempty"`
	// Means is NewtonSettings.Mean for each output, or empty.
	Means []float64 `json:"means,omitempty"`
}

// BlockKeys returns the number of parameters of BlockColumns.
func (s *PathSettings) BlockKeys() int { return s.BlockColumns * s.Outputs }

// MaxLevels bounds NewtonSettings.Levels.
const MaxLevels = 16

// SmoothingAt returns the smoothing width of the pinball loss at a stage. Each stage divides it by four.
func SmoothingAt(first float64, stage int) float64 { return first / float64(uint64(1)<<(2*stage)) }

// Narrows reports whether another smoothing stage follows one that has converged to an objective. The stages end when
// the width is at most a small share of both the objective and the first width. (The objective alone may be inflated by
// outliers.) A narrower corner is closer to the true loss, but costs passes. Only exact steps can afford the smaller
// share, since other solvers slow down as the width shrinks.
func (s *NewtonSettings) Narrows(stage int, objective float64, exact bool) bool {
	const lastStage = 10 // has a millionth of the first width, which is near the resolution of float32 parameters
	share := 0.02
	if exact {
		share = 5e-4
	}
	return s.Smoothing > 0 && stage < lastStage && SmoothingAt(s.Smoothing, stage) > share*min(objective, s.Smoothing)
}

// ColumnRole says what inference does with a column that is a linear combination of others. Columns
// are examined in the order of their roles, so those of later roles are left out first.
type ColumnRole = byte

// The roles.
const (
	Required  ColumnRole = 'a' + iota // the job fails
	Optional                          // it is left out, and reported
	Baseline                          // it is left out: a cell of a crossed feature that has a reference level
	Reference                         // it is left out in any case
)

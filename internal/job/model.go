package job

import (
	"slices"

	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
)

// Model holds the model kind, its architecture and its regularization. Keys that several kinds share are its own
// fields. A kind with keys of its own has an options struct in a file of its own, which is embedded here, and is listed
// in options if it has defaults or checks that neither its tags nor kind.Kind can express.
//
// The order of the fields is that of the canonical JSON, and must not change. New fields need omitempty.
type Model struct {
	Kind string `json:"kind" jsonschema:"required,kinds"`
	FMOptions
	Loss Loss `json:"loss,omitempty" jsonschema:"losses" jsonschema_description:"Loss function; inferred from the labels by default. For fm: squared (regression), logistic (binary) or softmax (multiclass). For mlp, wide_deep and gbdt: mse, logistic or softmax. All also take poisson, gamma, tweedie and quantile (or pinball), and gbdt takes lambdarank for ranking. They and linear take a custom loss as {expression, link}."`
	LinearOptions
	ResolvedFM
	// InitScale must be positive, since factors that start at 0 have no gradient.
	InitScale float64 `json:"init_scale,omitempty" jsonschema:"exclusiveMinimum=0,maximum=10" jsonschema_description:"Bound of the uniform initialization of fm factors and wide_deep embeddings; 0.03 by default for fm, 0.01 for wide_deep."`
	NetworkOptions
	Topics int `json:"topics,omitempty" jsonschema:"minimum=1,maximum=2000" jsonschema_description:"Number of topics (components), for lsi, lda and nmf; 100 by default."`
	LDAOptions
	ALSOptions
	Tolerance float64 `json:"tolerance,omitempty" jsonschema:"exclusiveMinimum=0,exclusiveMaximum=1" jsonschema_description:"Convergence tolerance. For lsi: the residual ‖Aᵀu - σv‖/σ₁ of each singular triplet, 1e-6 by default. For nmf: the relative decrease of the objective in a pass, by default 3e-5 on text and otherwise 1e-5. For lda: that of the held-out perplexity, 0.001 by default unless model.passes or run.stop is set. For als: that of the objective, 0.001 by default unless model.passes is set."`
	LSIOptions
	Passes      int         `json:"passes,omitempty" jsonschema:"minimum=1,maximum=1000000" jsonschema_description:"Maximum number of passes over the data; by default 1000 for lsi, 100 for lda, 500 for nmf and 50 for als."`
	MultiClass  string      `json:"multi_class,omitempty" jsonschema:"enum=multinomial,enum=ovr" jsonschema_description:"Multiclass strategy of softmax: multinomial (the default) or ovr (one-vs-rest logistic regression)."`
	ClassWeight ClassWeight `json:"class_weight,omitempty" jsonschema:"enum=balanced" jsonschema_description:"Corrects class imbalance, for classifiers: balanced weights rows in inverse proportion to their class frequency, and a mapping such as {0: 1, 1: 5} gives each class its weight; none by default."`
	// Threshold is nil for a probability of 0.5, or a margin of 0. It does not affect the parameters.
	Threshold *Threshold `json:"threshold,omitempty" jsonschema_description:"Decision threshold of a binary classifier: a number, f1, {precision: P} or {recall: R}."`
	AdditiveOptions
	TreeOptions
	CustomOptions
	L2 float64 `json:"l2" jsonschema:"minimum=0,default=0" jsonschema_description:"L2 regularization strength: l2/2 · ‖w‖² is added to the mean loss. For gbdt it is added to the sum of the Hessians in each leaf, as lambda_l2 of LightGBM. For als, l2 · ‖w‖² is added to the summed loss."`
	L1 float64 `json:"l1,omitempty" jsonschema:"minimum=0" jsonschema_description:"L1 regularization strength: l1 · ‖w‖₁ is added to the mean loss, for optimizer.kind lbfgs, quasi_newton and ftrl, and for nmf; 0 by default."`
	// RawPenalty says that the job file gives L1 or L2, which then apply to the parameters for raw rows. A penalty
	// that is chosen from the data applies to standardized ones.
	RawPenalty   bool     `json:"raw_penalty,omitempty" jsonschema:"-"`
	PenalizeBias bool     `json:"penalize_bias" jsonschema:"default=false" jsonschema_description:"Whether the bias (intercept) is regularized too."`
	Init         Location `json:"init,omitempty" affects:"placement" jsonschema:"minLength=1" jsonschema_description:"Warm start: directory or s3:// URL of an earlier model, relative to the job file. The job adds its rows to what that model has learned."`
	// InitSHA256 is the hash of the parameters of Init, which determine the result. The submitting command sets it.
	InitSHA256 string `json:"init_sha256,omitempty" jsonschema:"-"`
	// StartFrom is only a path. Job.StartingPoint has what was found there.
	StartFrom Location `json:"start_from,omitempty" jsonschema:"minLength=1" jsonschema_description:"Shortcut for retraining: directory or s3:// URL of an earlier model, usually the job's own output, whose searched settings and parameters the job starts from."`
}

// options returns the options struct of the model's kind, or nil. It implements any of the interfaces below.
func (m *Model) options() any {
	if m.About().IsConvex() {
		return &m.LinearOptions
	}
	return map[string]any{
		"fm":        &m.FMOptions,
		"mlp":       &m.NetworkOptions,
		"wide_deep": &m.NetworkOptions,
		"gbdt":      &m.TreeOptions,
		"als":       &m.ALSOptions,
		"lsi":       &m.LSIOptions,
		"lda":       &m.LDAOptions,
		"custom":    &m.CustomOptions,
	}[m.Kind]
}

type (
	// optimizerChooser returns the default of optimizer.kind if it depends on other keys, and otherwise "".
	optimizerChooser interface{ optimizer(*decoder, *Job) string }
	// defaulter is called after the defaults of data, model and optimizer, and before those of run.
	defaulter interface{ applyDefaults(*decoder, *Job) }
	// validator is also called for jobs that were not parsed, and so have no defaults.
	validator interface{ check(*checker, *Job) }
	// epochChooser implements Model.ChoosesEpochs.
	epochChooser interface{ choosesEpochs() bool }
)

// About returns the model's entry in the table of kinds.
func (m *Model) About() *kind.Kind { return kind.Of(m.Kind) }

// ChoosesEpochs reports whether the job leaves the number of epochs to the kind's own validation.
func (m *Model) ChoosesEpochs() bool {
	o, ok := m.options().(epochChooser)
	return ok && o.choosesEpochs()
}

// RowLoss returns the loss that training minimizes.
func (m *Model) RowLoss() objective.Loss {
	loss := m.About().Loss(string(m.Loss))
	if m.ExpectedLabel {
		loss.Metrics = slices.Concat(loss.Metrics, objective.Of("squared").Metrics)
	}
	return loss
}

// Metrics returns the metrics that training measures: those of RowLoss, of model.targets and of model.retrieval.
func (m *Model) Metrics() []string {
	ofLoss := func(output string) []string { return m.Targets[output].Loss().Metrics }
	return slices.Concat(m.RowLoss().Metrics, m.targetMetrics(ofLoss), m.Retrieval.Metrics())
}

// Adapts reports whether adagrad scales its steps by the frequency and magnitude of each feature.
func (m *Model) Adapts() bool { return m.Adaptive || m.About().IsAdaptive(string(m.Loss)) }

// Layout returns where the model has its parameters, given the sizes that follow from the data.
func (m *Model) Layout(columns int64, classes int, layers []int) *kind.Layout {
	return m.About().Layout(kind.ModelSizes{Columns: columns, Classes: classes, Layers: layers,
		Factors: m.Rank + m.Dim, Outputs: m.Outputs, Effects: m.Basis.Effects(), Components: m.Topics, Centered: m.Center,
		Named: kind.ModuleTensors(m.Module)})
}

// PredictsMean reports whether a regression predicts the mean of its label, so that its residuals should sum to 0.
func (m *Model) PredictsMean() bool {
	loss := m.RowLoss()
	return loss.Formula == nil && (loss.Name == objective.Of("squared").Name || loss.Labels == objective.Counts)
}

// IsRegression reports whether the model predicts the value of a numeric label.
func (m *Model) IsRegression() bool {
	return m.About().Supervised() && !m.RowLoss().Ranks && (m.ExpectedLabel || !m.RowLoss().Labels.AreClasses())
}

// Package models constructs the model of each kind: New selects the implementing package. Nodes use it for
// training, and package predict for prediction. The models hold no parameters and are safe for concurrent
// use.
package models

import (
	"parley/internal/job"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/method/fm"
	"parley/method/gam/additive"
	"parley/method/gbdt"
	"parley/method/lda"
	"parley/method/linear"
	"parley/method/lsi"
	"parley/method/neural"
	"parley/method/nmf"
	"parley/method/softmax"
	"parley/trainer"
)

// Predictor is a model that predicts one number for each row.
type Predictor interface {
	// Predict appends a probability, a mean or a margin for each row to dst. weights are all parameters in key order.
	Predict(dst []float32, rows *batch.CSR, weights []float32) []float32
}

// Classifier is a multiclass model.
type Classifier interface {
	// PredictClasses appends the number of the most probable class of each row to dst.
	PredictClasses(dst []int, rows *batch.CSR, weights []float32) []int
	// Probabilities appends each row's probabilities of all classes to dst.
	Probabilities(dst []float32, rows *batch.CSR, weights []float32) []float32
}

// Transformer is a model that maps each row to a vector. kind.Kind.Component says what its elements are.
type Transformer interface {
	// Dim returns the length of the vectors.
	Dim() int
	// Transform appends the vector of each row to dst.
	Transform(dst []float64, rows *batch.CSR, weights []float32) []float64
}

// Explainer is a model whose margin is a bias plus a contribution of each feature. Other models, and those with
// several outputs, are explained by removing features, unless they are a SHAPExplainer.
type Explainer interface {
	// Explain appends the contributions of one row to dst.
	Explain(dst []batch.Contribution, columns []uint32, values, weights []float32) []batch.Contribution
}

// SHAPExplainer is a model that attributes a margin to whole features, whether a row has them or not.
type SHAPExplainer interface {
	// SHAP appends the SHAP value of each feature of a single row to dst, identifying a feature by its first column. It
	// explains the output wanted, or for -1 that with the largest margin. The values plus expected add up to that margin.
	SHAP(dst []batch.Contribution, row *batch.CSR, weights []float32, wanted int) (_ []batch.Contribution, output int, expected float64)
	// Outputs returns the number of margins of a row.
	Outputs() int
}

// Rule is an update rule that serves the models of all kinds.
type Rule interface {
	linear.Stepper
	softmax.Stepper
	fm.Stepper
}

// Settings are the inputs of New. Each kind ignores those that it does not need.
type Settings struct {
	Model   job.Model
	Columns int64
	Layers  []int           // the number of units in each layer of a network, inputs first
	Fields  []batch.Field   // how the columns group into features, for embeddings
	Labels  []float32       // the label value of each class, ascending
	Absent  []int           // classes of an earlier model that no training row has
	Shares  []float64       // each class's share of the rows, for balanced one-vs-rest
	Clip    []float32       // the least and the greatest prediction, nil for no bounds
	Offset  bool            // the last column is data.offset
	Units   objective.Units // of a custom loss
	// MaxGradient clips the gradient of each row; 0 for no bound.
	MaxGradient float64
	// RoughTopics is job.Run.HasRoughTopics of a saved model.
	RoughTopics bool
	// Rule is nil if the model takes no local steps.
	Rule Rule
}

// constructors has the constructor of each kind.
var constructors = map[string]func(s *Settings) (trainer.Model, error){
	"logistic":  newLinear,
	"linear":    newLinear,
	"hinge":     newLinear,
	"poisson":   newLinear,
	"gamma":     newLinear,
	"tweedie":   newLinear,
	"quantile":  newLinear,
	"softmax":   newSoftmax,
	"fm":        newFM,
	"mlp":       newNetwork,
	"wide_deep": newNetwork,
	"gbdt":      newTrees,
	"lsi":       func(s *Settings) (trainer.Model, error) { return lsi.New(s.Model.Topics, s.Model.Center) },
	"lda":       func(s *Settings) (trainer.Model, error) { return lda.New(s.Model.Topics), nil },
	"nmf":       newNMF,
}

// New returns a model of the kind that s.Model names. A network from New can only predict; to train it, mlp.New must
// add the gradients. Any error is a param.Invalid.
func New(s Settings) (trainer.Model, error) {
	of := constructors[s.Model.Kind]
	if of == nil {
		return nil, param.Errorf(param.Invalid, "unknown model kind %q", s.Model.Kind)
	}
	model, err := of(&s)
	if err != nil || !s.Model.Basis.HasTerms() {
		return model, err
	}
	curved := &additive.Model{Locator: basis.NewLocator(s.Model.Basis)}
	curved.Single, _ = model.(*linear.Model)
	curved.Classes, _ = model.(*softmax.Model)
	return curved, nil
}

func newLinear(s *Settings) (trainer.Model, error) {
	return linear.New(s.Model.ObjectiveIn(s.Units, s.Labels), s.Rule), nil
}

func newNMF(s *Settings) (trainer.Model, error) {
	return nmf.New(s.Model.Topics, s.Model.L1, s.Model.L2, !s.RoughTopics), nil
}

func newSoftmax(s *Settings) (trainer.Model, error) {
	return softmax.New(softmax.Settings{Labels: s.Labels, OneAgainstRest: s.Model.OneAgainstRest(), Shares: s.Shares, Absent: s.Absent}, s.Rule)
}

func newFM(s *Settings) (trainer.Model, error) {
	return fm.New(fm.Settings{Loss: s.Model.ObjectiveIn(s.Units, s.Labels).Clipped(s.MaxGradient),
		Rank: s.Model.Rank, Labels: s.Labels, Absent: s.Absent, Clip: s.Clip}, s.Rule)
}

func newTrees(s *Settings) (trainer.Model, error) {
	return &gbdt.Model{Loss: s.Model.ObjectiveIn(s.Units, s.Labels), Labels: s.Labels, Columns: s.Columns, Offset: s.Offset}, nil
}

func newNetwork(s *Settings) (trainer.Model, error) {
	m := &s.Model
	return neural.New(neural.Settings{Layers: s.Layers, Activation: m.Activation, Loss: m.ObjectiveIn(s.Units, s.Labels).Clipped(s.MaxGradient),
		Dropout: m.Dropout, Labels: s.Labels, Absent: s.Absent, Offset: s.Offset, Dim: m.Dim, Fields: s.Fields, Pairs: m.FM})
}

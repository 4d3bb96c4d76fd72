package objective

import (
	"encoding/json"
	"math"
	"strings"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

// losses is the table of losses. A new one needs a Function, a row here, and its name among the losses of some kinds.
var losses = []Loss{
	{Name: "squared", Alias: "mse", Labels: Numbers, Metrics: []string{"rmse", "mse", "mae", "r2"},
		function: func(Settings) Function { return squared{} }},

	{Name: "logistic", Labels: TwoClasses, Link: Logit, FixedDispersion: true, Ratio: "odds ratio",
		Metrics:  []string{"logloss", "accuracy", "auc", "precision", "recall", "f1", "ece"},
		function: func(s Settings) Function { return logistic{binary{s.PositiveLabel}} }},

	{Name: "hinge", Labels: TwoClasses, Margins: true,
		Metrics:  []string{"hinge_loss", "accuracy", "auc", "precision", "recall", "f1"},
		function: func(s Settings) Function { return hinge{binary{s.PositiveLabel}} }},

	{Name: "softmax", Labels: Classes, Link: MultinomialLogit,
		Metrics: []string{"logloss", "accuracy", "precision", "recall", "f1"}},

	{Name: "poisson", Labels: Counts, Link: Log, Power: 1, FixedDispersion: true, Ratio: "rate ratio",
		Metrics:  []string{"poisson_deviance", "mae", "d2"},
		function: func(Settings) Function { return poisson{tweedie{1}} }},

	{Name: "gamma", Labels: Counts, Link: Log, Power: 2, Positive: true, Ratio: "mean ratio",
		Metrics:  []string{"gamma_deviance", "mae", "d2"},
		function: func(Settings) Function { return tweedie{2} }},

	{Name: "tweedie", Labels: Counts, Link: Log, Key: "power", Default: 1.5, Ratio: "mean ratio",
		Metrics:  []string{"tweedie_deviance", "mae", "d2"},
		function: func(s Settings) Function { return tweedie{s.Power} }},

	{Name: "lambdarank", Labels: Numbers, Ranks: true, Metrics: metric.NDCGNames[:],
		function: func(Settings) Function { return lambdarank{} }},

	{Name: "quantile", Alias: "pinball", Labels: Numbers, Key: "quantile", Default: 0.5,
		Metrics:  []string{"pinball_loss", "mae"},
		function: func(s Settings) Function { return pinball{quantile: s.Quantile} }},
}

// Loss describes a loss function. Training minimizes its mean over the rows.
type Loss struct {
	// Name and Alias are its values of model.loss.
	Name, Alias string
	// Key is the key below model that sets its parameter, if it has one, and Default the default of that key.
	Key     string
	Default float64

	Labels LabelType
	Link   Link
	// Metrics are those of a model that was trained with it. The first is the default of run.stop.metric.
	Metrics []string
	// Margins says that a classifier predicts no probability, but a margin that is above 0 for the positive class.
	Margins bool
	// Ranks says that the labels are grades, and that a prediction only orders the rows of its group (data.group).
	// The function is then a GroupFunction.
	Ranks bool
	// Positive says that Counts must be above 0.
	Positive bool

	// Power is the variance power of a Family with the log link, unless Settings has it.
	Power float64
	// FixedDispersion says that the dispersion of a Family is 1.
	FixedDispersion bool
	// Ratio is what the exponential of a coefficient is called, or "" for the identity link.
	Ratio string

	// Formula is set for a custom loss. Name and the other fields then describe the reference loss of its link.
	Formula *Formula

	function func(Settings) Function
}

// Of returns a loss by its name, its alias or a Formula.String, or the zero value if there is none.
func Of(name string) Loss {
	if strings.HasPrefix(name, "{") {
		if f := new(Formula); json.Unmarshal([]byte(name), f) == nil {
			return f.loss()
		}
	}
	for i := range losses {
		if l := &losses[i]; name != "" && (name == l.Name || name == l.Alias) {
			return *l
		}
	}
	return Loss{}
}

// Accepts reports whether the loss is defined for a numeric label.
func (l Loss) Accepts(label float32) bool {
	return l.Labels != Counts || label > 0 || label == 0 && !l.Positive
}

// LabelType is the type of label that a loss requires.
type LabelType int

// The label types.
const (
	Ignored    LabelType = iota // rows need no labels
	Numbers                     // any numbers
	Counts                      // counts or amounts: numbers that are not negative, and not all 0
	TwoClasses                  // two different labels, of which the larger one is the positive class
	Classes                     // two different labels or more, each of which is a class
)

// AreClasses reports whether the labels are two or more classes.
func (t LabelType) AreClasses() bool { return t == TwoClasses || t == Classes }

// Link is the function that maps a prediction to its margin.
type Link int

// The links. The inverse of MultinomialLogit is the softmax of all margins of a row.
const (
	Identity Link = iota
	Log
	Logit
	MultinomialLogit
)

// Inverse returns the prediction for the margin of a model with one output.
func (l Link) Inverse(margin float64) float64 {
	switch l {
	case Log:
		return linalg.FiniteExp(margin)
	case Logit:
		return linalg.Sigmoid(margin)
	}
	return margin
}

// AppendInverses appends the Inverse of each margin to dst. It overwrites the margins.
func (l Link) AppendInverses(dst []float32, margins []float64) []float32 {
	switch l {
	case Log:
		linalg.ExpAll(margins)
		for i, mean := range margins {
			margins[i] = min(mean, math.MaxFloat32)
		}
	case Logit:
		linalg.SigmoidAll(margins)
	}
	return linalg.AppendSingles(dst, margins)
}

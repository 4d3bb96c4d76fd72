package kind

import "slices"

// LabelType is the type of label that a loss requires.
type LabelType int

// The labels that there are losses for.
const (
	Ignored    LabelType = iota // rows need no labels
	Numbers                     // any numbers
	Counts                      // numbers that are not negative, and not all 0; the link is the logarithm
	TwoClasses                  // two different labels, of which the larger one is the positive class
	Classes                     // two different labels or more, each of which is a class
)

// Loss describes a loss function. Training minimizes its mean over the rows.
type Loss struct {
	// Labels is what it needs.
	Labels LabelType
	// Metrics are the metrics of a model that was trained with it. The first one is the
	// default of run.stop.metric.
	Metrics []string
	// Margins reports that a prediction is no probability: it is above 0 for the positive
	// class, and by how much says nothing.
	Margins bool
	// Positive reports that Counts must be above 0.
	Positive bool
}

var numbers = Loss{Labels: Numbers, Metrics: []string{"rmse", "mse", "mae", "r2"}}

// losses has what there is to know of each loss, by name.
var losses = map[string]Loss{
	"squared":  numbers,
	"mse":      numbers,
	"poisson":  {Labels: Counts, Metrics: []string{"poisson_deviance", "mae", "d2"}},
	"gamma":    {Labels: Counts, Metrics: []string{"gamma_deviance", "mae", "d2"}, Positive: true},
	"tweedie":  {Labels: Counts, Metrics: []string{"tweedie_deviance", "mae", "d2"}},
	"pinball":  {Labels: Numbers, Metrics: []string{"pinball_loss", "mae"}},
	"logistic": {Labels: TwoClasses, Metrics: []string{"logloss", "accuracy", "auc", "precision", "recall", "f1", "ece"}},
	"hinge":    {Labels: TwoClasses, Metrics: []string{"hinge_loss", "accuracy", "auc", "precision", "recall", "f1"}, Margins: true},
	"softmax":  {Labels: Classes, Metrics: []string{"logloss", "accuracy", "precision", "recall", "f1"}},
}

// Loss returns the loss of a model of the kind. Chosen is model.loss of its job, which
// says nothing where the kind has no choice. Without a loss it has only Metrics.
func (k *Kind) Loss(chosen string) Loss {
	if len(k.Losses) == 0 {
		return Loss{Metrics: k.Metrics}
	}
	return losses[k.lossName(chosen)]
}

// IsAdaptive reports whether the steps of adagrad suit themselves to the features of the
// rows, for a model with the loss that was chosen in model.loss.
func (k *Kind) IsAdaptive(chosen string) bool { return slices.Contains(k.Adapts, k.lossName(chosen)) }

func (k *Kind) lossName(chosen string) string {
	switch len(k.Losses) {
	case 0:
		return ""
	case 1:
		return k.Losses[0]
	}
	return chosen
}

package objective

import (
	"encoding/json"
	"errors"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/expression"
	"parley/internal/process/panics"
)

// Formula is a custom loss: the mapping form of model.loss.
type Formula struct {
	Expression string `json:"expression" jsonschema:"required,minLength=1" jsonschema_description:"Loss of a row, made of prediction, margin, label, numbers, + - * /, pow, exp, log, sqrt, abs, min and max."`
	Link       string `json:"link" jsonschema:"enum=identity,enum=log,enum=logit" jsonschema_description:"Function that maps the prediction to the margin: identity (the default), log for labels that are not negative, or logit for two classes."`
}

// references has the reference loss of each link. A custom loss has its labels, predictions and metrics, and is scaled
// to resemble it, so that the same defaults of training hold.
var references = map[string]string{"identity": "squared", "log": "poisson", "logit": "logistic"}

// LinkOf returns the link whose reference is the named loss, or "".
func LinkOf(name string) string {
	for link, reference := range references {
		if reference == name {
			return link
		}
	}
	return ""
}

// String returns the formula as a JSON object, which Of takes in place of a name.
func (f Formula) String() string { return string(panics.Must(json.Marshal(f))) }

// loss returns the formula's entry in the table of losses.
func (f *Formula) loss() Loss {
	l := Of(references[f.Link])
	l.Formula, l.Metrics = f, slices.Concat([]string{"loss"}, l.Metrics)
	l.function = func(s Settings) Function { return newCustom(f, s) }
	return l
}

// parse adds the loss at a margin to a graph.
func (f *Formula) parse(g *expression.Graph, margin *expression.Node) (*expression.Node, error) {
	switch f.Link {
	case "log":
		return g.Parse(f.Expression, margin, g.Call(linalg.OpExp, margin))
	case "logit":
		return g.Parse(f.Expression, margin, g.Call(expression.Sigmoid, margin))
	}
	return g.Parse(f.Expression, margin, margin)
}

// Check returns what is wrong with the expression, whatever the data.
func (f *Formula) Check() error {
	g := expression.NewGraph()
	switch loss, err := f.parse(g, g.Margin); {
	case err != nil:
		return err
	case !loss.UsesMargin:
		return errors.New("does not depend on the prediction, so there is nothing to learn; use prediction or margin in it")
	case !loss.UsesLabel:
		return errors.New("does not depend on the label, so the null model diverges or is the best model; use label in it")
	}
	return nil
}

// ShiftInvariant reports whether the loss depends only on the difference of margin and label, so that an offset may be
// subtracted from the labels.
func (l Loss) ShiftInvariant() bool {
	return l.Labels == Numbers && (l.Formula == nil || l.Formula.satisfies((*expression.Node).ShiftInvariant))
}

// IsLeastSquares reports whether the loss is a multiple of the squared error, which is trained as half of it.
func (l Loss) IsLeastSquares() bool {
	return l.Name == "squared" && (l.Formula == nil || l.Formula.satisfies((*expression.Node).IsSquaredError))
}

func (f *Formula) satisfies(property func(*expression.Node) bool) bool {
	g := expression.NewGraph()
	loss, err := f.parse(g, g.Margin)
	return err == nil && property(loss)
}

package predict

import (
	"context"
	"encoding/json"
	"fmt"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/method/custom"
	"parley/method/models"
	"parley/predict/recommend"
	"parley/trainer"
)

// OutputKind is the type of a model's predictions.
type OutputKind int

// The outputs of models.
const (
	Number OutputKind = iota // a probability or a mean
	Class
	Vector // a number for each component, such as a topic
	Items  // a list of recommendations
	Named  // the outputs of the user's own model, each a number or an array
)

// Scorer computes predictions from feature rows.
type Scorer struct {
	Stored     *artifact.Model
	Job        *job.Job
	Output     OutputKind
	Classes    []string // the labels of the classes, formatted for output
	ClassNames []string // the values in the data that the classes stand for, or nil: see artifact.ClassNames
	Dim        int      // the length of a Vector
	Component  string   // what an element of a Vector is called, such as "topic"
	// Threshold is the decision threshold of a binary classifier, or nil if the model stores none. See
	// artifact.Model.DecisionThreshold.
	Threshold *float64
	// Recommender is nil unless Output is Items. Such a model has Recommend in place of Score.
	Recommender *recommend.Model
	// Outputs are nil unless Output is Named. Such a model contains code, and needs AllowExec and Close.
	Outputs []usermodel.Output
	// Target is nil unless this is one of the Targets of such a model.
	Target *Target
	// Method is nil unless this is a result of ForMethod or Towers.
	Method *usermodel.Method
	// OnPrint, unless it is nil, gets each line that the model's code prints, from any goroutine. It must be set before the
	// Scorer is used.
	OnPrint func(line string)

	program             *custom.Saved // nil unless Output is Named, and then model is nil
	targets             []*Target
	whole               *Scorer  // the model that has Target
	quotedOutputs       []string // the names of Outputs in JSON
	allowsExec          bool
	isQuery             bool // this is the first result of Towers
	model               trainer.Model
	classifier          models.Classifier  // nil unless each class has a probability
	transformer         models.Transformer // nil unless Output is Vector
	parameters          parameters
	centers             *scaling.RowScaler
	quoted, quotedNames []string // Classes and ClassNames in JSON
}

// NewScorer reads the parameters of a model, unless it is large. The caller has verified its hashes.
func NewScorer(stored *artifact.Model) (*Scorer, error) {
	j, err := stored.MadeBy()
	if err != nil {
		return nil, err
	}
	s := &Scorer{Stored: stored, Job: j, Classes: stored.Classes(), Threshold: stored.Threshold, centers: scaling.Centering(stored.Centers)}
	if kind.Of(stored.Kind).Recommends {
		s.Output = Items
		s.Recommender, err = recommend.Open(stored)
		return s, err
	}
	if kind.Of(stored.Kind).RunsCode {
		return s, s.openProgram()
	}
	if s.model, err = models.Open(stored, j); err != nil {
		return nil, err
	}
	if s.parameters, err = openParameters(stored); err != nil {
		return nil, err
	}
	if s.model, err = s.parameters.adapt(s.model); err != nil {
		return nil, err
	}
	if stored.TellsClasses() {
		s.classifier, _ = s.model.(models.Classifier)
	}
	s.transformer, _ = s.model.(models.Transformer)
	switch {
	case s.transformer != nil:
		s.Output = Vector
		s.Dim, s.Component = s.transformer.Dim(), j.Model.About().Component
	case s.classifier != nil && !j.Model.ExpectedLabel, kind.Of(stored.Kind).Loss("").Margins:
		s.Output = Class
	}
	s.ClassNames = artifact.ClassNames(j.Data.Label, s.Classes)
	s.quoted, s.quotedNames = quoteAll(s.Classes), quoteAll(s.ClassNames)
	return s, nil
}

func quoteAll(names []string) (quoted []string) {
	for _, name := range names {
		text, _ := json.Marshal(name) // marshaling a string never fails
		quoted = append(quoted, string(text))
	}
	return quoted
}

// HasProbabilities reports whether the model gives a probability for each class.
func (s *Scorer) HasProbabilities() bool { return s.classifier != nil }

// DescribeOutput describes the model's predictions, for messages.
func (s *Scorer) DescribeOutput() string {
	switch {
	case s.Output == Vector:
		return fmt.Sprintf("a vector of %d %ss", s.Dim, s.Component)
	case s.Output == Named:
		return describeOutputs(s.Outputs)
	case s.Output == Items:
		return "the best items for a user"
	case s.Job.Model.RowLoss().Ranks:
		return "a score for ranking"
	case s.Job.Model.ExpectedLabel:
		return "a number"
	case s.HasProbabilities():
		return "the most probable class"
	case s.Output == Class:
		return "one of two classes"
	case s.Job.Model.RowLoss().Labels != objective.TwoClasses:
		return "a number"
	case len(s.Classes) == 2:
		return "the probability of the class " + s.quoted[1]
	}
	return "a probability"
}

// CheckValues returns the first row with values that the model's kind does not accept, such as negative counts, and a
// param.Invalid error that says why.
func CheckValues(m *artifact.Model, rows *batch.CSR) (row int, err error) {
	if kind.Of(m.Kind).Values == kind.AnyValues {
		return 0, nil
	}
	row, column, value := rows.FirstNegative()
	if row < 0 {
		return 0, nil
	}
	return row, param.Errorf(param.Invalid, "feature %d has the negative value %g, but an %s model needs values of 0 or more", column+1, value, m.Kind)
}

// Score sets dst to the predictions for some rows. It adds the probabilities of all classes if they are asked for
// and the model has them. It fails only for a large model whose files have been changed, with param.Corrupt, and
// for a model that contains code: see CheckExec.
func (s *Scorer) Score(dst *Scores, rows *batch.CSR, probabilities bool) error {
	return s.ScoreContext(context.Background(), dst, rows, probabilities)
}

// ScoreContext is Score with a context, whose end stops the wait for a model's code. Other models ignore it.
func (s *Scorer) ScoreContext(ctx context.Context, dst *Scores, rows *batch.CSR, probabilities bool) error {
	s.reset(dst, rows)
	if s.Output == Named {
		return s.scoreNamed(ctx, dst, rows)
	}
	return s.parameters.with(s.centers.ApplyIn(&dst.centered, rows), func(rows *batch.CSR, weights []float32) { s.score(dst, rows, weights, probabilities) })
}

func (s *Scorer) score(dst *Scores, rows *batch.CSR, weights []float32, probabilities bool) {
	switch {
	case s.Output == Vector:
		dst.Vectors = s.transformer.Transform(dst.Vectors, rows, weights)
	case s.classifier != nil:
		dst.Classes = s.classifier.PredictClasses(dst.Classes, rows, weights)
		if probabilities {
			dst.Probabilities = s.classifier.Probabilities(dst.Probabilities, rows, weights)
		}
		if s.Output == Number { // the expected label
			dst.Numbers = s.model.(models.Predictor).Predict(dst.Numbers, rows, weights)
		}
	default:
		dst.Numbers = s.model.(models.Predictor).Predict(dst.Numbers, rows, weights)
		if s.Output == Class {
			dst.classify()
		}
	}
}

// ScoreProbabilities sets dst to the probabilities of all classes, which the model must have. It saves the pass that
// chooses each row's class, so AppendText is the only way to write them.
func (s *Scorer) ScoreProbabilities(dst *Scores, rows *batch.CSR) error {
	s.reset(dst, rows)
	return s.parameters.with(s.centers.ApplyIn(&dst.centered, rows), func(rows *batch.CSR, weights []float32) {
		dst.Probabilities = s.classifier.Probabilities(dst.Probabilities, rows, weights)
	})
}

// reset prepares dst for the predictions of rows, and reuses its memory.
func (s *Scorer) reset(dst *Scores, rows *batch.CSR) {
	*dst = Scores{Numbers: dst.Numbers[:0], Classes: dst.Classes[:0], Vectors: dst.Vectors[:0], Probabilities: dst.Probabilities[:0],
		Rows: rows.Rows(), output: s.Output, threshold: s.Threshold, offset: s.Stored.LabelOffset, names: s.Classes, quoted: s.quoted,
		quotedNames: s.quotedNames, calibration: s.Stored.Intervals, horizons: dst.horizons[:0],
		centered: dst.centered, outputs: s.Outputs, quotedOutputs: s.quotedOutputs}
	dst.setHorizons(rows)
}

package evaluate

// This file measures predictions that are stored beside the labels, for Options.Predictions. The model then only says
// how labels are read and which metrics apply.

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
	"parley/predict"
	"parley/predict/offline"
)

// storedForm is what stored predictions are.
type storedForm int

const (
	storedNumbers       storedForm = iota // means, quantiles, scores, or probabilities of the positive class
	storedClasses                         // labels of classes
	storedProbabilities                   // a column with the probability of each class
	storedExpected                        // the expected label of two classes, which implies their probabilities
)

// classMetrics are the metrics that need no more than the predicted class.
var classMetrics = []string{"accuracy", "weighted_accuracy", "precision", "recall", "f1", "mean_label"}

const (
	// leastProbability replaces smaller ones, so that one certain but wrong prediction leaves the log loss finite. It
	// is also the probability of a class that the model lacks.
	leastProbability = 1e-15
	// sumTolerance is by how much the probabilities of a row may miss 1, for each class. It allows rounding to two
	// digits.
	sumTolerance = 0.005
)

// storedPredictions reads the predictions of a dataset. It is immutable.
type storedPredictions struct {
	model     *predict.Scorer
	form      storedForm
	names     []string // the columns
	columns   []int    // their positions in Batch.Cells
	objective *objective.Objective
	classes   map[string]int // by their spellings
	numbers   map[float64]int
}

// checkStored rejects the models and options that stored predictions cannot be measured with.
func (o *Options) checkStored(model *predict.Scorer) error {
	_, isPattern := o.probabilityColumns(model)
	switch {
	case model.Output == predict.Items || model.Output == predict.Vector:
		return param.Errorf(param.Invalid, "--predictions needs a model that predicts a label, but this %s model "+
			"predicts %s: omit the flag, and evaluate the model itself on the new rows",
			model.Stored.Kind, model.DescribeOutput())
	case o.Against != nil || o.Importance:
		return param.Errorf(param.Invalid, "--against and --importance need to run a model on the features, which "+
			"--predictions does not: omit them, and compare stored predictions with --by")
	case o.Unlabeled:
		return param.Errorf(param.Invalid, "--predictions needs labels, and measures no drift: omit it, or --unlabeled")
	case isPattern && (!model.HasProbabilities() || model.Output != predict.Class):
		return param.Errorf(param.Invalid, "--predictions %s names the probabilities of several classes, but this "+
			"%s model predicts %s: name one column", o.Predictions, model.Stored.Kind, model.DescribeOutput())
	}
	return nil
}

// probabilityColumns returns the column of each class, if Options.Predictions has a * that stands for their labels.
func (o *Options) probabilityColumns(model *predict.Scorer) (names []string, isPattern bool) {
	if !strings.Contains(o.Predictions, "*") {
		return nil, false
	}
	for _, class := range model.Classes {
		names = append(names, strings.Replace(o.Predictions, "*", class, 1))
	}
	return names, true
}

// storedColumns returns the columns that have the predictions, or nil if the model computes them.
func (o *Options) storedColumns(model *predict.Scorer) []string {
	if names, isPattern := o.probabilityColumns(model); isPattern || o.Predictions == "" {
		return names
	}
	return []string{o.Predictions}
}

func newStoredPredictions(ctx context.Context, m *subject, o *Options) (*storedPredictions, error) {
	s := &storedPredictions{model: m.Scorer, names: o.storedColumns(m.Scorer),
		objective: m.Job.Model.Objective(m.Stored.Labels)}
	for _, name := range s.names {
		s.columns = append(s.columns, slices.Index(m.data.Keep(), name))
	}
	if label, _, _ := m.data.Data().Transform().Targets(); slices.Contains(s.names, label) {
		return nil, param.Errorf(param.Invalid, "--predictions: %s is the label: name the column of the predictions",
			table.Quote(label))
	}
	s.indexClasses()
	var err error
	switch {
	case len(s.names) > 1:
		s.form = storedProbabilities
	case m.Job.Model.ExpectedLabel && s.objective.Labels == objective.TwoClasses:
		s.form = storedExpected
	case m.Job.Model.ExpectedLabel: // the probabilities of more classes do not follow from their mean
		s.objective = objective.Of("squared").New(objective.Settings{})
	case m.Target != nil:
	case m.Output == predict.Class:
		s.form = storedClasses
	case s.objective.Labels == objective.TwoClasses:
		s.form, err = s.formOfFirstRows(ctx, m.data)
	}
	if err == nil && s.form == storedClasses && o.Threshold != nil {
		err = param.Errorf(param.Invalid,
			"--threshold needs probabilities, but the column %s has classes: omit the flag",
			table.Quote(o.Predictions))
	}
	return s, err
}

// indexClasses lists the ways in which tools write the classes: as 1 or 1.0, as true or True, or by the name that
// data.label.map has replaced. The model's own spelling comes last, so that it wins.
func (s *storedPredictions) indexClasses() {
	s.classes = map[string]int{}
	s.numbers = map[float64]int{}
	for k, name := range s.model.ClassNames {
		s.classes[name] = k
	}
	for k, class := range s.model.Classes {
		if x, ok := decimal.Float64([]byte(class)); ok && math.Abs(x) < 1<<53 { // larger codes may share a float
			s.numbers[x] = k
		}
		if len(s.model.Classes) == 2 {
			for _, other := range feature.Spellings(class) {
				s.classes[other] = k
			}
		}
	}
	for k, class := range s.model.Classes {
		s.classes[class] = k
	}
}

func (s *storedPredictions) classOf(text []byte) (class int, ok bool) {
	if class, ok = s.classes[string(text)]; ok {
		return class, true
	}
	x, isNumber := decimal.Float64(text)
	class, ok = s.numbers[x]
	return class, ok && isNumber
}

// formOfFirstRows tells whether the predictions of a binary classifier are probabilities or classes. They are classes
// if all those in the first batch that has any are. A later row of the other form is a bad row.
func (s *storedPredictions) formOfFirstRows(ctx context.Context, data *offline.Dataset) (storedForm, error) {
	var classes, others int
	for _, u := range data.Units(offline.BatchRows) {
		_, err := data.Read(ctx, u, func(b *offline.Batch) error {
			c := &b.Cells.Columns[s.columns[0]]
			for row := range b.Cells.Rows {
				text := c.AppendText(nil, row)
				if _, ok := s.classOf(text); ok {
					classes++
				} else if _, isNumber := decimal.Float64(text); isNumber {
					others++
				}
			}
			return nil
		})
		if err != nil || others > 0 {
			return storedNumbers, err
		}
		if classes > 0 {
			return storedClasses, nil
		}
	}
	return storedNumbers, nil
}

// storedRow is the parsed prediction of a row. Its form says which fields are set.
type storedRow struct {
	margin        float64
	expected      float64
	class         int
	probabilities []float64
}

// outcomes appends the outcomes of a batch to dst. It calls reject for each row whose prediction cannot be used, unless
// the row is bad already. The outcomes of such rows mean nothing.
func (s *storedPredictions) outcomes(dst []metric.Outcome, b *offline.Batch, threshold float64,
	reject func(row int, reason error)) []metric.Outcome {
	parsed := make([]storedRow, b.Features.Rows())
	for i := range parsed {
		row, err := s.parse(&b.Cells, i)
		if err == nil {
			parsed[i] = row
		} else if b.BadRow(i) == nil {
			reject(i, err)
		}
	}
	if s.form == storedClasses {
		threshold = 0 // of the margins that observe gives to two classes
	}
	observe := func(rows *batch.CSR, into *metric.Summary) { s.observe(into, rows, parsed) }
	return s.model.OutcomesOf(dst, &b.Features, threshold, observe)
}

func (s *storedPredictions) parse(cells *table.Batch, i int) (row storedRow, err error) {
	switch s.form {
	case storedNumbers:
		row.margin, err = s.parseMargin(cells, i)
	case storedClasses:
		row.class, err = s.parseClass(cells, i)
	case storedExpected:
		row.expected, row.margin, err = s.parseExpected(cells, i)
	default:
		row.probabilities, err = s.parseProbabilities(cells, i)
		row.class = linalg.Largest(row.probabilities)
	}
	return row, err
}

// cell returns the text of a row in one of the columns.
func (s *storedPredictions) cell(dst []byte, cells *table.Batch, column, row int) ([]byte, error) {
	c := &cells.Columns[s.columns[column]]
	if c.IsMissing(row) {
		return nil, fmt.Errorf("the prediction %s is missing: leave the row out with --where or --max-bad-rows",
			s.names[column])
	}
	return c.AppendText(dst, row), nil
}

func (s *storedPredictions) parseNumber(cells *table.Batch, column, row int, isProbability bool) (float64, error) {
	var room [32]byte
	text, err := s.cell(room[:0], cells, column, row)
	if err != nil {
		return 0, err
	}
	switch x, ok := decimal.Float64(text); {
	case isProbability && !(ok && 0 <= x && x <= 1):
		return 0, fmt.Errorf("the prediction %s is %s: give a probability from 0 to 1", s.names[column],
			table.Quote(text))
	case !ok || !(math.Abs(x) <= math.MaxFloat32):
		return 0, fmt.Errorf("the prediction %s is %s: give a finite number", s.names[column], table.Quote(text))
	default:
		return x, nil
	}
}

// parseMargin returns the margin that gives a row's prediction, since losses are functions of margins.
func (s *storedPredictions) parseMargin(cells *table.Batch, row int) (float64, error) {
	link := s.objective.Link
	if s.model.Target != nil { // its predictions are margins
		link = objective.Of("squared").Link
	}
	x, err := s.parseNumber(cells, 0, row, link == objective.Logit)
	switch {
	case err != nil:
		return 0, err
	case link == objective.Logit:
		return logOdds(x), nil
	case link == objective.Log && x <= 0:
		return 0, fmt.Errorf("the prediction %s is %v, for which the deviance is undefined: give a number above 0, "+
			"without rounding it", s.names[0], x)
	case link == objective.Log:
		return linalg.Log(x), nil
	}
	return x - s.model.Stored.LabelOffset, nil
}

// parseExpected returns an expected label, and the margin of the probability that it stands for.
func (s *storedPredictions) parseExpected(cells *table.Batch, row int) (expected, margin float64, err error) {
	expected, err = s.parseNumber(cells, 0, row, false)
	low := float64(s.model.Stored.Labels[0])
	high := float64(s.model.Stored.Labels[1])
	if err == nil && (float32(expected) < float32(low) || float32(expected) > float32(high)) {
		err = fmt.Errorf("the prediction %s is %v: give a number from %v to %v", s.names[0], expected, low, high)
	}
	return expected, logOdds((expected - low) / (high - low)), err
}

// logOdds returns the margin of a probability. Rounding must not give a margin whose probability is higher, since that
// would move a stored 0.3 out of the calibration bin that ends there. The error is a few units of the last place.
func logOdds(p float64) float64 {
	margin := linalg.Log(max(p, leastProbability) / max(1-p, leastProbability))
	for step := 0; step < 16 && linalg.Sigmoid(margin) > p; step++ {
		margin = math.Nextafter(margin, math.Inf(-1))
	}
	return margin
}

func (s *storedPredictions) parseClass(cells *table.Batch, row int) (int, error) {
	text, err := s.cell(nil, cells, 0, row)
	if err != nil {
		return 0, err
	}
	class, ok := s.classOf(text)
	if !ok {
		return 0, fmt.Errorf("the prediction %s is %s: give one of the model's classes (%.200s)",
			s.names[0], table.Quote(text), strings.Join(s.model.Classes, ", "))
	}
	return class, nil
}

func (s *storedPredictions) parseProbabilities(cells *table.Batch, row int) (all []float64, err error) {
	all = make([]float64, len(s.columns))
	for k := range all {
		if all[k], err = s.parseNumber(cells, k, row, true); err != nil {
			return all, err
		}
	}
	if sum := linalg.Sum(all); math.Abs(sum-1) > min(0.1, sumTolerance*float64(len(all))) {
		err = fmt.Errorf("the probabilities of the classes sum to %.4g: give ones that sum to 1", sum)
	}
	return all, err
}

// observe gives the metrics some rows with their predictions, as a model's Evaluate does.
func (s *storedPredictions) observe(into *metric.Summary, rows *batch.CSR, parsed []storedRow) {
	if s.form == storedProbabilities || s.form == storedClasses && s.model.HasProbabilities() {
		s.observeMulticlass(into, rows, parsed)
		return
	}
	scored := objective.NewScored(len(parsed))
	loss := s.objective
	if s.form == storedClasses { // two classes are the margins -1 and 1 of a classifier without probabilities
		loss = objective.Of("hinge").New(objective.Settings{PositiveLabel: s.model.Stored.Labels[1]})
	}
	for i, row := range parsed {
		if s.form == storedClasses {
			row.margin = float64(2*row.class - 1)
		}
		scored.Add(rows, i, row.margin)
	}
	loss.Observe(into, scored)
	if s.form == storedExpected {
		expected := buffer.Map(parsed, func(row storedRow) float64 { return row.expected })
		into.AddExpected(expected, rows.Labels, rows.Weights)
	}
}

// observeMulticlass is observe for a model with a probability for each class. All labels are among its classes.
func (s *storedPredictions) observeMulticlass(into *metric.Summary, rows *batch.CSR, parsed []storedRow) {
	classified := metric.MulticlassRows{Weights: rows.Weights}
	for i, row := range parsed {
		actual, _ := slices.BinarySearch(s.model.Stored.Labels, rows.Labels[i])
		loss := 0.0
		if row.probabilities != nil {
			loss = -linalg.Log(max(row.probabilities[actual], leastProbability))
		}
		classified.Actual = append(classified.Actual, actual)
		classified.Predicted = append(classified.Predicted, row.class)
		classified.Losses = append(classified.Losses, loss)
	}
	into.AddClasses(classified)
}

// scoreStored sets the outcomes of a batch from its stored predictions, and counts the unusable ones as bad rows.
func (r *unitReader) scoreStored(b *offline.Batch) error {
	m := r.models[0]
	var notes offline.Notes
	r.outcomes[0] = r.stored.outcomes(r.outcomes[0][:0], b, m.threshold, func(row int, reason error) {
		r.skip[row] = true
		if notes.Bad++; notes.Bad == 1 {
			notes.FirstBad = plan.BadRow{Row: b.Features.FirstRow + int64(row), File: m.data.Path(), Code: "value",
				Reason: reason.Error()}
		}
	})
	return m.data.Merge(&r.rejected, notes)
}

// hasOnlyClasses reports whether the predictions are stored classes. s is nil if the model computes them.
func (s *storedPredictions) hasOnlyClasses() bool { return s != nil && s.form == storedClasses }

// keepClassMetrics deletes the metrics that would need scores.
func keepClassMetrics(all map[string]float64) {
	maps.DeleteFunc(all, func(name string, _ float64) bool { return !slices.Contains(classMetrics, name) })
}

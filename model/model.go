// Package model runs a trained Parley model inside a Go program. Its API is stable.
//
// [Open] loads a model written by parley train. [Model.Predict] takes a raw [Row], applies the same feature
// transform as in training, and returns exactly what parley predict prints for that row. [Model.Recommend] does the
// same for parley recommend. A model of the kind custom contains code: open it with [OpenWith], and call
// [Model.PredictNamed].
//
// A Model is safe for concurrent use. Predicting [Sparse], [Dense] and [Text] rows of numbered features does not
// allocate, except for neural networks.
package model

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/rows/batch"
	"parley/predict"
)

// Model is a trained model. It needs no closing unless it contains code, and its files may be renamed or deleted. A model
// of more than 2²⁴ parameters is mapped into memory: if its files are overwritten, predictions return an error.
type Model struct{ m *predict.Model }

// Open loads the model in dir, which is a job's output directory or its model subdirectory. It verifies the
// checksums of all files. A model that contains code needs [OpenWith].
func Open(dir string) (*Model, error) {
	return OpenWith(dir, Options{})
}

// Kind returns model.kind of the job, such as "logistic".
func (m *Model) Kind() string { return m.m.Stored.Kind }

// SHA256 returns the model hash that parley train printed.
func (m *Model) SHA256() string { return m.m.Stored.SHA256() }

// Fields returns the names of the fields that the model reads, in the order of a [Dense] row. It is nil for a
// model of numbered features.
func (m *Model) Fields() []string {
	if m.m.Sparse {
		return nil
	}
	return slices.Clone(m.m.Order())
}

// Classes returns the class labels. In binary classification the second is the positive class.
func (m *Model) Classes() []string { return slices.Clone(m.m.Classes) }

// Threshold returns the decision threshold that model.threshold has stored in a binary classifier. Above it,
// a probability, or the margin of a hinge model, stands for the positive class.
func (m *Model) Threshold() (threshold float64, ok bool) {
	if m.m.Threshold == nil {
		return 0, false
	}
	return *m.m.Threshold, true
}

// Prediction is the prediction for one row: a number, a class, or both.
type Prediction struct {
	// Value is the predicted number. With a logistic loss it is the probability of the positive class.
	Value float32
	// Class is the predicted label, if the loss is softmax or hinge, or the model has a decision threshold.
	Class string
	// Value64 is Value at full precision. It differs from Value if the labels were large and close together, like
	// timestamps.
	Value64 float64
}

// Predict returns the prediction for a row. If the row is invalid, the error names the field.
func (m *Model) Predict(row Row) (p Prediction, err error) {
	if err := m.checkPredicts(); err != nil {
		return p, err
	}
	err = m.score(row, false, func(s *predict.Scores) { p = m.prediction(s, 0) })
	return p, err
}

// PredictAll appends the prediction for each row to dst. It is several times as fast as a call of Predict for each. If
// a row is invalid, the error names it and the field, and dst is returned as it was. As in a file, a row of [Fields] may
// omit a field that another row has, which is then missing.
func (m *Model) PredictAll[R Row](dst []Prediction, rows []R) ([]Prediction, error) {
	if err := m.checkPredicts(); err != nil {
		return dst, err
	}
	c := m.newScratch()
	defer c.release()
	all := slices.Grow(dst, len(rows))
	for i, row := range rows {
		c.setRow(m.m, row)
		if err := c.rows.End(); err != nil {
			return dst, err
		}
		take := c.rows.Batch
		if i == len(rows)-1 {
			take = c.rows.Last
		} else if !c.rows.Full() {
			continue
		}
		features, err := take()
		if err != nil {
			return dst, err
		}
		if bad, err := m.scoreBatch(c, features, false); err != nil && bad >= 0 {
			return dst, fmt.Errorf("row %d: %w", int(features.FirstRow)+bad+1, err)
		} else if err != nil {
			return dst, err
		}
		for at := range c.scores.Rows {
			all = append(all, m.prediction(&c.scores, at))
		}
	}
	return all, nil
}

// checkPredicts returns an error unless the model's predictions are of the type Prediction.
func (m *Model) checkPredicts() error {
	switch m.m.Output {
	case predict.Vector:
		return fmt.Errorf("an %s model makes no predictions: use Transform to get document vectors", m.Kind())
	case predict.Items:
		return fmt.Errorf("an %s model ranks items: use Recommend", m.Kind())
	case predict.Named:
		return fmt.Errorf("this %s model predicts %s: use PredictNamed", m.Kind(), m.m.DescribeOutput())
	}
	return nil
}

// prediction returns that of one row of a batch.
func (m *Model) prediction(s *predict.Scores, row int) (p Prediction) {
	if m.m.Output == predict.Class || s.Decided() {
		p.Class = s.Class(row)
	}
	if m.m.Output != predict.Class {
		p.Value64 = s.Number(row)
		p.Value = float32(p.Value64)
	}
	return p
}

// Interval returns the bounds between which the label of a row falls with the given probability, such as 0.9, as
// parley predict --interval does. The model must be a regression that was trained with data.holdout or data.test.
func (m *Model) Interval(row Row, coverage float64) (lower, upper float64, err error) {
	if err := m.m.CheckInterval(coverage); err != nil {
		return 0, 0, err
	}
	err = m.score(row, false, func(s *predict.Scores) {
		s.Interval = coverage
		lower, upper = s.Bounds(0)
	})
	return lower, upper, err
}

// Probabilities appends the probability of each of the [Model.Classes] to dst. The loss must be softmax.
func (m *Model) Probabilities(dst []float32, row Row) ([]float32, error) {
	if !m.m.HasProbabilities() {
		return dst, fmt.Errorf("this %s model has no per-class probabilities: it predicts %s", m.Kind(), m.m.DescribeOutput())
	}
	err := m.score(row, true, func(s *predict.Scores) { dst = append(dst, s.Probabilities...) })
	return dst, err
}

// Transform appends the topic vector of a document to dst, as parley transform prints it. It requires a topic
// model.
func (m *Model) Transform(dst []float32, row Row) ([]float32, error) {
	if m.m.Output != predict.Vector {
		return dst, fmt.Errorf("a %s model has no topics: use Predict", m.Kind())
	}
	err := m.score(row, false, func(s *predict.Scores) {
		dst = linalg.AppendSingles(dst, s.Vectors)
	})
	return dst, err
}

// scratch holds the reusable buffers of one prediction.
type scratch struct {
	rows       *predict.RowEncoder
	scores     predict.Scores
	name, text []byte
}

var scratchPool = sync.Pool{New: func() any { return &scratch{text: make([]byte, 0, 64)} }}

// newScratch returns buffers without any rows. The caller releases them.
func (m *Model) newScratch() *scratch {
	c := scratchPool.Get().(*scratch)
	c.rows = m.m.Rows()
	return c
}

func (c *scratch) release() {
	c.rows.Release()
	c.rows = nil
	scratchPool.Put(c)
}

// score computes the scores of a row and passes them to use.
func (m *Model) score(row Row, probabilities bool, use func(*predict.Scores)) error {
	c := m.newScratch()
	defer c.release()
	c.setRow(m.m, row)
	features, err := c.rows.One()
	if err != nil {
		return err
	}
	if _, err := m.scoreBatch(c, features, probabilities); err != nil {
		return err
	}
	use(&c.scores)
	return nil
}

// scoreBatch sets c.scores to the scores of some rows. With an error, bad is the row that has caused it, or -1.
func (m *Model) scoreBatch(c *scratch, features *batch.CSR, probabilities bool) (bad int, err error) {
	if probabilities {
		err = m.m.ScoreProbabilities(&c.scores, features)
	} else {
		err = m.m.Score(&c.scores, features, false)
	}
	if err != nil {
		return -1, err
	}
	if bad, err := predict.CheckValues(m.m.Stored, features); err != nil {
		return bad, err
	}
	if bad := c.scores.Overflow(); bad >= 0 {
		return bad, errors.New("the prediction overflows 32-bit floats: check the row for extremely large values")
	}
	return -1, nil
}

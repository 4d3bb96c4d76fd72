// Package model predicts with a model of Parley inside a Go program. It is the one Go API of Parley that
// is promised to stay.
//
// [Open] reads a model that parley train has written. [Model.Predict] takes a raw [Row], makes features of
// it as training did, and returns what parley predict prints for that row, to the last digit.
//
// Any number of goroutines may use a Model at once. [Sparse], [Dense] and [Text] rows of numbered features are
// predicted without allocation, except by neural networks.
package model

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"parley/predict"
)

// Model is a trained model. All of it is in memory, so it needs no closing, and its files may change.
type Model struct{ m *predict.Model }

// Open reads the model in a folder: the output of a job, or the folder model in it. It checks all files
// against their hashes.
func Open(dir string) (*Model, error) {
	m, err := predict.Open(dir)
	if err != nil {
		return nil, err
	}
	return &Model{m}, nil
}

// Kind returns model.kind of the job, such as "logistic".
func (m *Model) Kind() string { return m.m.Stored.Kind }

// SHA256 returns the hash that parley train has printed.
func (m *Model) SHA256() string { return m.m.Stored.SHA256() }

// Fields returns the names of the fields that the model reads, in the order of a [Dense] row. It is nil for a
// model of numbered features.
func (m *Model) Fields() []string {
	if m.m.Sparse {
		return nil
	}
	return slices.Clone(m.m.Order())
}

// Classes returns the labels of the classes. Of two classes, the second is the positive one.
func (m *Model) Classes() []string { return slices.Clone(m.m.Classes) }

// Prediction is the answer for a row. It has either a number or a class.
type Prediction struct {
	// Value is the predicted number. With a logistic loss it is the probability of the positive class.
	Value float32
	// Class is the predicted label, if the loss is softmax or hinge.
	Class string
	// Value64 is Value with all its digits. It has more than Value where the labels were far from 0
	// and close to each other, as timestamps are.
	Value64 float64
}

// Predict returns the answer for a row. The error names the field that is wrong.
func (m *Model) Predict(row Row) (p Prediction, err error) {
	if m.m.Output == predict.Vector {
		return p, fmt.Errorf("an %s model predicts nothing: use Transform for the vectors of documents", m.Kind())
	}
	err = m.score(row, false, func(s *predict.Scores) {
		if m.m.Output == predict.Class {
			p.Class = s.Class(0)
		} else {
			p.Value64 = s.Number(0)
			p.Value = float32(p.Value64)
		}
	})
	return p, err
}

// Probabilities appends the probability of each of the [Model.Classes] to dst. The loss must be softmax.
func (m *Model) Probabilities(dst []float32, row Row) ([]float32, error) {
	if !m.m.HasProbabilities() {
		return dst, fmt.Errorf("this %s model has no probability for each class: it answers with %s", m.Kind(), m.m.Answers())
	}
	err := m.score(row, true, func(s *predict.Scores) { dst = append(dst, s.Probabilities...) })
	return dst, err
}

// Transform appends the vector of a document to dst, as parley transform prints it. The model must be one of topics.
func (m *Model) Transform(dst []float32, row Row) ([]float32, error) {
	if m.m.Output != predict.Vector {
		return dst, fmt.Errorf("a %s model has no topics: use Predict", m.Kind())
	}
	err := m.score(row, false, func(s *predict.Scores) {
		for _, x := range s.Vectors {
			dst = append(dst, float32(x))
		}
	})
	return dst, err
}

// call is the memory of one prediction.
type call struct {
	rows       *predict.Rows
	scores     predict.Scores
	name, text []byte
}

var calls = sync.Pool{New: func() any { return &call{text: make([]byte, 0, 64)} }}

// score hands the answer for a row to use.
func (m *Model) score(row Row, probabilities bool, use func(*predict.Scores)) error {
	c := calls.Get().(*call)
	c.rows = m.m.Rows()
	defer func() {
		c.rows.Release()
		c.rows = nil
		calls.Put(c)
	}()
	c.give(m.m, row)
	features, err := c.rows.One()
	if err != nil {
		return err
	}
	if probabilities {
		m.m.ScoreProbabilities(&c.scores, features)
	} else {
		m.m.Score(&c.scores, features, false)
	}
	if c.scores.Overflow() >= 0 {
		return errors.New("the answer is beyond the range of 32-bit floats: look for values that are far too large")
	}
	use(&c.scores)
	return nil
}

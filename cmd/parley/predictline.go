package main

import (
	"fmt"
	"slices"

	"parley/internal/batch"
	"parley/internal/display"
	"parley/predict"
)

// lineWriter appends the predictions of rows to dst, a line each. It is safe for concurrent use.
type lineWriter func(dst []byte, rows *batch.CSR) []byte

// linesFor returns the lineWriter for a model.
type linesFor func(*predict.Scorer) (lineWriter, error)

// lineFormat is how predictions are written.
type lineFormat struct {
	json          bool // one object per line, or an array for topic models
	probabilities bool // of all classes
}

// predictions is like lines, but rejects models that make no predictions.
func (f lineFormat) predictions(s *predict.Scorer) (lineWriter, error) {
	switch m := s.Stored; {
	case s.Output == predict.Vector:
		return nil, exit(exitUsage, fmt.Errorf("%s is an %s model, which makes no predictions: use parley transform to get document vectors", m.Dir(), m.Kind))
	case f.probabilities && !s.HasProbabilities():
		return nil, exit(exitUsage, fmt.Errorf("--probabilities requires a multiclass model, and %s is a %s model without class probabilities: omit the flag", m.Dir(), m.Kind))
	}
	return f.lines(s), nil
}

// lines returns the lineWriter for a model's output.
func (f lineFormat) lines(s *predict.Scorer) lineWriter {
	// Labels rarely contain control characters, so check once instead of for every row.
	unsafe := slices.ContainsFunc(s.Classes, func(label string) bool { return display.Escape(label) != label })
	return func(dst []byte, rows *batch.CSR) []byte {
		var scores predict.Scores
		if f.probabilities && !f.json {
			s.ScoreProbabilities(&scores, rows)
		} else {
			s.Score(&scores, rows, f.probabilities)
		}
		for row := range scores.Rows {
			switch {
			case unsafe && f.json:
				dst = append(dst, display.JSON(scores.AppendObject(nil, row))...)
			case unsafe && s.Output == predict.Class && !f.probabilities:
				dst = append(dst, display.Escape(scores.Class(row))...)
			case !f.json:
				dst = scores.AppendText(dst, row, '\t')
			case s.Output == predict.Vector:
				dst = scores.AppendValue(dst, row)
			default:
				dst = scores.AppendObject(dst, row)
			}
			dst = append(dst, '\n')
		}
		return dst
	}
}

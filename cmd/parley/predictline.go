package main

import (
	"fmt"
	"slices"

	"parley/internal/batch"
	"parley/internal/display"
	"parley/predict"
)

// lineWriter appends the predictions of rows to dst, a line each.
type lineWriter func(dst []byte, rows *batch.CSR) []byte

// linesFor returns what writes the lines of rows for a model.
type linesFor func(*predict.Scorer) (lineWriter, error)

// lineForm is how predictions are written.
type lineForm struct {
	json          bool // an object a line, or an array for topics
	probabilities bool // of all classes
}

// predictions is lines for models that predict.
func (f lineForm) predictions(s *predict.Scorer) (lineWriter, error) {
	switch m := s.Stored; {
	case s.Output == predict.Vector:
		return nil, exit(exitUsage, fmt.Errorf("%s is an %s model, which predicts nothing: use parley transform for the vectors of documents", m.Dir(), m.Kind))
	case f.probabilities && !s.HasProbabilities():
		return nil, exit(exitUsage, fmt.Errorf("--probabilities is for models of classes, and %s is a %s model without: leave it out", m.Dir(), m.Kind))
	}
	return f.lines(s), nil
}

// lines returns what writes the answers of a model.
func (f lineForm) lines(s *predict.Scorer) lineWriter {
	var scores predict.Scores
	// Labels with control characters are rare, so others are spared the search for them.
	unsafe := slices.ContainsFunc(s.Classes, func(label string) bool { return display.Escape(label) != label })
	return func(dst []byte, rows *batch.CSR) []byte {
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

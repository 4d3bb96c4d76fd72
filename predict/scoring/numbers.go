package scoring

import (
	"cmp"
	"context"

	"parley/internal/linalg"
	"parley/predict"
	"parley/predict/offline"
)

// NumberScorer scores batches that are in memory, and returns numbers instead of a file. It reuses its memory, so only
// one goroutine at a time may use it.
type NumberScorer struct{ scores predict.Scores }

// Append appends a matrix to numbers, with a row for each of a batch without bad rows. It completes the batch's notes.
// A row has the vector, the probabilities or the bounds of the interval if the options ask for these, and otherwise the
// predicted number or the index of the class. They equal the numbers that [Write] puts into a Parquet file.
func (n *NumberScorer) Append(numbers []float64, model *predict.Model, b *offline.Batch, notes *offline.Notes,
	o Options) ([]float64, error) {
	o.Format = Lines
	_, undefined := predict.CheckValues(model.Stored, &b.Features)
	if err := cmp.Or(o.Check(model.Scorer), undefined); err != nil {
		return nil, err
	}
	scores := &n.scores
	if err := (&scorer{Options: o, model: model}).score(context.Background(), scores, b, notes); err != nil {
		return nil, err
	}
	switch {
	case o.Vectors:
		for _, x := range scores.Vectors {
			numbers = append(numbers, float64(float32(x)))
		}
	case o.Probabilities:
		numbers = linalg.AppendDoubles(numbers, scores.Probabilities)
	case o.Interval != nil:
		for row := range scores.Rows {
			lower, upper := scores.Bounds(row)
			numbers = append(numbers, lower, upper)
		}
	case model.Output == predict.Class:
		for _, class := range scores.Classes {
			numbers = append(numbers, float64(class))
		}
	default:
		for row := range scores.Rows {
			numbers = append(numbers, scores.Number(row))
		}
	}
	return numbers, nil
}

// BatchWarnings returns the warnings of [Write] for so many rows, none of them bad, given the sum of their notes.
func BatchWarnings(model *predict.Model, notes offline.Notes, rows int64, o Options) []string {
	s := &scorer{Options: o, model: model}
	return s.warnOfEmpty(notes.ValueWarnings(model.Stored, model.Transform()), notes.Empty, rows)
}

package predict

import (
	"context"

	"parley/method/custom"
)

// Ranker ranks the items of rows by model.retrieval.
type Ranker = custom.Ranker

// Ranker returns a Ranker for the items of a corpus, which calls each with the words of every good row. The model must
// have model.retrieval.
func (s *Scorer) Ranker(ctx context.Context, corpus func(each func(words []float32)) error) (*Ranker, error) {
	if err := s.CheckExec(); err != nil {
		return nil, err
	}
	return s.program.Ranker(ctx, s.targets, corpus), nil
}

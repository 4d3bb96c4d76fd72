package evaluate

// This file measures model.retrieval of a user's own model. A saved model lacks the items of its training rows, so they
// come from a corpus.

import (
	"context"
	"fmt"

	"parley/internal/artifact"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/offline"
)

// Opener opens some rows for a model. in says which columns they need.
type Opener func(m *artifact.Model, in offline.Input) (*offline.Dataset, error)

// newRankers returns a Ranker for each model that has model.retrieval, if there is a corpus.
func (o *Options) newRankers(ctx context.Context, model *predict.Scorer) (rankers [2]*predict.Ranker, err error) {
	for i, m := range o.Models(model) {
		if o.Corpus == nil || m.Job.Model.Retrieval == nil {
			continue
		}
		rankers[i], err = m.Ranker(ctx, func(each func(words []float32)) error {
			if err := o.scanCorpus(ctx, m, each); err != nil {
				return fmt.Errorf("the corpus: %w", err)
			}
			return nil
		})
		if err != nil {
			return rankers, err
		}
	}
	return rankers, nil
}

// scanCorpus calls each with the words that a model's item method has for the good rows of the corpus.
func (o *Options) scanCorpus(ctx context.Context, m *predict.Scorer, each func(words []float32)) error {
	d, err := o.Corpus(m.Stored, offline.Input{Method: &m.Job.Model.Module.Retrieval.Item})
	if err != nil {
		return err
	}
	defer d.Close()
	d.MaxBadRows = o.MaxBadRows
	isEmpty := true
	_, err = d.Read(ctx, offline.Unit{Rows: d.Rows}, func(b *offline.Batch) error {
		rows := &b.Features
		for i := range rows.Rows() {
			if b.BadRow(i) == nil {
				isEmpty = false
				each(rows.Values[rows.Offsets[i]:rows.Offsets[i+1]])
			}
		}
		return nil
	})
	if err == nil && isEmpty {
		return param.Errorf(param.Invalid, "it has no usable rows: give a table of items")
	}
	return err
}

// ranksOf returns the ranks of some rows of a window, or nil without a Ranker.
func ranksOf(ranker *predict.Ranker, window *batch.CSR, rows []int) ([]int, error) {
	if ranker == nil {
		return nil, nil
	}
	var b batch.CSR
	for _, row := range rows {
		copyRow(&b, window, row)
	}
	return ranker.Ranks(b.Offsets, b.Values)
}

// rankDifferences has the differences between the metrics of retrieval of two models. A rank does not depend on
// its batch, so each row counts as one.
type rankDifferences struct {
	Recall, NDCG metric.Summary
}

// add adds a batch, given the ranks of both models. They must count the same rows.
func (d *rankDifferences) add(own, other []int) error {
	if len(own) != len(other) {
		return param.Errorf(param.Invalid, "--against: the two models rank the items of different rows: compare models "+
			"with the same logistic targets")
	}
	for i := range own {
		recall, ndcg := metric.OfRank(own[i])
		otherRecall, otherNDCG := metric.OfRank(other[i])
		d.Recall.AddBatch(1, recall-otherRecall)
		d.NDCG.AddBatch(1, ndcg-otherNDCG)
	}
	return nil
}

func (d *rankDifferences) merge(next *rankDifferences) error {
	if err := d.Recall.Merge(&next.Recall); err != nil {
		return err
	}
	return d.NDCG.Merge(&next.NDCG)
}

// addTo adds the differences to a comparison, if there are any.
func (d *rankDifferences) addTo(c *Comparison) {
	if rows := d.Recall.Rows; rows > 0 {
		c.Differences["recall_at_10"] = differenceOverBatches(&d.Recall, rows)
		c.Differences["ndcg_at_10"] = differenceOverBatches(&d.NDCG, rows)
	}
}

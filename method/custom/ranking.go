package custom

// This file measures model.retrieval: it ranks the item of each held-out row among the items of the training rows,
// or for a saved model among those of a corpus.

import (
	"context"
	"slices"
	"sync"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/topk"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
	"parley/trainer"
)

// Ranker measures one state of a model. Every trainer has all items, and computes them in the same batches, so the
// sums of an evaluation unit have the same bits on any of them. It is safe for concurrent use.
type Ranker struct {
	compute     methodBatch
	batchRows   int
	dim         int
	query, item methodWords
	targets     []*Target

	// items returns the catalog with its vectors. It computes them at its first call, since a trainer may have only
	// training rows to evaluate.
	items func() (*indexedCatalog, error)
}

type indexedCatalog struct {
	*catalog
	index *topk.Index
}

// newRanker returns nil for a model without model.retrieval. items returns the catalog, given the item method's words.
func newRanker(j *job.Job, targets []*Target, compute methodBatch, items func(methodWords) (*catalog, error)) *Ranker {
	methods, e := j.Model.Module.Retrieval, j.Model.Module.Encoding
	if methods == nil {
		return nil
	}
	r := &Ranker{compute: compute, batchRows: j.Run.Batch, dim: methods.Dim(),
		query: wordsOf(e, &methods.Query), item: wordsOf(e, &methods.Item), targets: targets}
	r.items = sync.OnceValues(func() (*indexedCatalog, error) {
		all, err := items(r.item)
		if err != nil {
			return nil, err
		}
		return r.indexOf(all)
	})
	return r
}

// Ranker returns a Ranker for the distinct items among some rows, which need only the words of the item method. The
// model must have model.retrieval. The Ranker computes with ctx, and reads the rows when it first needs them.
func (s *Saved) Ranker(ctx context.Context, targets []*Target, corpus trainer.RowScanner) *Ranker {
	items := func(of methodWords) (*catalog, error) { return newCatalog(of, corpus) }
	return newRanker(s.job, targets, s.methodBatch(ctx), items)
}

// methodBatch computes methods with the dense tensors of set, and the tables that the servers have.
func (l *Learner) methodBatch(ctx context.Context, servers trainer.ServerClient, set *tensorSet) methodBatch {
	return func(m *usermodel.Method, words []float32, starts []uint32) ([]modelprocess.Output, error) {
		var b modelBatch
		b.set(l.module.Encoding, words, starts)
		tables, err := l.pullTables(ctx, servers, &b)
		if err != nil {
			return nil, err
		}
		request := b.call(l.module.Encoding, m, predictionSeed)
		request.Tables = tables
		var result modelprocess.Result
		err = l.use(ctx, func(p *modelprocess.Process, has *processState) error {
			return has.computeWith(ctx, p, set, request, &result)
		})
		return result.Outputs, err
	}
}

// vectors returns the vectors of a method, given its words of some rows.
func (r *Ranker) vectors(of methodWords, gathered []float32) ([]float32, error) {
	values, err := callRows(r.compute, of.method, of.rows(gathered), r.batchRows)
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// indexOf computes the vectors of all items. It leaves out those that are not finite, as a server would.
func (r *Ranker) indexOf(all *catalog) (*indexedCatalog, error) {
	const blockItems = 4096 // bounds the whole rows that are made at once
	var parts []topk.Part
	for words := range slices.Chunk(all.words, blockItems*len(r.item.positions)) {
		vectors, err := r.vectors(r.item, words)
		if err != nil {
			return nil, err
		}
		var items []uint32
		for vector := range slices.Chunk(vectors, r.dim) {
			number := uint32(len(parts)*blockItems + len(items))
			if !linalg.Finite(vector) {
				number = topk.None
				clear(vector)
			}
			items = append(items, number)
		}
		vector := func(i int) []float32 { return vectors[i*r.dim:][:r.dim] }
		parts = append(parts, topk.Part{Block: topk.NewBlock(r.dim, len(items), vector, nil), Items: items})
	}
	return &indexedCatalog{all, topk.NewIndex(parts)}, nil
}

// Ranks returns, for each of some good rows that count, how many items come before its own, up to metric.Cutoff.
// The words of row i are words[offsets[i]:offsets[i+1]].
func (r *Ranker) Ranks(offsets []uint32, words []float32) (ranks []int, err error) {
	queries, items, err := r.countedRows(offsets, words)
	if err != nil || queries == nil {
		return nil, err
	}
	all, err := r.items()
	if err != nil {
		return nil, err
	}
	queryVectors, err := r.vectors(r.query, queries)
	if err != nil {
		return nil, err
	}
	itemVectors, err := r.vectors(r.item, items)
	if err != nil {
		return nil, err
	}
	var searches []topk.Query
	for vector := range slices.Chunk(queryVectors, r.dim) {
		searches = append(searches, topk.Query{Vector: vector})
	}
	n := len(r.item.positions)
	for i, best := range all.index.Top(searches, metric.Cutoff) {
		ranks = append(ranks, all.rank(best, searches[i].Vector, items[i*n:][:n], itemVectors[i*r.dim:][:r.dim]))
	}
	return ranks, nil
}

// rank returns how many of a query's best items come before an item. One that training has not seen is ranked by its
// own vector, and loses ties.
func (c *catalog) rank(best []topk.Scored, query, item, vector []float32) int {
	if !linalg.Finite(query) || !linalg.Finite(vector) {
		return metric.Cutoff
	}
	number, isKnown := c.find(item)
	score := float32(linalg.DotSingles(query, vector))
	for rank, other := range best {
		if isKnown && other.Item == number || !isKnown && other.Score < score {
			return rank
		}
	}
	if isKnown { // it is not among the best
		return metric.Cutoff
	}
	return len(best)
}

// countedRows returns the words of both methods for the rows that are ranked. If the model has logistic targets, these
// are the rows in which one of their labels is 1.
func (r *Ranker) countedRows(offsets []uint32, words []float32) (queries, items []float32, err error) {
	var labels [][]float32
	for _, t := range r.targets {
		if t.loss.Labels != objective.TwoClasses {
			continue
		}
		own, err := t.Labels(nil, offsets, words)
		if err != nil {
			return nil, nil, err
		}
		labels = append(labels, own)
	}
	for i := range len(offsets) - 1 {
		if labels == nil || slices.ContainsFunc(labels, func(own []float32) bool { return own[i] == 1 }) {
			queries = r.query.gather(queries, words[offsets[i]:])
			items = r.item.gather(items, words[offsets[i]:])
		}
	}
	return queries, items, nil
}

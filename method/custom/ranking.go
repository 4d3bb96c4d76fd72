package custom

// This file measures model.retrieval: it ranks the item of each held-out row among the items of the training rows.

import (
	"context"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/topk"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
	"parley/trainer"
)

// ranker measures one state of a model. Every trainer has all items, and computes them in the same batches, so the
// sums of an evaluation unit have the same bits on any of them. It is safe for concurrent use.
type ranker struct {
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

// newRanker returns nil for a model without model.retrieval. set has the dense tensors.
func (l *Learner) newRanker(ctx context.Context, servers trainer.ServerClient, set *tensorSet, targets []*Target,
	training trainer.RowScanner) *ranker {
	methods, e := l.module.Retrieval, l.module.Encoding
	if methods == nil {
		return nil
	}
	r := &ranker{compute: l.methodBatch(ctx, servers, set), batchRows: l.plan.Job.Run.Batch, dim: methods.Dim(),
		query: wordsOf(e, &methods.Query), item: wordsOf(e, &methods.Item), targets: targets}
	r.items = sync.OnceValues(func() (*indexedCatalog, error) {
		all, err := l.catalog.get(r.item, training)
		if err != nil {
			return nil, err
		}
		return r.indexOf(all)
	})
	return r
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
		request := b.call(l.module.Encoding, m)
		request.Tables = tables
		var result modelprocess.Result
		err = l.use(ctx, func(p *modelprocess.Process, has *processState) error {
			return has.computeWith(ctx, p, set, request, &result)
		})
		return result.Outputs, err
	}
}

// vectors returns the vectors of a method, given its words of some rows.
func (r *ranker) vectors(of methodWords, gathered []float32) ([]float32, error) {
	values, err := callRows(r.compute, of.method, of.rows(gathered), r.batchRows)
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// indexOf computes the vectors of all items. It leaves out those that are not finite, as a server would.
func (r *ranker) indexOf(all *catalog) (*indexedCatalog, error) {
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

// observe adds the rank of each row's item to a summary.
func (r *ranker) observe(into *metric.Summary, b *batch.Block) error {
	queries, items, err := r.countedRows(b)
	if err != nil || queries == nil {
		return err
	}
	all, err := r.items()
	if err != nil {
		return err
	}
	queryVectors, err := r.vectors(r.query, queries)
	if err != nil {
		return err
	}
	itemVectors, err := r.vectors(r.item, items)
	if err != nil {
		return err
	}
	var searches []topk.Query
	for vector := range slices.Chunk(queryVectors, r.dim) {
		searches = append(searches, topk.Query{Vector: vector})
	}
	n := len(r.item.positions)
	for i, best := range all.index.Top(searches, metric.Cutoff) {
		into.AddRank(all.rank(best, searches[i].Vector, items[i*n:][:n], itemVectors[i*r.dim:][:r.dim]))
	}
	return nil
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
	return len(best)
}

// countedRows returns the words of both methods for the rows that are ranked. If the model has logistic targets, these
// are the rows in which one of their labels is 1.
func (r *ranker) countedRows(b *batch.Block) (queries, items []float32, err error) {
	var labels [][]float32
	for _, t := range r.targets {
		if t.loss.Labels != objective.TwoClasses {
			continue
		}
		own, err := t.Labels(nil, b.Offsets, b.Values)
		if err != nil {
			return nil, nil, err
		}
		labels = append(labels, own)
	}
	for i := range b.Rows() {
		if labels == nil || slices.ContainsFunc(labels, func(own []float32) bool { return own[i] == 1 }) {
			queries = r.query.gather(queries, b.Values[b.Offsets[i]:])
			items = r.item.gather(items, b.Values[b.Offsets[i]:])
		}
	}
	return queries, items, nil
}

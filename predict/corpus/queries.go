package corpus

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/predict"
)

// A pass over the corpus answers as many queries as these limits allow, so they bound the memory of SearchAll.
const (
	passElements = 1 << 22 // of the queries' vectors, at 12 bytes each
	passMatches  = 1 << 17
)

// Matches are the documents that were found for some queries, ordered by query and then by rank.
type Matches struct {
	Queries []int64 // the row of the query for each of Found, counted from 1
	Found   []predict.Neighbour
}

// SearchAll finds what Search would for each document of queries, which may be c itself. It reads the vectors of c once
// for each group of queries, and calls emit with the group's matches. Queries without known terms have no matches, and
// are counted in a warning.
func (c *Corpus) SearchAll(ctx context.Context, queries *Corpus, top int, emit func(Matches) error) error {
	if queries == c && c.Cache != nil { // the queries and the first pass would otherwise both compute the vectors
		if err := c.Vectors(ctx, func([]float64) {}); err != nil {
			return err
		}
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	g := queryGroup{corpus: c, top: top, emit: emit}
	err := queries.Vectors(ctx, func(vectors []float64) {
		if err := g.add(ctx, vectors); err != nil {
			fail(err)
		}
	})
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		return err
	}
	if g.empty == g.seen {
		return param.Errorf(param.Invalid, "%s: no query has terms that the model knows: check its format and its columns", queries.Input.Path)
	}
	if g.empty > 0 {
		c.Reader.Warn(fmt.Sprintf("%d of %d queries have no terms that the model knows, or a vector of zeros, and so no similar documents; the first is query %d",
			g.empty, g.seen, g.firstEmpty))
	}
	return g.search(ctx)
}

// queryGroup collects queries until there are enough for a pass over the corpus.
type queryGroup struct {
	corpus *Corpus
	top    int
	emit   func(Matches) error

	rows    []int64
	vectors []float64

	seen, empty, firstEmpty int64 // these include the queries of earlier passes
}

// add takes the vectors of the next queries. If the group is full, it is answered first.
func (g *queryGroup) add(ctx context.Context, vectors []float64) error {
	for v := range slices.Chunk(vectors, g.corpus.Model.Dim) {
		g.seen++
		if linalg.IsZero(v) {
			g.empty, g.firstEmpty = g.empty+1, cmp.Or(g.firstEmpty, g.seen)
			continue
		}
		if len(g.vectors) >= passElements || len(g.rows) > passMatches/g.top {
			if err := g.search(ctx); err != nil {
				return err
			}
		}
		g.rows, g.vectors = append(g.rows, g.seen), append(g.vectors, v...)
	}
	return nil
}

// search answers the queries of the group, and empties it.
func (g *queryGroup) search(ctx context.Context) error {
	search := predict.NewBatchSearch(g.vectors, g.corpus.Model.Dim, g.top)
	if err := g.corpus.Vectors(ctx, search.Add); err != nil {
		return err
	}
	var m Matches
	for i, found := range search.Found() {
		m.Queries = append(m.Queries, slices.Repeat(g.rows[i:i+1], len(found))...)
		m.Found = append(m.Found, found...)
		g.top = max(1, len(found)) // if the corpus has fewer documents than were asked for, later groups can be larger
	}
	g.rows, g.vectors = g.rows[:0], g.vectors[:0]
	return g.emit(m)
}

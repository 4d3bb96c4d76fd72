package serve

// This file has what differs for a user's model with model.retrieval and a corpus. The rows of a search are queries:
// they have the fields of another method than those of a prediction.

import (
	"context"
	"errors"
	"fmt"

	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/corpus"
)

// searchesItems reports whether a signature is a search of items, and not the name of one of the model's outputs.
func (v *version) searchesItems(s signature) bool {
	return s == similar && v.Query != nil && v.OutputIndex(string(s)) < 0
}

// retrieves reports whether the call searches items.
func (c *call) retrieves() bool { return c.version.Query != nil && c.hasOutput(similar) }

// rowModel returns the model that reads and scores the call's rows.
func (c *call) rowModel() *predict.Model {
	if c.retrieves() {
		return c.version.Query
	}
	return c.version.Model
}

// errRetrievesAlone refuses a search of items together with outputs that need other fields.
var errRetrievesAlone = errors.New("similar reads other fields than the model's outputs: request it alone")

// searchItems returns the best items for a row of the current batch.
func (c *call) searchItems(ctx context.Context, features *batch.CSR, row int) ([]corpus.Hit, error) {
	hits, err := c.version.documents.SearchItems(ctx, c.scores.Values(0, row), c.top, c.where, c.sink.Rows.Excluded(row))
	if err != nil {
		return nil, fmt.Errorf("row %d: %w", int(features.FirstRow)+row+1, err)
	}
	return hits, nil
}

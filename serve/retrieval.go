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

// errSearchNotRequested refuses rows that have only the fields of a query as a request for predictions.
var errSearchNotRequested = errors.New(`the rows have no field of an item: to search items, add "params": ` +
	`{"similar": true}, or in the Open Inference Protocol "outputs": [{"name": "similar"}]. To score given items, ` +
	"add their fields")

// isQueryWithoutSearch reports whether the call asks for predictions, which need fields of items, but has none of them.
func (c *call) isQueryWithoutSearch() bool {
	if c.version.Output != predict.Named || c.retrieves() || c.sink.Rows.Count() == 0 {
		return false
	}
	towers := c.version.Job.Model.Module.Retrieval
	if towers == nil {
		return false
	}
	isNeeded := false
	for i, in := range c.sink.Model.Inputs {
		if towers.Item.Reads(in.Name) && !towers.Query.Reads(in.Name) {
			if c.sink.Rows.HasInput(i) {
				return false
			}
			isNeeded = isNeeded || !in.Optional && !in.Rare && !in.HasDefault
		}
	}
	return isNeeded
}

// searchItems returns the best items for a row of the current batch.
func (c *call) searchItems(ctx context.Context, features *batch.CSR, row int) ([]corpus.Hit, error) {
	hits, err := c.version.documents.SearchItems(ctx, c.scores.Values(0, row), c.top, c.where, c.sink.Rows.Excluded(row))
	if err != nil {
		return nil, fmt.Errorf("row %d: %w", int(features.FirstRow)+row+1, err)
	}
	return hits, nil
}

package trainer

import (
	"context"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file has ShardLoaders that wrap another one, to weight, standardize or check its rows as they are loaded.
// datasets chains them.

// mappedShards applies a function to the rows that a ShardLoader returns. The function may use the memory of spare.
type mappedShards struct {
	// ShardLoader loads the original rows, which may be shared and must not be changed.
	ShardLoader
	// apply returns the rows that Load gives in their place.
	apply func(rows *batch.CSR, spare *batch.RowBuffer) (*batch.CSR, error)
}

// Load implements ShardLoader.
func (s mappedShards) Load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	rows, err := s.ShardLoader.Load(ctx, id, spare)
	if err != nil {
		return nil, err
	}
	return s.apply(rows, spare)
}

// withClassWeights applies ClassWeighted to the rows of a loader.
func withClassWeights(shards ShardLoader, labels, weights []float32) ShardLoader {
	return mappedShards{shards, func(shared *batch.CSR, _ *batch.RowBuffer) (*batch.CSR, error) {
		return ClassWeighted(shared, labels, weights), nil
	}}
}

// ClassWeighted returns a shallow copy of rows in which each row's weight is multiplied by that of its class. labels
// has the classes in ascending order, and weights has their weights.
func ClassWeighted(shared *batch.CSR, labels, weights []float32) *batch.CSR {
	rows := *shared
	rows.Weights = make([]float32, len(rows.Labels))
	for i, label := range rows.Labels {
		if k, ok := slices.BinarySearch(labels, label); ok { // bad rows and unseen classes get the weight 0
			// batch.Weight is 1 for rows that have no weights of their own.
			rows.Weights[i] = float32(batch.Weight(shared.Weights, i)) * weights[k]
		}
	}
	return &rows
}

// onlyNonnegative rejects rows with negative values, for the model kinds that are not defined on them.
func onlyNonnegative(shards ShardLoader, manifest *plan.Manifest, kind string) ShardLoader {
	return mappedShards{shards, func(rows *batch.CSR, _ *batch.RowBuffer) (*batch.CSR, error) {
		i, column, value := rows.FirstNegative()
		if i < 0 {
			return rows, nil
		}
		// Find the file of the row, and its number there.
		row := rows.FirstRow + int64(i)
		files := manifest.Files
		for len(files) > 1 && row >= files[0].Rows {
			row = row - files[0].Rows
			files = files[1:]
		}
		return nil, param.Errorf(param.Invalid, "%s: row %d has the negative value %g in feature %d, "+
			"but model.kind %s needs values of 0 or more: correct the data, or use lsi",
			files[0].Path, row+1, value, column+1, kind)
	}}
}

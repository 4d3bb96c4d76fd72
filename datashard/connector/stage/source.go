package stage

import (
	"context"

	"parley/datashard"
	"parley/datashard/connector/lake/catalog"
	"parley/datashard/connector/store"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/plan"
)

// Locate looks up the table of a dataset in its Iceberg catalog.
func Locate(ctx context.Context, s job.Source) (*plan.TableVersion, error) {
	path, err := catalog.Find(ctx, s.Catalog.Full(), s.Table)
	return &plan.TableVersion{Kind: "Iceberg", Records: path}, err
}

// RequestOf returns the request that reads a job's dataset from a database in the given number of parts.
func RequestOf(s *job.Source, parts int) store.Request {
	return store.Request{URL: s.Path, Table: s.Table, Query: s.Query, Select: s.Select, Where: s.Where, Order: s.Order, Parts: parts}
}

// DatasetSource returns the argument of datashard.Open for one dataset of a job's data section.
func DatasetSource(s job.Source, data *job.Data) datashard.Source {
	isTest := data.Test != nil && s.Path == data.Test.Path && s.Path != data.Train.Path
	return datashard.Source{Path: s.Path, Format: s.Format, Version: s.Version, AsOf: s.AsOf, Where: s.Where, Select: s.Select,
		LastPartitions: s.LastPartitions, Pin: s.Pin, Encoding: s.Encoding, Test: isTest,
		Columns: s.Columns, Labels: s.Labels, Vocab: s.Vocab, Classes: data.Train.Labels, Spec: datastats.SpecOf(data)}
}

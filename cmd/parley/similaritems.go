package main

// This file is parley similar for a user's model with model.retrieval.

import (
	"context"

	"github.com/spf13/cobra"

	"parley/internal/job"
	"parley/internal/param"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/corpus"
	"parley/predict/offline"
)

// runItems prints the best items for each row of --queries. consent is the result of codeFlags.apply.
func (o *similarOptions) runItems(c *cobra.Command, model *predict.Scorer, consent error) error {
	query, item, err := model.Towers()
	if err != nil {
		return err
	}
	if o.queries == "" {
		return exit.Usagef("the queries of %s are rows, not texts: give a table of them with --queries",
			model.Stored.Dir())
	}
	if consent != nil {
		return consent
	}
	return o.withDocuments(c, item, func(items *corpus.Corpus) error {
		return withInput(c, (*job.Location)(&o.queries), new(access.StoreRequest), func() error {
			return o.searchItems(c.Context(), items, query)
		})
	})
}

func (o *similarOptions) searchItems(ctx context.Context, items *corpus.Corpus, query *predict.Scorer) error {
	in := o.queriesInput(query.Job.Data.Train.RowFormat(), "")
	in.Method = query.Method
	reader := items.Reader
	reader.Warn = func(text string) { warnf("input", "--queries: %s", text) }
	queries, err := openQueries(ctx, reader, query, in)
	if err != nil {
		return err
	}
	defer queries.Close()
	indexed := &corpus.Corpus{Reader: items.Reader, Model: items.Model, Cache: items.Cache}
	if indexed.Input, err = corpus.ItemsInput(items.Input, items.Model); err != nil {
		return err
	}
	defer indexed.Close()
	snapshot, err := indexed.Snapshot(ctx, nil)
	if err != nil {
		return err
	}
	if snapshot.Unsearchable > 0 {
		warnf("input", "%d of %d items cannot be found, since their vectors have NaN or Inf: "+
			"check them for missing values", snapshot.Unsearchable, snapshot.Documents())
	}
	return o.printAll(ctx, items, "", func(emit func(corpus.Matches) error) error {
		notes, err := snapshot.SearchRows(ctx, queries, query, o.top, emit)
		for _, message := range queries.Warnings(notes) {
			reader.Warn(message)
		}
		return err
	})
}

// openQueries opens rows for the query side of a model. They keep their column exclude if they have one.
func openQueries(ctx context.Context, r offline.Reader, query *predict.Scorer,
	in offline.Input) (*offline.Dataset, error) {
	exclude := predict.ExcludeField.String()
	if query.Method.Reads(exclude) {
		return r.Open(ctx, query.Stored, in)
	}
	// A dataset lists only the columns that are asked for, so only an attempt shows whether it has this one.
	var warnings []string
	quiet := r
	quiet.Warn = func(text string) { warnings = append(warnings, text) }
	keeping := in
	keeping.ListColumn = exclude
	keeping.Keep = []string{exclude}
	rows, notKept := quiet.Open(ctx, query.Stored, keeping)
	if notKept == nil {
		for _, text := range warnings {
			r.Warn(text)
		}
		return rows, nil
	}
	if param.KindOf(notKept) != param.Invalid {
		return nil, notKept
	}
	rows, err := r.Open(ctx, query.Stored, in)
	if err == nil && rows.Data().Schema().Kinds()[exclude] != "" { // it is there, but cannot be read
		rows.Close()
		return nil, notKept
	}
	return rows, err
}

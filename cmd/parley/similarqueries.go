package main

import (
	"bufio"
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"parley/internal/job"
	"parley/internal/report/display"
	"parley/internal/storage/datafile"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/corpus"
	"parley/predict/offline"
)

// checkQueries checks the flags that concern --queries.
func (o *similarOptions) checkQueries() error {
	o.sameRows = o.queries != "" && filepath.Clean(o.queries) == filepath.Clean(o.rows.Path.Full())
	switch {
	case o.queries != "" && o.asJSON && slices.Contains(o.rows.Keep, "query"):
		return exit.Usagef("--keep: the JSON objects have the field query already: rename that column in the data, or omit --json")
	case o.sameRows && o.queriesFormat != "" && o.queriesFormat != o.rows.Format:
		return exit.Usagef("--queries-format: the queries are the corpus: use --format")
	}
	return nil
}

// runQueries is parley similar with --queries, for a topic model.
func (o *similarOptions) runQueries(c *cobra.Command, m *predict.Model, documents *corpus.Corpus) error {
	search := func(queries *corpus.Corpus) error {
		return o.printAll(c.Context(), documents, m.Document(), func(emit func(corpus.Matches) error) error {
			return documents.SearchAll(c.Context(), queries, o.top, emit)
		})
	}
	if o.sameRows {
		return search(documents)
	}
	return withInput(c, (*job.Location)(&o.queries), new(access.StoreRequest), func() error {
		in := o.queriesInput(m.Job.Data.Train.RowFormat(), m.Document())
		queries := &corpus.Corpus{Reader: documents.Reader, Input: in, Model: m.Scorer}
		queries.Reader.Warn = func(text string) { warnf("input", "--queries: %s", text) }
		defer queries.Close()
		return search(queries)
	})
}

// queriesInput returns how to read queries that are not the corpus, given the format of the training data and its
// column of text, if it has one.
func (o *similarOptions) queriesInput(trained, textColumn string) offline.Input {
	in := offline.Input{Path: job.Location(o.queries), Format: o.queriesFormat, LineColumn: textColumn,
		Encoding: o.rows.Encoding}
	known := cmp.Or(in.Format, job.FormatAt(in.Path.Full(), in.Partitions()))
	if known == "" {
		in.Format = o.rows.Format
		// A file in the first three of these formats would have been recognized, and as a document it would be one query.
		ruledOut := slices.Contains([]string{"jsonl", "parquet", "arrow", job.Documents}, cmp.Or(in.Format, trained))
		if head := datafile.Head(in.Path.Full()); textColumn != "" && ruledOut && head != nil && datafile.TypeOf(head) == nil {
			in.Format = "text"
		}
	}
	ofCorpus := cmp.Or(o.rows.Format, job.FormatAt(o.rows.Path.Full(), o.rows.Partitions()), trained)
	if cmp.Or(known, in.Format, trained) == ofCorpus {
		in.Columns, in.HasColumns, in.Vocab = o.rows.Columns, o.rows.HasColumns, o.rows.Vocab
	}
	return in
}

// printAll prints the matches of all queries, each group as soon as search passes it on.
func (o *similarOptions) printAll(ctx context.Context, documents *corpus.Corpus, textColumn string,
	search func(emit func(corpus.Matches) error) error) error {
	out, objects := bufio.NewWriter(os.Stdout), 0
	printObjects := func(found []similarDocument) error {
		for _, d := range found {
			text, err := d.MarshalJSON()
			if err != nil {
				return err
			}
			separator := ","
			if objects == 0 {
				separator = "["
			}
			display.Fprintf(out, "%s\n  %s", separator, display.JSON(text))
			objects++
		}
		return nil
	}
	err := search(func(matches corpus.Matches) error {
		return o.print(ctx, out, documents, matches, textColumn, printObjects)
	})
	if err != nil || !o.asJSON {
		return err
	}
	if objects == 0 {
		display.Fprintf(out, "[")
	}
	display.Fprintf(out, "\n]\n")
	return out.Flush()
}

// checkSingleQuery rejects a binary file as the one query. For a dataset in a text format it only warns, since the words
// of a small one may be what is meant.
func checkSingleQuery(name string, text []byte) error {
	const advice = "use --queries to search for each row of a dataset"
	head := text[:min(len(text), datafile.HeadBytes)]
	t := datafile.TypeOf(head)
	if t != nil && (t.Format != "" || t.Suffix != "" || slices.Contains(text, 0)) {
		return exit.Usagef("%s: is %s, but QUERY must be plain text: %s", name, t.Name, advice)
	}
	if format := cmp.Or(job.FormatOf(name), datafile.FormatOf(head)); format != "" {
		warnf("query_is_text", "%s looks like %s data, but is searched for as one text: %s", name, format, advice)
	}
	return nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/batch"
	"parley/internal/display"
	"parley/internal/explain"
	"parley/predict"
	"parley/predict/offline"
)

// rowFlags adds the flags that describe how to read raw rows.
func rowFlags(c *cobra.Command, rows *predictRows) {
	c.Flags().StringVar(&rows.Format, "format", "", "data format (default: from the file extension, else that of the training data)")
	completeFlag(c, "format", oneOf(datashard.Formats()...))
	c.Flags().StringSliceVar(&rows.Columns, "columns", nil, "comma-separated column names, for csv and tsv files without a header; '' if there is a header (default: as in the training data)")
	c.Flags().StringVar(&rows.Vocab, "vocab", "", "vocabulary file of uci-bow data, if its words or their order differ from the training data")
	storeFlags(c, &rows.store)
}

func transformCommand() *cobra.Command {
	var rows predictRows
	var out string
	var asJSON bool
	c := &cobra.Command{
		Use:   "transform MODEL PATH",
		Short: "Project documents into topic space, one vector per line",
		Long: `Transform reads raw documents, vectorizes them as in training, and writes one vector per line, with
one tab-separated number per topic. For lda these are the shares of the topics, which sum to 1. For
nmf they are the document's row of W. For lsi the vector of a document x is Vᵀx, which is its row of
U·Σ if the model was trained on x. Out-of-vocabulary terms are ignored. A document without known
terms gives zeros, or equal shares for lda, and the number of such documents is reported at the end.
If PATH is -, documents are read from standard input.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the rows cannot be
read.`,
		Example: `  parley transform runs/news articles.jsonl --out vectors.tsv
  parley transform runs/news docword.txt --format uci-bow | head`,
		Args:              exactArgs("MODEL", "PATH"),
		ValidArgsFunction: completeArgs(directories, anyFile),
	}
	rowFlags(c, &rows)
	c.Flags().BoolVar(&asJSON, "json", false, "print one JSON array per line")
	c.Flags().StringVar(&out, "out", "", "output file (default: standard output)")
	c.RunE = runE(func(c *cobra.Command, args []string) error {
		rows.Path, rows.HasColumns = args[1], c.Flags().Changed("columns")
		var all, unknown atomic.Int64
		empty := "0"
		lines := func(s *predict.Scorer) (lineWriter, error) {
			m, line := s.Stored, lineFormat{json: asJSON}.lines(s)
			if m.Kind == "lda" {
				empty = "equal shares"
			}
			return func(dst []byte, rows *batch.CSR) []byte {
				for i := range rows.Rows() {
					if columns, _, _ := rows.Known(i, int(m.Columns)); len(columns) == 0 {
						unknown.Add(1)
					}
				}
				all.Add(int64(rows.Rows()))
				return line(dst, rows)
			}, offline.RequireTopics(m)
		}
		err := withInput(c, &rows.Path, &rows.store, func() error { return predictTo(c.Context(), args[0], rows, lines, out) })
		if unknown.Load() > 0 {
			display.Fprintf(os.Stderr, "parley: %d of %d documents have no terms in the model's vocabulary: their vectors are %s\n", unknown.Load(), all.Load(), empty)
		}
		return err
	})
	return c
}

func topicsCommand() *cobra.Command {
	var asJSON bool
	var top int
	var page string
	corpus := predictRows{}
	c := &cobra.Command{
		Use:   "topics MODEL",
		Short: "List the topics of a model with their top terms",
		Long: `Topics lists the topics of an lda, nmf or lsi model, each with the terms that have the largest
absolute weights. It shows a topic's share of the training data, or for lsi its singular value. With
--corpus it also measures topic coherence, that is, how often these terms co-occur in the documents
of a corpus, as u_mass and npmi averaged over pairs of terms.

With --html it also writes a topic browser: one file that works offline, with a map of the topics,
their terms by relevance and, with --corpus, excerpts of example documents.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the documents
cannot be read.`,
		Example: `  parley topics runs/news
  parley topics runs/news --top 20 --json
  parley topics runs/news --corpus articles.jsonl
  parley topics runs/news --corpus articles.jsonl --html topics.html`,
		Args:              exactArgs("MODEL"),
		ValidArgsFunction: completeArgs(directories),
	}
	c.Flags().IntVar(&top, "top", 10, "number of terms for each topic")
	c.Flags().BoolVar(&asJSON, "json", false, "print a JSON array with an object for each topic")
	c.Flags().StringVar(&corpus.Path, "corpus", "", "documents on which to measure topic coherence, and from which --html takes examples")
	c.Flags().StringVar(&page, "html", "", "also write an interactive topic browser to this file")
	rowFlags(c, &corpus)
	c.RunE = runE(func(c *cobra.Command, args []string) error {
		if top < 1 {
			return exit(exitUsage, errors.New("--top must be at least 1"))
		}
		corpus.HasColumns = c.Flags().Changed("columns")
		m, done, err := openModel(c.Context(), args[0])
		if err != nil {
			return err
		}
		defer done()
		if err := offline.RequireTopics(m); err != nil {
			return err
		}
		topics, err := explain.Topics(m, top)
		if err != nil {
			return err
		}
		analyze := func() error {
			if page != "" {
				return writeTopicPage(c.Context(), page, m, topics, corpus)
			}
			return measureCoherence(c.Context(), m, topics, corpus, func(*batch.CSR) {})
		}
		if corpus.Path != "" {
			err = withInput(c, &corpus.Path, &corpus.store, analyze)
		} else if page != "" {
			err = analyze()
		}
		if err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, topics)
		}
		return printTopics(os.Stdout, topics, corpus.Path != "")
	})
	return c
}

// measureCoherence sets the coherence of the topics, and passes each shard of the corpus to visit.
func measureCoherence(ctx context.Context, m *artifact.Model, topics []explain.Topic, corpus predictRows, visit func(*batch.CSR)) error {
	counter := explain.NewCoherenceCounter(topics)
	err := corpus.eachShard(ctx, m, func(rows *batch.CSR) error {
		counter.Add(rows)
		visit(rows)
		return nil
	})
	for i := range topics {
		topics[i].Coherence = counter.Coherence(i)
	}
	return err
}

func printTopics(out io.Writer, topics []explain.Topic, coherence bool) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	head, weight := "topic\tshare\t", "%.3g %s"
	if topics[0].Triplet != nil {
		head, weight = "topic\tsigma\tresidual\t", "%+.3f %s"
	}
	if coherence {
		head += "u_mass\tnpmi\t"
	}
	display.Fprintln(w, display.Raw(head+"terms"))
	for _, t := range topics {
		if t.Triplet != nil {
			display.Fprintf(w, "%d\t%.6g\t%.1e\t", t.Topic, t.SingularValue, t.Residual)
		} else {
			display.Fprintf(w, "%d\t%.2f%%\t", t.Topic, 100**t.Share)
		}
		switch {
		case coherence && t.Coherence == nil:
			display.Fprintf(w, "-\t-\t")
		case coherence:
			display.Fprintf(w, "%.3f\t%.3f\t", t.Coherence.UMass, t.Coherence.NPMI)
		}
		for i, term := range t.Terms {
			if i > 0 {
				display.Fprintf(w, ", ")
			}
			display.Fprintf(w, weight, term.Weight, printable(term.Feature))
		}
		display.Fprintln(w)
	}
	return w.Flush()
}

func similarCommand() *cobra.Command {
	var rows predictRows
	var asJSON bool
	var top int
	c := &cobra.Command{
		Use:   "similar MODEL CORPUS QUERY",
		Short: "Find the documents of a corpus that are most similar to a query",
		Long: `Similar ranks the documents of CORPUS by their cosine similarity to QUERY in topic space. It prints
the number of each document, counted from 1, and its similarity, highest first. QUERY is a text, the
name of a text file, or - for standard input. Documents without known terms are never returned.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the corpus or
query cannot be read.`,
		Example: `  parley similar runs/news articles.jsonl 'shuttle launch delayed'
  parley similar runs/news articles.jsonl letter.txt --top 3
  echo 'hockey playoffs' | parley similar runs/news articles.jsonl - --json`,
		Args:              exactArgs("MODEL", "CORPUS", "QUERY"),
		ValidArgsFunction: completeArgs(directories, anyFile, anyFile),
	}
	rowFlags(c, &rows)
	c.Flags().IntVar(&top, "top", 10, "number of documents")
	c.Flags().BoolVar(&asJSON, "json", false, "print a JSON array with an object for each document")
	c.RunE = runE(func(c *cobra.Command, args []string) error {
		if top < 1 {
			return exit(exitUsage, errors.New("--top must be at least 1"))
		}
		rows.Path, rows.HasColumns = args[1], c.Flags().Changed("columns")
		text, err := queryText(args[2], c.InOrStdin())
		if err != nil {
			return err
		}
		var found []predict.Neighbour
		if err := withInput(c, &rows.Path, &rows.store, func() (err error) {
			found, err = similar(c.Context(), args[0], rows, text, top)
			return err
		}); err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, found)
		}
		for _, n := range found {
			display.Printf("%d\t%.6f\n", n.Row, n.Cosine)
		}
		return nil
	})
	return c
}

// queryText returns the query as one line, reading it from a file or standard input if it names one.
func queryText(query string, in io.Reader) (string, error) {
	text := []byte(query)
	if query == "-" {
		var err error
		if text, err = io.ReadAll(io.LimitReader(in, 1<<24)); err != nil {
			return "", err
		}
	} else if info, err := os.Stat(query); err == nil && info.Mode().IsRegular() {
		if text, err = os.ReadFile(query); err != nil {
			return "", err
		}
	}
	line := strings.Join(strings.Fields(string(text)), " ")
	if line == "" {
		return "", exit(exitUsage, errors.New("the query is empty: give a text, a file or - for standard input"))
	}
	return line, nil
}

func similar(ctx context.Context, path string, corpus predictRows, query string, top int) ([]predict.Neighbour, error) {
	stored, done, err := openModel(ctx, path)
	if err != nil {
		return nil, err
	}
	defer done()
	if err := offline.RequireTopics(stored); err != nil {
		return nil, err
	}
	m, err := predict.New(stored)
	if err != nil {
		return nil, err
	}
	vector, err := queryVector(m, query)
	if err != nil {
		return nil, err
	}
	search := predict.NewSearch(vector, top)
	err = corpus.read(func(r offline.Reader, in offline.Input) error { return r.Vectors(ctx, m.Scorer, in, search.Add) })
	return search.Found(), err
}

// queryVector returns the vector of a text.
func queryVector(m *predict.Model, query string) ([]float64, error) {
	if m.Document() == "" {
		return nil, exit(exitUsage, fmt.Errorf("%s has no vocabulary, so it cannot vectorize a query: train on text, or on a bag of words with its vocabulary", m.Stored.Dir()))
	}
	rows := m.Rows()
	defer rows.Release()
	rows.Set([]byte(m.Document()), predict.Cell{Text: []byte(query)})
	features, err := rows.One()
	if err != nil {
		return nil, fmt.Errorf("query: %w", err)
	}
	var scores predict.Scores
	m.Score(&scores, features, false)
	if len(features.Columns) == 0 || !slices.ContainsFunc(scores.Vectors, func(x float64) bool { return x != 0 }) {
		return nil, exit(exitUsage, errors.New("the query has no terms in the model's vocabulary: use other words"))
	}
	return scores.Vectors, nil
}

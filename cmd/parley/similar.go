package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/datashard/format"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/report/display"
	"parley/internal/report/explain"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/corpus"
	"parley/predict/offline"
)

// similarOptions are the flags of parley similar.
type similarOptions struct {
	rows   predictRows
	data   dataOptions
	code   codeFlags
	top    int
	asJSON bool

	queries, queriesFormat string
	sameRows               bool // the queries are the corpus
}

func similarCommand() *cobra.Command {
	var o similarOptions
	c := &cobra.Command{
		Use:   "similar MODEL CORPUS [QUERY]",
		Short: "Find the documents of a corpus that are most similar to a query",
		Long: `Similar ranks the documents of CORPUS by their cosine similarity to QUERY in topic space. It prints
the number of each document, counted from 1, and its similarity, highest first. QUERY is a text, the
name of a text file, or - for standard input. Documents without known terms are never returned.
--keep adds columns of the corpus, such as an id or a title. On a terminal it also shows a header,
and each document's path, title and beginning. For a folder of documents, --json has each path, and
--keep path adds it to the lines of a pipe.

With --queries in place of QUERY, each row of a dataset is a query: a text, a sparse row or a row of
a table. Each line then has the number of the query, that of the document, and their similarity. The
dataset may be CORPUS, and a document then also finds itself. Queries without known terms get no
lines, and are counted in a warning.

For a PyTorch module with model.retrieval, CORPUS has the items, and --queries has rows with the
columns of the query method. Items are ranked by the inner product, which --json calls score. A
column exclude of the queries lists the ids of the items that each must not get.

The vectors of the corpus are cached, so further queries are fast until the model or the corpus changes.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the corpus or
query cannot be read.`,
		Example: `  parley similar runs/news articles.jsonl 'shuttle launch delayed'
  parley similar runs/news articles.jsonl letter.txt --top 3 --keep id,title
  parley similar runs/news articles.jsonl --queries articles.jsonl > neighbors.tsv
  parley similar runs/shop items.parquet --queries users.parquet --keep item --allow-exec
  echo 'hockey playoffs' | parley similar runs/news articles.jsonl - --json`,
		Args:              o.checkArgs,
		ValidArgsFunction: completeArgs(directories, anyFile, anyFile),
	}
	rowFlags(c, &o.rows)
	keepFlag(c, &o.rows)
	o.code.add(c)
	o.data.addLimitFlag(c, "corpus vectors and parsed rows")
	c.Flags().IntVar(&o.top, "top", 10, "number of documents for each query")
	c.Flags().StringVar(&o.queries, "queries", "", "search for each row of the dataset at `PATH`, or - for standard input")
	c.Flags().StringVar(&o.queriesFormat, "queries-format", "", "data format of --queries, such as text for a query on each line (default: detected, else as for --format)")
	completeFlag(c, "queries-format", oneOf(format.Names()...))
	c.Flags().BoolVar(&o.asJSON, "json", false, "print a JSON array with an object for each document")
	c.RunE = o.run
	return c
}

func (o *similarOptions) checkArgs(c *cobra.Command, args []string) error {
	switch {
	case o.queries != "" && len(args) == 3:
		return exit.Usagef("give either QUERY or --queries, not both")
	case o.queries != "":
		return exactArgs("MODEL", "CORPUS")(c, args)
	case o.queriesFormat != "":
		return exit.Usagef("--queries-format needs --queries")
	case len(args) == 3: // an empty query is a text like any other
		return exactArgs("MODEL", "CORPUS")(c, args[:2])
	}
	return exactArgs("MODEL", "CORPUS", "QUERY")(c, args)
}

func (o *similarOptions) run(c *cobra.Command, args []string) error {
	if o.top < 1 {
		return exit.Usagef("--top must be at least 1")
	}
	if o.asJSON && slices.ContainsFunc(o.rows.Keep, corpus.IsHitField) {
		return exit.Usagef("--keep: the JSON objects have the fields row and cosine already: rename that column in the data, or omit --json")
	}
	if err := o.data.check(); err != nil {
		return exit.Usagef("%v", err)
	}
	o.rows.setPath(c, args[1])
	if err := o.checkQueries(); err != nil {
		return err
	}
	text, err := o.queryText(c, args)
	if err != nil {
		return err
	}
	scorer, done, err := storage.OpenScorer(c.Context(), args[0])
	if err != nil {
		return err
	}
	defer done()
	consent := o.code.apply(scorer)
	if scorer.Output == predict.Named {
		return o.runItems(c, scorer, consent)
	}
	if err := cmp.Or(explain.RequireTopics(scorer.Stored), consent); err != nil {
		return err
	}
	m, err := scorer.WithSchema()
	if err != nil {
		return err
	}
	return o.withDocuments(c, scorer, func(documents *corpus.Corpus) error {
		if o.queries != "" {
			return o.runQueries(c, m, documents)
		}
		return o.search(c.Context(), m, documents, text)
	})
}

// queryText returns the text of QUERY, or "" with --queries.
func (o *similarOptions) queryText(c *cobra.Command, args []string) (string, error) {
	if o.queries != "" {
		return "", nil
	}
	return queryText(args[2], c.InOrStdin())
}

// similarDocument is a document that was found, with its score and its kept columns.
type similarDocument struct {
	Query  int64 `json:"query,omitempty"` // from 1, with --queries
	Row    int64 `json:"row"`
	names  []string
	values []string // as JSON
}

// MarshalJSON adds the named values to the fields.
func (d similarDocument) MarshalJSON() ([]byte, error) {
	type fields similarDocument // without this method
	text, err := json.Marshal(fields(d))
	for i := 0; err == nil && i < len(d.names); i++ {
		name, _ := json.Marshal(d.names[i]) // marshaling a string never fails
		text = fmt.Appendf(text[:len(text)-1], ",%s:%s}", name, d.values[i])
	}
	return text, err
}

// fileName matches a query that was probably meant as a file: one word that begins like a path, or has the extension of a document.
var fileName = regexp.MustCompile(`(?i)^(\.{0,2}/\S+|~/\S+|\S+\.(txt|text|md|rst|tex|html?|xml|eml|csv|tsv|jsonl?|log|pdf|docx?))$`)

// queryText returns the query as one line, reading it from a file or standard input if it names one.
func queryText(query string, in io.Reader) (string, error) {
	text := []byte(query)
	if query == "-" {
		var err error
		if text, err = io.ReadAll(io.LimitReader(in, 1<<24)); err != nil {
			return "", err
		}
		if err := checkSingleQuery(access.StdinName, text); err != nil {
			return "", err
		}
	} else if info, err := os.Stat(query); err == nil && info.Mode().IsRegular() {
		if text, err = os.ReadFile(query); err != nil {
			return "", err
		}
		if err := checkSingleQuery(query, text); err != nil {
			return "", err
		}
	} else if fileName.MatchString(query) {
		return "", exit.Usagef("%s: no such file: correct the name, or pass the text on standard input (-) to search for these words", query)
	} else if !strings.ContainsAny(query, " \t\n") && strings.ContainsAny(query, "./") {
		warnf("query_is_text", "%s is not a file, so it is searched for as a text", query)
	}
	line := strings.Join(strings.Fields(string(text)), " ")
	if line == "" {
		return "", exit.Usagef("the query is empty: give a text, a file or - for standard input")
	}
	return line, nil
}

// withDocuments calls f with the corpus, as a model reads it.
func (o *similarOptions) withDocuments(c *cobra.Command, model *predict.Scorer, f func(*corpus.Corpus) error) error {
	o.rows.Method = model.Method
	return withInput(c, &o.rows.Path, &o.rows.store, func() error {
		return o.rows.read(func(r offline.Reader, in offline.Input) error {
			documents := &corpus.Corpus{Reader: r, Input: in, Model: model, Cache: o.data.Open(false, warnOfCache)}
			defer documents.Close()
			return f(documents)
		})
	})
}

func (o *similarOptions) search(ctx context.Context, m *predict.Model, documents *corpus.Corpus, query string) error {
	vector, err := queryVector(m, query)
	if err != nil {
		return err
	}
	found, err := documents.Search(ctx, vector, o.top)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(os.Stdout)
	printObjects := func(objects []similarDocument) error { return printJSON(out, objects) }
	return o.print(ctx, out, documents, corpus.Matches{Found: found}, m.Document(), printObjects)
}

// print writes matches, with --json by printObjects, and flushes out. The matches of a single query have no Queries.
func (o *similarOptions) print(ctx context.Context, out *bufio.Writer, documents *corpus.Corpus, matches corpus.Matches,
	textColumn string, printObjects func([]similarDocument) error) error {
	const captionBytes = 256
	found := matches.Found
	rows := buffer.Map(found, func(n predict.Neighbour) int64 { return n.Row - 1 })
	kept, err := documents.Kept(ctx, rows, o.asJSON)
	names := o.rows.Keep
	if err == nil && o.asJSON && !slices.Contains(names, "path") {
		names, err = addPaths(ctx, documents, rows, names, kept)
	}
	switch {
	case err != nil:
		return err
	case o.asJSON:
		names = append([]string{documents.ScoreField()}, names...)
		objects := make([]similarDocument, len(found))
		for i, n := range found {
			score := scoreText(n.Cosine, documents.ScoreField())
			objects[i] = similarDocument{Row: n.Row, names: names, values: append([]string{score}, kept[i]...)}
		}
		for i, query := range matches.Queries {
			objects[i].Query = query
		}
		if err := printObjects(objects); err != nil {
			return err
		}
	case terminalWidth() > 0:
		captions, err := documents.Beginnings(ctx, rows, captionBytes, "path", "title", textColumn)
		if err != nil {
			return err
		}
		names = append([]string{documents.ScoreField()}, names...)
		showSimilar(out, terminalWidth(), matches, names, kept, captions)
	default:
		printSimilar(out, matches, kept)
	}
	return out.Flush()
}

// scoreText returns a score as JSON. That of an item has the digits of a float32.
func scoreText(score float64, field string) string {
	var number any = score
	if field == corpus.ScoreField {
		number = float32(score)
	}
	text, _ := json.Marshal(number) // scores are finite
	return string(text)
}

// printSimilar prints tab-separated lines.
func printSimilar(out io.Writer, matches corpus.Matches, kept [][]string) {
	for i, n := range matches.Found {
		if matches.Queries != nil {
			display.Fprintf(out, "%d\t", matches.Queries[i])
		}
		display.Fprintf(out, "%d\t%.6f", n.Row, n.Cosine)
		for _, value := range kept[i] {
			display.Fprintf(out, "\t%s", value)
		}
		display.Fprintln(out)
	}
}

// addPaths appends each document's path, as JSON, to its kept cells, if the corpus has one file per document. It
// returns the names of the kept columns, including that one.
func addPaths(ctx context.Context, documents *corpus.Corpus, rows []int64, names []string, kept [][]string) ([]string, error) {
	const pathBytes = 4096
	in := documents.Input
	if in.Keep = nil; in.WithPaths(documents.Model.Stored).Keep == nil {
		return names, nil
	}
	paths, err := documents.Beginnings(ctx, rows, pathBytes, "path")
	for i, cells := range paths {
		path, _ := json.Marshal(strings.Join(cells, "")) // marshaling a string never fails
		kept[i] = append(slices.Clip(kept[i]), string(path))
	}
	return append(slices.Clip(names), "path"), err
}

// showSimilar prints a table for a terminal of some width. names are those of the score and of the kept columns.
func showSimilar(out io.Writer, width int, matches corpus.Matches, names []string, kept, captions [][]string) {
	rows := [][]string{slices.Concat([]string{"row"}, names, []string{"document"})}
	for i, n := range matches.Found {
		rows = append(rows, slices.Concat([]string{fmt.Sprint(n.Row), fmt.Sprintf("%.3f", n.Cosine)}, kept[i], captions[i]))
	}
	if matches.Queries != nil {
		rows[0] = slices.Insert(rows[0], 0, "query")
	}
	for i, query := range matches.Queries {
		rows[i+1] = slices.Insert(rows[i+1], 0, fmt.Sprint(query))
	}
	showTable(out, width, rows)
}

// queryVector returns the vector of a text.
func queryVector(m *predict.Model, query string) ([]float64, error) {
	if m.Document() == "" {
		return nil, exit.Usagef("%s has no vocabulary, so it cannot vectorize a query: give rows with --queries, or train on text, or on a bag of words with its vocabulary", m.Stored.Dir())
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
	if len(features.Columns) == 0 || linalg.IsZero(scores.Vectors) {
		return nil, exit.Usagef("the query has no terms in the model's vocabulary: use other words")
	}
	return scores.Vectors, nil
}

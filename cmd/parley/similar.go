package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/display"
	"parley/internal/report/explain"
	"parley/predict"
	"parley/predict/offline"
	"parley/predict/scoring"
)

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
--keep adds columns of the corpus, such as an id or a title.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the corpus or
query cannot be read.`,
		Example: `  parley similar runs/news articles.jsonl 'shuttle launch delayed'
  parley similar runs/news articles.jsonl letter.txt --top 3 --keep id,title
  echo 'hockey playoffs' | parley similar runs/news articles.jsonl - --json`,
		Args:              exactArgs("MODEL", "CORPUS", "QUERY"),
		ValidArgsFunction: completeArgs(directories, anyFile, anyFile),
	}
	rowFlags(c, &rows)
	keepFlag(c, &rows)
	c.Flags().IntVar(&top, "top", 10, "number of documents")
	c.Flags().BoolVar(&asJSON, "json", false, "print a JSON array with an object for each document")
	c.RunE = func(c *cobra.Command, args []string) error {
		if top < 1 {
			return usageErrorf("--top must be at least 1")
		}
		if asJSON && (slices.Contains(rows.Keep, "row") || slices.Contains(rows.Keep, "cosine")) {
			return usageErrorf("--keep: the JSON objects have the fields row and cosine already: rename that column in the data, or omit --json")
		}
		rows.setPath(c, args[1])
		text, err := queryText(args[2], c.InOrStdin())
		if err != nil {
			return err
		}
		var found []similarDocument
		if err := withInput(c, &rows.Path, &rows.store, func() (err error) {
			found, err = similar(c.Context(), args[0], rows, text, top, asJSON)
			return err
		}); err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, found)
		}
		for _, n := range found {
			display.Printf("%d\t%.6f", n.Row, n.Cosine)
			for _, value := range n.values {
				display.Printf("\t%s", string(value))
			}
			display.Println()
		}
		return nil
	}
	return c
}

// similarDocument is a document that was found, with its kept columns.
type similarDocument struct {
	predict.Neighbour
	names  []string
	values []json.RawMessage // as scoring.KeptValues gives them
}

// MarshalJSON adds the kept columns to the fields of the neighbor.
func (d similarDocument) MarshalJSON() ([]byte, error) {
	text, err := json.Marshal(d.Neighbour)
	for i := 0; err == nil && i < len(d.names); i++ {
		name, _ := json.Marshal(d.names[i]) // of a string it never fails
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
	} else if info, err := os.Stat(query); err == nil && info.Mode().IsRegular() {
		if text, err = os.ReadFile(query); err != nil {
			return "", err
		}
	} else if fileName.MatchString(query) {
		return "", usageErrorf("%s: no such file: correct the name, or pass the text on standard input (-) to search for these words", query)
	} else if !strings.ContainsAny(query, " \t\n") && strings.ContainsAny(query, "./") {
		printWarning(query + " is not a file, so it is searched for as a text")
	}
	line := strings.Join(strings.Fields(string(text)), " ")
	if line == "" {
		return "", usageErrorf("the query is empty: give a text, a file or - for standard input")
	}
	return line, nil
}

func similar(ctx context.Context, path string, corpus predictRows, query string, top int, asJSON bool) (found []similarDocument, err error) {
	stored, done, err := openModel(ctx, path)
	if err != nil {
		return nil, err
	}
	defer done()
	if err := explain.RequireTopics(stored); err != nil {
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
	err = corpus.read(func(r offline.Reader, in offline.Input) error {
		d, err := r.Open(ctx, stored, in)
		if err != nil {
			return err
		}
		defer d.Close()
		notes, err := d.Vectors(ctx, m.Scorer, search.Add)
		if err != nil {
			return err
		}
		for _, message := range d.Warnings(notes) {
			printWarning(message)
		}
		found, err = withKeptValues(ctx, d, search.Found(), asJSON)
		return err
	})
	return found, err
}

func withKeptValues(ctx context.Context, d *offline.Dataset, neighbors []predict.Neighbour, asJSON bool) ([]similarDocument, error) {
	var rows []int64
	for _, n := range neighbors {
		rows = append(rows, n.Row-1)
	}
	values, err := scoring.KeptValues(ctx, d, rows, asJSON)
	found := []similarDocument{}
	for i := range values {
		found = append(found, similarDocument{neighbors[i], d.Keep(), values[i]})
	}
	return found, err
}

// queryVector returns the vector of a text.
func queryVector(m *predict.Model, query string) ([]float64, error) {
	if m.Document() == "" {
		return nil, usageErrorf("%s has no vocabulary, so it cannot vectorize a query: train on text, or on a bag of words with its vocabulary", m.Stored.Dir())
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
		return nil, usageErrorf("the query has no terms in the model's vocabulary: use other words")
	}
	return scores.Vectors, nil
}

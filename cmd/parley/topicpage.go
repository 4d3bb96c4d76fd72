package main

import (
	"context"
	"fmt"
	"strings"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/report/explain"
	"parley/internal/report/topics"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/corpus"
	"parley/predict/offline"
)

// writeTopicPage writes the topic browser atomically to the file out. If there is a corpus, it also sets the
// coherence of the topics.
func writeTopicPage(ctx context.Context, out string, m *artifact.Model, list []explain.Topic, input predictRows) error {
	f, err := createPage(out, input.Path.Full())
	if err != nil {
		return err
	}
	defer f.Abort()
	page, err := topics.New(m, list)
	if err != nil {
		return err
	}
	if input.Path != "" {
		if err := addExamples(ctx, page, m, list, input); err != nil {
			return err
		}
	}
	if err := page.Write(f); err != nil {
		return fmt.Errorf("--html %s: %w", out, param.WithoutPath(err))
	}
	return f.Commit()
}

// addExamples reads the corpus twice: for the coherence and the examples, and then for their texts.
func addExamples(ctx context.Context, page *topics.Page, m *artifact.Model, list []explain.Topic, input predictRows) error {
	model, err := predict.New(m)
	if err != nil {
		return err
	}
	var scores predict.Scores
	err = measureCoherence(ctx, m, list, input, func(rows *batch.CSR) {
		model.Score(&scores, rows, false)
		page.AddDocuments(rows, scores.Vectors)
	})
	if err != nil {
		return err
	}
	page.SetCoherence(list)
	if model.Document() == "" {
		return nil
	}
	return page.SetTexts(func(rows []int64, found func(int64, []byte)) error {
		return input.read(func(r offline.Reader, in offline.Input) error {
			const excerptBytes = 16 << 10 // enough for an excerpt, even if most of it is white space
			r.Warn = func(string) {}      // the first pass has warned
			documents := corpus.Corpus{Reader: r, Input: in, Model: model.Scorer}
			defer documents.Close()
			texts, err := documents.Beginnings(ctx, rows, excerptBytes, model.Document())
			for i, cells := range texts {
				found(rows[i], []byte(strings.Join(cells, "")))
			}
			return err
		})
	})
}

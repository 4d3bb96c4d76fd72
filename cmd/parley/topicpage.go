package main

import (
	"context"
	"fmt"

	"parley/internal/artifact"
	"parley/internal/batch"
	"parley/internal/report/explain"
	"parley/internal/report/topics"
	"parley/predict"
	"parley/predict/offline"
)

// writeTopicPage writes the topic browser atomically to the file out. If there is a corpus, it also sets the
// coherence of the topics.
func writeTopicPage(ctx context.Context, out string, m *artifact.Model, list []explain.Topic, corpus predictRows) error {
	f, err := createPage(out)
	if err != nil {
		return err
	}
	defer f.abort()
	page, err := topics.New(m, list)
	if err != nil {
		return err
	}
	if corpus.Path != "" {
		if err := addExamples(ctx, page, m, list, corpus); err != nil {
			return err
		}
	}
	if err := page.Write(f); err != nil {
		return fmt.Errorf("--html %s: %w", out, withoutPath(err))
	}
	return f.commit()
}

// addExamples reads the corpus twice: for the coherence and the examples, and then for their texts.
func addExamples(ctx context.Context, page *topics.Page, m *artifact.Model, list []explain.Topic, corpus predictRows) error {
	scorer, err := predict.NewScorer(m)
	if err != nil {
		return err
	}
	var scores predict.Scores
	err = measureCoherence(ctx, m, list, corpus, func(rows *batch.CSR) {
		scorer.Score(&scores, rows, false)
		page.AddDocuments(rows, scores.Vectors)
	})
	if err != nil {
		return err
	}
	page.SetCoherence(list)
	return page.SetTexts(func(rows []int64, found func(int64, []byte)) error {
		return corpus.read(func(r offline.Reader, in offline.Input) error { return r.Texts(ctx, m, in, rows, found) })
	})
}

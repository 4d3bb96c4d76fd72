// Package predict computes the predictions of trained models. parley predict, parley serve and package model
// all use it, so their predictions are identical.
//
// A Scorer has the parameters, and turns feature rows (batch.CSR) into Scores. A Model is a Scorer together
// with the input Schema. Its RowEncoder takes raw rows cell by cell, and applies the same parsers and feature
// transform as training.
//
// A model of the kind custom contains its user's code. Opening it runs none of that. Predicting does, in model processes,
// and fails unless Scorer.AllowExec has been called. Scorer.Close ends these processes.
//
// requests.go reads the rows that ask for recommendations, which package recommend answers. batchsearch.go finds the
// similar documents of many queries at once, for package corpus.
//
// A Scorer and a Model are safe for concurrent use; Scores and a RowEncoder are not.
package predict

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/method/models"
)

// Model predicts from raw rows. Its files may be renamed or deleted while it is in use. A large model is memory-mapped,
// so its predictions fail if its files are overwritten; a small one is not affected.
type Model struct {
	*Scorer
	*Schema
	spans   map[uint32]*feature.Span // the features by their first columns, if contributions are of whole features
	vectors map[uint32]string        // the columns that are explained together, with the name of their vector
}

// New reads a model without verifying the hashes of its files.
func New(stored *artifact.Model) (*Model, error) {
	scorer, err := NewScorer(stored)
	if err != nil {
		return nil, err
	}
	m, err := scorer.WithSchema()
	if err != nil {
		scorer.Close()
	}
	return m, err
}

// WithSchema reads the model's input schema, and returns a Model that predicts from raw rows.
func (s *Scorer) WithSchema() (*Model, error) {
	if s.Output == Items {
		s.Recommender.Prepare()
		return &Model{Scorer: s, Schema: newRequestSchema(s.Recommender)}, nil
	}
	schema, err := newSchema(s)
	if err != nil {
		return nil, err
	}
	m := &Model{Scorer: s, Schema: schema, spans: map[uint32]*feature.Span{}, vectors: schema.transform.Layout().VectorColumns()}
	if _, ok := s.model.(models.SHAPExplainer); ok {
		for _, span := range schema.transform.Layout().Spans() {
			m.spans[span.First] = &span
		}
	}
	return m, nil
}

// Open verifies the hashes of a model, and reads it. path is the model's directory, or the output directory that
// contains it. The error is param.Invalid if there is no model, and param.Corrupt if it is damaged.
func Open(path string) (*Model, error) {
	const tries = 3 // a job may be replacing the model at this moment
	for range tries {
		before := Stamp(path)
		var m *Model
		stored, err := artifact.Verify(path)
		if err == nil {
			m, err = New(stored)
		}
		if Stamp(path) == before {
			return m, err
		}
		if m != nil {
			m.Close()
		}
	}
	return nil, param.Errorf(param.Retryable, "%s: the model files changed while they were read: retry when they are complete", path)
}

// Stamp returns a string that changes whenever any file of the model at path changes.
func Stamp(path string) string {
	var stamp strings.Builder
	dirs, names := []string{path, filepath.Join(path, artifact.ModelDir)}, []string{artifact.ModelFile}
	if stored, err := artifact.Open(path); err == nil {
		dirs, names = []string{stored.Dir()}, stored.FileNames()
		fmt.Fprintln(&stamp, stored.Files) // some tools give all files the same time
	}
	for _, dir := range dirs {
		for _, name := range names {
			if info, err := os.Stat(filepath.Join(dir, name)); err == nil {
				fmt.Fprintln(&stamp, name, info.Size(), info.ModTime().UnixNano())
			}
		}
	}
	return stamp.String()
}

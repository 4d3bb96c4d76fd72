// Package predict computes the predictions of trained models. parley predict, parley serve and package model
// all use it, so their predictions are identical.
//
// A Scorer has the parameters, and turns feature rows (batch.CSR) into Scores. A Model is a Scorer together
// with the input Schema. Its RowEncoder takes raw rows cell by cell, and applies the same parsers and feature
// transform as training.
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

// Model predicts from raw rows. Its files may be renamed or deleted. They may be overwritten too, unless it is
// large and so mapped: predictions fail then.
type Model struct {
	*Scorer
	*Schema
	spans map[uint32]*feature.Span // the features by their first columns, if contributions are of whole features
}

// New reads a model. It does not compare hashes.
func New(stored *artifact.Model) (*Model, error) {
	scorer, err := NewScorer(stored)
	if err != nil {
		return nil, err
	}
	return scorer.WithSchema()
}

// WithSchema reads the rest of the model.
func (s *Scorer) WithSchema() (*Model, error) {
	if s.Output == Items {
		s.Recommender.Prepare()
		return &Model{Scorer: s, Schema: newRequestSchema(s.Recommender.Events)}, nil
	}
	schema, err := newSchema(s.Stored, s.Job)
	if err != nil {
		return nil, err
	}
	m := &Model{Scorer: s, Schema: schema, spans: map[uint32]*feature.Span{}}
	if _, ok := s.model.(models.SHAPExplainer); ok {
		for _, span := range schema.transform.Spans() {
			m.spans[span.First] = &span
		}
	}
	return m, nil
}

// Open checks a model against its hashes, and reads it. The path is its directory or the output around it.
// The error is param.Invalid where there is no model, and param.Corrupt where it is damaged.
func Open(path string) (*Model, error) {
	const tries = 3 // a job may put a new model in place just now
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
	}
	return nil, param.Errorf(param.Retryable, "%s: the model files changed while they were read: retry when they are complete", path)
}

// Stamp returns a text that changes whenever a file of the model at a path does.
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

// Package offline reads whole datasets for batch prediction. It applies the feature transform of a trained model
// to the raw rows of files or URLs, with the readers of training.
//
// [Reader.Open] returns a [Dataset], whose rows are divided into units that can be read independently. [Scan] reads
// them on all cores, and hands over their results in order. The commands predict, transform and topics use
// this package, and so does predict/corpus. Readers and Datasets are safe for concurrent use.
package offline

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard"
	"parley/datashard/connector/objectstore"
	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/storage/partition"
	"parley/internal/usermodel"
	"parley/predict"
)

// Input names a dataset of raw rows.
type Input struct {
	Path   job.Location
	Format string       // empty: from the extension of Path, else that of the training data
	Vocab  job.Location // vocabulary file of uci-bow, matrix-market or npz data; empty: the one next to Path, if any
	Where  string       // row filter for formats with columns, as in datashard.Source
	// Encoding is as in datashard.Source. It never comes from the training data.
	Encoding string `json:",omitempty"`
	// LastPartitions and Pin choose partitions, as in datashard.Source.
	LastPartitions int    `json:",omitempty"`
	Pin            string `json:",omitempty"`
	// Version and AsOf choose a version of a Delta or Iceberg table, as in datashard.Source.
	Version, AsOf string
	// Columns names the columns of a csv or tsv file without a header. It replaces the setting of the training
	// data if HasColumns is set, even when it is empty.
	Columns    []string
	HasColumns bool
	LineColumn string `json:",omitempty"` // as in datashard.Source

	Labeled bool     // labels and weights are read as in training; otherwise they are optional and ignored
	Keep    []string // distinct columns whose raw values each Batch has

	Evaluation bool         // as in datashard.Source
	Labels     job.Location // label file of idx, uci-bow, matrix-market or npz data

	// Method is that of the predict.Scorer which gets the rows, or nil. They then need only its columns.
	Method *usermodel.Method `json:",omitempty"`

	// ListColumn names a column that the model does not read. Each of its lists is then one cell, which can be kept.
	ListColumn string `json:",omitempty"`

	// TargetsOnly reads a table that need not have the features: rows get only their label, weight, exposure and group.
	TargetsOnly bool `json:",omitempty"`

	// IDColumns is set for a list of ids, which only ReadIDs can read. They are in the first of these that a table has.
	IDColumns []string `json:",omitempty"`

	trained *datashard.Source // set by Detached
}

// Detached returns an input that the model m can read even after its own files have been replaced or removed.
func (in Input) Detached(m *artifact.Model) (Input, error) {
	trained, err := in.trainedSource(m)
	in.trained = &trained
	return in, err
}

// Partitions returns the selector of the partitions that are read.
func (in Input) Partitions() *partition.Selector {
	return partition.NewSelector(partition.Rules{Where: in.Where, Last: in.LastPartitions, Pin: in.Pin})
}

// Reader reads datasets as rows of a model.
type Reader struct {
	Remote objectstore.Remote // opens URLs
	Warn   func(string)       // receives warnings about the data, such as unseen categories
	// Decoded may cache the decoded rows of files, for a caller that opens the same ones again. It is nil for none.
	Decoded datashard.BlockCache
}

// Rows calls f with the feature rows of each batch, in order. It runs on one core: see [Scan] for more.
func (r Reader) Rows(ctx context.Context, m *artifact.Model, in Input, f func(*batch.CSR) error) error {
	d, err := r.Open(ctx, m, in)
	if err != nil {
		return err
	}
	defer d.Close()
	notes, err := d.Read(ctx, Unit{Rows: d.Rows}, func(b *Batch) error { return f(&b.Features) })
	if err != nil {
		return err
	}
	for _, message := range d.Warnings(notes) {
		r.Warn(message)
	}
	return nil
}

// Vectors calls f with the vectors of each unit, in order. Documents without known terms have zeros. s is a topic
// model, or one of the Towers of a user's model.
func (d *Dataset) Vectors(ctx context.Context, s *predict.Scorer, units []Unit, f func(vectors []float64)) (Notes, error) {
	return Scan(ctx, d, units, func(vectors *[]float64, b *Batch) error {
		var scores predict.Scores
		if err := s.ScoreContext(ctx, &scores, &b.Features, false); err != nil {
			return err
		}
		if s.Output == predict.Named {
			*vectors = linalg.AppendDoubles(*vectors, scores.Named[0])
			return nil
		}
		for i := range scores.Rows {
			if columns, _, _ := b.Features.Known(i, int(s.Stored.Columns)); len(columns) == 0 {
				clear(scores.Vector(i))
			}
		}
		*vectors = append(*vectors, scores.Vectors...)
		return nil
	}, func(vectors *[]float64) error {
		f(*vectors)
		return nil
	})
}

// Source returns a source that reads labelled rows with the format and the feature transform of a model's
// training data. The caller sets its Path.
func Source(m *artifact.Model) (s datashard.Source, err error) {
	j, err := m.MadeBy()
	if err != nil {
		return s, err
	}
	transform, memory, err := m.ReadLarge(artifact.TransformFile)
	if err != nil {
		return s, err
	}
	fitted := &datashard.FittedInput{Transform: transform, Memory: memory, ZeroBased: m.ZeroBased, Columns: m.Columns, Bags: job.HasVocabFile(j.Data.Train.Format) && j.Data.Hash == nil}
	fitted.TableColumns = m.TableColumns
	if len(j.Data.Train.Columns) > 0 {
		fitted.TableColumns = j.Data.Train.Columns
	}
	fitted.Trained = &datashard.Source{Select: j.Data.Train.Select}
	fitted.Trained.Spec = fitting.Spec{Label: j.Data.Label, Features: j.Data.Features}
	if fitted.Bags {
		names, err := m.ColumnNames()
		if err != nil {
			return s, err
		}
		fitted.Words = buffer.Map(names.List(), func(name []byte) string { return string(name) })
	}
	return datashard.Source{Format: j.Data.Train.RowFormat(), Columns: j.Data.Train.Columns, InheritsColumns: true,
		Spec: fitting.Spec{Hash: j.Data.Hash}, Fitted: fitted}, nil
}

// methodSource is Source for the rows of a method of a user's model, unless that is nil.
func methodSource(m *artifact.Model, method *usermodel.Method) (datashard.Source, error) {
	s, err := Source(m)
	if err != nil || method == nil {
		return s, err
	}
	whole, err := feature.Decode(s.Fitted.Transform)
	if err != nil {
		return s, err
	}
	s.Fitted.Transform, err = whole.ForMethod(method).MarshalJSON()
	return s, err
}

// WithPaths returns the input with Keep set to the column "path", which names each document's file. Inputs that are not
// in the format documents, or that already keep columns, are returned unchanged.
func (in Input) WithPaths(m *artifact.Model) Input {
	if source, err := in.source(m); err == nil && source.Format == job.Documents && len(in.Keep) == 0 {
		in.Keep = []string{"path"}
	}
	return in
}

// Revision is datashard.RevisionOf for the input as a model reads it.
func (r Reader) Revision(ctx context.Context, m *artifact.Model, in Input) (datashard.Revision, error) {
	source, err := in.source(m)
	if err != nil {
		return datashard.Revision{}, err
	}
	return datashard.RevisionOf(ctx, source, r.Remote)
}

// trainedSource is Source, without reading the model's files again if the input is detached from them.
func (in Input) trainedSource(m *artifact.Model) (datashard.Source, error) {
	if in.trained == nil {
		return methodSource(m, in.Method)
	}
	s := *in.trained
	s.Fitted = new(*s.Fitted) // the caller may change it
	return s, nil
}

// source returns how a model reads the input.
func (in Input) source(m *artifact.Model) (datashard.Source, error) {
	if in.IDColumns != nil {
		return in.idSource(), nil
	}
	sourceOf := in.trainedSource
	if in.TargetsOnly {
		sourceOf = targetSource
	}
	s, err := sourceOf(m)
	if err != nil {
		return s, err
	}
	if j, err := m.MadeBy(); err == nil { // unlike other users of Source, a Dataset warns of unreadable cells
		s.Spec.Tolerant = j.Data.Unreadable == "missing"
	}
	s.Path, s.Vocab, s.Where, s.Unlabeled, s.Keep = in.Path, in.Vocab, in.Where, !in.Labeled, in.Keep
	s.Version, s.AsOf, s.LineColumn = job.TableVersion(in.Version), in.AsOf, in.LineColumn
	s.LastPartitions, s.Pin = in.LastPartitions, in.Pin
	s.Encoding = in.Encoding
	if in.ListColumn != "" {
		s.Spec.Module = &fitting.ModuleSpec{Lengths: map[string]int{in.ListColumn: 1}} // only a fit uses the length
	}
	known := cmp.Or(in.Format, job.FormatAt(in.Path.Full(), s.Partitions())) // which does not list the objects below a URL
	if in.Format == "" && !in.HasColumns && !in.TargetsOnly && takesDocuments(m) &&
		job.HoldsDocumentsWith(in.Path.Full(), s.Partitions(), "text") {
		known = job.Documents
	} else if s.Format == job.Documents && in.Path.IsURL() {
		s.Format = "" // detected from the objects
	}
	s.Format, s.FormatByName = cmp.Or(known, s.Format), known == ""
	if in.Vocab != "" && !job.HasVocabFile(s.Format) {
		return s, param.Errorf(param.Invalid, "--vocab applies only to uci-bow, matrix-market and npz data, but %s is %s", in.Path, s.Format)
	}
	if in.Vocab == "" && s.Format == "uci-bow" && s.Fitted.Words != nil {
		s.Vocab = job.Location(vocabBeside(in.Path.Full()))
	}
	if in.HasColumns {
		s.Columns, s.InheritsColumns = in.Columns, false
	}
	return s, in.addLabels(&s, m)
}

// takesDocuments reports whether a model reads files of prose as documents, and not as lines in its own format.
func takesDocuments(m *artifact.Model) bool {
	j, err := m.MadeBy()
	return err == nil && j.Data.Text != nil && slices.Contains(j.Data.Text.Field, "text") && j.Data.Train.Columns == nil
}

// addLabels makes a source for evaluation read its labels as the training data did.
func (in Input) addLabels(s *datashard.Source, m *artifact.Model) error {
	if in.Labels != "" && !job.HasLabelFile(s.Format) {
		return param.Errorf(param.Invalid, "--labels applies only to idx, uci-bow, matrix-market and npz data, but %s is %s", in.Path, s.Format)
	}
	if s.Evaluation = in.Evaluation; !in.Evaluation || !in.Labeled {
		return nil
	}
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	if j.Data.Group != "" {
		s.Spec.Group, s.Spec.Missing = j.Data.Group, j.Data.Missing
	}
	if s.Labels, s.Spec.Rules = in.Labels, j.Data.Rules; in.Labels != "" {
		s.Spec.Label, s.Fitted.Classes = j.Data.Label, m.LabelNames
	}
	return nil
}

// vocabBeside returns the vocabulary file next to a bag-of-words file with UCI's naming, such as vocab.kos.txt
// for docword.kos.txt.gz, or "" if there is none.
func vocabBeside(path string) string {
	dir, name := filepath.Split(path)
	corpus, found := strings.CutPrefix(name, "docword.")
	if !found {
		return ""
	}
	for _, end := range []string{"", filepath.Ext(corpus)} {
		beside := filepath.Join(dir, "vocab."+strings.TrimSuffix(corpus, end))
		if info, err := os.Stat(beside); err == nil && info.Mode().IsRegular() {
			return beside
		}
	}
	return ""
}

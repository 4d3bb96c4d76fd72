package datashard

import (
	"encoding/json"
	"maps"

	"parley/datashard/columnuse"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/storage/partition"
	"parley/internal/storage/scratch"
)

// This file has the Source, which says what a dataset is: everything that affects its rows and features. Callers fill
// it from a job file, a saved model or the flags of a command, and pass it to List, Start or Open.
//
// Its JSON is hashed into the keys of cached scans and revisions. Fields with the tag "-" stay out of these keys.
//
// The transform is the fitted preprocessing, which turns raw rows into features. Sparse rows, such as libsvm, have
// numbered features instead of named columns. Partition keys are the keys of key=value directories. A vector is a cell
// with a list of numbers, and is wide if it has too many for a column each. Tags are lists of strings. Data is profiled
// when a command describes its columns, without training on it.

// Source describes a dataset: its location, its format, and the features to extract from it.
type Source struct {
	// Path is a file, a directory, a glob or a URL. A directory includes its key=value subdirectories, but no hidden
	// files. Files are read in name order, and may be compressed as .gz, .zst or .bz2.
	Path job.Location
	// Format of the rows, as in the job file. Empty means that of FormatOf.
	Format string
	// FormatByName says that Format applies only if the names of the files do not tell theirs.
	FormatByName bool
	// Encoding is the IANA name of the encoding of the text files that have no byte order mark. Empty means UTF-8.
	// Formats that are not text ignore it.
	Encoding string `json:",omitempty"`
	// Version chooses a version of a Delta or Iceberg table, by its number or name. If neither this nor AsOf is set,
	// the newest version is read.
	Version job.TableVersion
	// AsOf chooses the version that was the newest at a time instead.
	AsOf string
	// Where is an optional row filter for formats with columns (see internal/parse/condition).
	Where string
	// LastPartitions keeps so many of the greatest values of the outermost partition key, after Where; 0 keeps all.
	// Caches are keyed by files, so they need neither this nor Pin.
	LastPartitions int `json:"-"`
	// Pin, unless empty, keeps the files that a job has listed earlier instead: see plan.Manifest.Pin.
	Pin string `json:"-"`
	// Test says that this is the test data of a job. It need not have the columns that Spec ignores.
	Test bool `json:",omitempty"`
	// Select lists the columns to read; nil means all.
	Select []string
	// Columns are the names of the columns of csv and tsv files without a header. A header that has some of
	// these names takes their place.
	Columns []string
	// InheritsColumns says that Columns, even if there are none, describe the training data of Fitted, and not these
	// files.
	InheritsColumns bool `json:",omitempty"`
	// Spellings are names of columns in related data, such as the training data. A column that differs from one of them
	// only in case gets that name. Those that Spec and Fitted name need not be listed.
	Spellings []string `json:"-"`
	// Labels is the optional label file of uci-bow, matrix-market, npz and idx.
	Labels job.Location
	// Vocab is the optional vocabulary file of uci-bow, matrix-market, npz and libsvm, which names their columns.
	Vocab job.Location
	// Classes is the training data's label file, which defines the classes. Empty means Labels.
	Classes job.Location
	// Spec defines the features and the label.
	Spec fitting.Spec
	// ReadOnce says that training reads each row only once, so that caching may not pay.
	ReadOnce bool
	// ShortRuns makes samples consist of many short runs of rows instead of whole shards, which represents sorted data
	// better.
	ShortRuns bool
	// InOrder says that training will probably read long runs of rows, as full-batch methods do, and not single shards.
	InOrder bool `json:"-"`
	// ByRuns says that each trainer will probably train on a run of consecutive rows, though not in their order.
	ByRuns bool `json:"-"`
	// Fitted, if not nil, has a trained model's preprocessing, which is applied instead of fitting Spec.
	Fitted *FittedInput
	// LineColumn names the only column of the format text. It is "text" by default.
	LineColumn string `json:",omitempty"`
	// Like is set for a segment of a stream: it is the manifest of the stream's head, the first rows, to which the
	// features were fitted. Spec must be that of the stream's job. Scan then returns a final manifest with the head's
	// features, and nothing is fitted.
	Like *plan.Manifest `json:"-"`
	// Keep names the columns whose raw values a BatchReader returns in Batch.Cells, next to the features for Fitted.
	Keep []string
	// Evaluation says that the rows evaluate the model Fitted: see feature.Applier.ForEvaluation and Batch.Inputs.
	Evaluation bool `json:",omitempty"`
	// Unlabeled accepts rows without labels, as prediction does.
	Unlabeled bool
	// SkipsQueries accepts libsvm rows with a qid although nothing reads it.
	SkipsQueries bool `json:",omitempty"`
	// LocalHash says that the data hash is neither reported nor compared with that of another node. It then takes typed
	// numbers by their bits, which is far faster than by their text.
	LocalHash bool `json:"-"`
	// ShowTypes includes all vectors and tags, and the columns of unsupported types, whose cells hold the type's name.
	ShowTypes bool
	// GivenRead is the user's data.read when data is profiled. It stands apart from Spec, which then has only the other
	// settings that the user has given. ShowTypes skips the lists that it ignores.
	GivenRead map[string]string `json:",omitempty"`
}

// FittedInput describes the input that a model was trained on, so that new data is read the same way.
type FittedInput struct {
	// Transform is the fitted preprocessing, as in plan.Manifest. It is nil if sparse rows were used unchanged.
	Transform json.RawMessage
	// Memory owns the bytes of Transform, if they are mapped from a file.
	Memory *scratch.Region `json:"-"`
	// ZeroBased says that the feature ids of sparse training rows counted from 0, and not from 1.
	ZeroBased bool
	// Columns is the number of the model's columns.
	Columns int64
	// Bags says that the training data was a bag of words, with one column per word id.
	Bags bool
	// Words is the vocabulary of that bag, or nil.
	Words []string
	// Classes are the names in the training data's file of labels, in place of Source.Classes.
	Classes []string `json:",omitempty"`
	// TableColumns are the columns of the training data in their order, including unused ones, or nil if they are
	// unknown.
	TableColumns []string `json:",omitempty"`
	// Trained has the settings with which the job has chosen its label and its features among the columns of a file
	// with wide vectors. It is nil if there is no model.
	Trained *Source `json:",omitempty"`
}

// request returns the part of the source that decides how its columns are read.
func (s *Source) request() *columnuse.Request {
	r := &columnuse.Request{
		Spec:            s.Spec,
		Test:            s.Test,
		Where:           s.Where,
		Select:          s.Select,
		Keep:            s.Keep,
		Columns:         s.Columns,
		InheritsColumns: s.InheritsColumns,
		Spellings:       s.Spellings,
		LineColumn:      s.LineColumn,
		Like:            s.Like,
		Evaluation:      s.Evaluation,
		Unlabeled:       s.Unlabeled,
		ShowTypes:       s.ShowTypes,
		GivenRead:       s.GivenRead,
	}
	if f := s.Fitted; f != nil {
		r.Fitted = &columnuse.Model{
			Transform:    f.Transform,
			Columns:      f.Columns,
			Bags:         f.Bags,
			Words:        f.Words,
			Classes:      f.Classes,
			TableColumns: f.TableColumns,
		}
		if f.Trained != nil {
			r.Fitted.Trained = f.Trained.request()
		}
	}
	return r
}

// checkVersion rejects version and as_of together, and either one for data that is not a table.
func (s *Source) checkVersion(isTable bool) error {
	switch {
	case s.Version != "" && s.AsOf != "":
		return param.Errorf(param.Invalid, "%s: both a version and a time were given: keep one of them", s.Path)
	case !isTable && (s.Version != "" || s.AsOf != ""):
		return param.Errorf(param.Invalid, "%s: is not a Delta or Iceberg table, so it has no versions: remove "+
			"version and as_of", s.Path)
	}
	return nil
}

// Partitions returns the selector of the partitions that the source reads. It is nil if nothing selects among them.
func (s *Source) Partitions() *partition.Selector {
	read := map[string]cell.Reading{}
	for name, reading := range s.GivenRead {
		read[name] = cell.Reading(reading)
	}
	maps.Copy(read, s.Spec.Read)
	rules := partition.Rules{Where: s.Where, Last: s.LastPartitions, Pin: s.Pin, Missing: s.Spec.Missing, Read: read}
	return partition.NewSelector(rules)
}

// Package plan divides a job into work before any node is chosen. A Manifest describes a dataset: its
// files, rows, shards and columns. New builds a Plan from a job and a manifest: the parameter layout and
// ranges, and each worker's batches in each epoch.
//
// A plan does not depend on the nodes, so the plan and the model are the same on any number of them. The
// coordinator and every trainer compute the same plan independently.
//
// size.go has the limits on the size of a model, expansion.go expands rows whose weights are counts
// (docs/adr/0045-counts.md), and sections.go cuts the tensors of a user's own model into ranges. Package choice fills
// in the settings that a job leaves unset, and package scaling standardizes the features.
//
// All functions are pure. Manifests and Plans are immutable, so goroutines may share them.
package plan

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/internal/rows/dictionary"
	"parley/internal/stream/outlier"
	"parley/internal/stream/segment"
	"parley/internal/usermodel"
)

// Manifest describes a dataset, as it was found in its files. It does not depend on
// compression, or on how the rows are cut into files. Only Files, Splits and Headers
// do, which say where the rows are.
type Manifest struct {
	Rows     int64
	Columns  int64 // of the model's rows
	Nonzeros int64 // 0 if they were not counted
	// Users is the number of distinct users, if this is the training data and its rows are events. Columns are the items.
	Users int64 `json:",omitempty"`
	// ZeroBased says that the feature ids of libsvm text start at 0, not at 1.
	ZeroBased bool
	// ZeroRows counts the libsvm rows with the feature id 0. SkipsZero says that this feature is dropped from them.
	ZeroRows  int64  `json:",omitempty"`
	SkipsZero bool   `json:",omitempty"`
	SHA256    string // hex, of the rows in logical order: docs/formats/data.md
	// Table is the version of a table that was read, nil where the dataset is files.
	Table *TableVersion `json:",omitempty"`
	// Window says which partitions were read, nil if the dataset has none.
	Window *Window `json:",omitempty"`
	// PartitionsSHA256 is a hash of the values that the rows get from key=value directories, which SHA256 does not cover.
	// It is empty if they get none.
	PartitionsSHA256 string `json:",omitempty"`
	// Pin identifies the files of a partitioned directory, as partition.PinOf does. It is empty for all other data.
	Pin    string `json:",omitempty"`
	Labels []Label
	// MoreLabels says that the dataset has too many distinct labels (param.TooManyLabels), and that
	// Labels is empty therefore.
	MoreLabels bool
	// LabelCodes says that numeric labels are treated as class names, because float32 cannot tell them apart.
	// LabelOffset was subtracted from labels that are too far from 0, relative to their range, for float32.
	LabelCodes  bool    `json:",omitempty"`
	LabelOffset float64 `json:",omitempty"`
	// Least is the smallest label, nil where labels are names or nobody has read them.
	Least *Label `json:",omitempty"`
	// Unlabelled counts the lines of vw text that are no rows since they have no label.
	Unlabelled int64 `json:",omitempty"`
	// Filtered counts the rows that the source's where filter excludes from the files that are read. They are not
	// among Rows. The rows of excluded partitions are not counted.
	Filtered int64 `json:",omitempty"`
	// Largest is the value of the largest magnitude in sparse input, or nil if it is unknown.
	Largest *FeatureValue `json:",omitempty"`
	Files   []File
	// Splits say where the rows are, in order. Headers are the distinct headers of the files, as
	// package datashard encodes them.
	Splits  []Split         `json:",omitempty"`
	Headers json.RawMessage `json:",omitempty"`
	Shards  Shards
	// Sparse says that the input has feature ids, not named columns. Hashed says that its reader has hashed them.
	Sparse, Hashed bool `json:",omitempty"`
	// FFM says that the rows are those of libffm, read without their fields.
	FFM bool `json:",omitempty"`
	// Pixels is the size of each image, 0 of data that has none.
	Pixels int64 `json:",omitempty"`
	// Names are the columns of the raw data (of a bag of words: its vocabulary), nil
	// for formats without names.
	Names []string `json:",omitempty"`
	// TableColumns are the columns of training files that name them, in their order and including unused ones. A vector
	// is one column. They are nil for very wide tables, and may be for jobs of earlier releases.
	TableColumns []string `json:",omitempty"`
	// Classes are the names of the labels 0, 1, …, nil where labels are numbers or where
	// Transform has their names.
	Classes []string `json:",omitempty"`
	// IntegerClasses says whether integer labels are classes, by the features of their rows. It is only set for a table
	// whose job has left that open.
	IntegerClasses *bool `json:",omitempty"`
	// Rules is the version of the rules by which columns are read, 0 for version 1.
	Rules compat.DataRules `json:",omitempty"`
	// Label is the column that was recognized as the label by its name, or "" if the job names one or there is none.
	Label string `json:",omitempty"`
	// Kinds are what the schema of the files says of the columns, by name, and Read how they
	// are read once that is settled: both as in cell.Reading.
	Kinds, Read map[string]string `json:",omitempty"`
	// Marked and CaseVariants are those of fitting.Spec. They are set together with Read.
	Marked, CaseVariants []string `json:",omitempty"`
	// Findings are set together with Read too. They are nil in the manifests of releases up to 0.7.0.
	Findings *Findings `json:",omitempty"`
	// PartitionKeys are the last of Names, if those come from the names of directories.
	PartitionKeys []string `json:",omitempty"`
	// Vectors are the lists of numbers whose elements are among the Names.
	Vectors []string `json:",omitempty"`
	// LikelyTimes is fitting.Spec.LikelyTimes. Only the manifest of a scan has any.
	LikelyTimes []string `json:",omitempty"`
	// Commas says that commas stand between the cells of the files.
	Commas bool `json:",omitempty"`
	// Locale is the coltype.Locale of csv and tsv files.
	Locale string `json:",omitempty"`
	// Decisions are the coltype.Decision of each column that needed one, as JSON.
	Decisions []json.RawMessage `json:",omitempty"`
	// Warnings say what in the data may make the model worse than it should be.
	Warnings []param.Warning `json:",omitempty"`
	// Transform is the fitted feature.Transform that makes rows of the raw data, as
	// JSON; nil where the raw data is rows already.
	Transform json.RawMessage `json:",omitempty"`
	// Lists are the long lists of categories and ids that Transform only refers to, or nil.
	Lists *dictionary.Lists `json:",omitempty"`
	// TransformParts replace a large Transform in a packed manifest (rpc.SplitTransform).
	TransformParts []*dictionary.Part `json:",omitempty"`
	// Unsampled says that Statistics are still to be computed. They are nil for jobs that train on
	// the rows as they are.
	Unsampled  bool                `json:",omitempty"`
	Statistics *scaling.Statistics `json:",omitempty"`
	// Limits say which values of a stream are outliers.
	Limits []outlier.Limit `json:",omitempty"`
	// Additive is nil unless the job asks for an additive model.
	Additive *AdditiveSearch `json:",omitempty"`
	// Prepared is what the Prepare hook of another kind has found, in the encoding of that kind.
	Prepared []byte `json:",omitempty"`
	// Program, Encoding and Probe describe a user's own model. They are set by the scan, the fit and the sample of the
	// training data, and are nil for other kinds.
	Program  *Program            `json:",omitempty"`
	Encoding *usermodel.Encoding `json:",omitempty"`
	Probe    *Probe              `json:",omitempty"`
	// CutTrial is as in SampleStatistics.
	CutTrial int `json:",omitempty"`
	// Baseline is a drift.Baseline as JSON. The fit begins it, and the sample completes it.
	Baseline json.RawMessage `json:",omitempty"`
	// Fields are the features, by their columns, ascending; nil if they are unknown.
	Fields []batch.Field `json:",omitempty"`
	// Inputs is the NamesHash of the columns of the data that the features are made of.
	Inputs string `json:",omitempty"`
	// Features is their number as users count them, whatever columns encode them, or 0. It is only for the log.
	Features int `json:"-"`
	// Layout is set only in the manifest of a stream's first rows, to which its features are fitted.
	Layout segment.Layout `json:",omitzero"`
	// Earlier is nil without a warm start.
	Earlier *WarmStartInfo `json:",omitempty"`
	// Learned is nil unless the sample shows that model.init was fitted to many of the held-out rows.
	Learned *LearnedRows `json:",omitempty"`
	// Bad are the ascending positions of the quarantined rows. They keep their place in the shards, but are skipped.
	Bad []int64 `json:",omitempty"`
	// Folds is nil unless this is the training data of a job with data.split.
	Folds *Folds `json:",omitempty"`
	// Counted says that the weights are counts, and WhyCounted explains it if the data has decided that.
	// The sample adds the Expansion of such rows.
	Counted    bool       `json:",omitempty"`
	WhyCounted string     `json:",omitempty"`
	Expansion  *Expansion `json:",omitempty"`
	// Lexicon is the text.Lexicon that earlier passes of the fit have found. In a final manifest the transform has it.
	Lexicon json.RawMessage `json:",omitempty"`
	// Languages are those that were detected in the text, the main one first.
	Languages []string `json:",omitempty"`
}

// WarmStartInfo is what a warm start keeps of the initial model, besides its columns and classes.
type WarmStartInfo struct {
	// Words are those of its vocabulary that the bags of words lack. Their columns follow
	// those of Names.
	Words []string `json:",omitempty"`
	// Clip is its least and its greatest prediction, nil where it has no bounds.
	Clip []float32 `json:",omitempty"`
}

// Label is one distinct label of a dataset.
type Label struct {
	Value float32
	Name  string `json:",omitempty"` // of a class, where labels are names
	Rows  int64
	Held  int64 `json:",omitempty"` // those of Rows that are held out or unused
	// Where the label was seen first, for messages: an index into Files and a
	// line counted from 1.
	File int
	Line int64
}

// FeatureValue is a feature's value in one row, with its location in the data.
type FeatureValue struct {
	Value  float32
	Column int64
	File   int
	Line   int64 // from 1
}

// largestFrom describes the largest value and its location, or returns "" if its magnitude is below a bound.
func (m *Manifest) largestFrom(bound float64) string {
	v := m.Largest
	if v == nil || !(math.Abs(float64(v.Value)) >= bound) || v.File < 0 || v.File >= len(m.Files) {
		return ""
	}
	id := v.Column
	if !m.ZeroBased {
		id++
	}
	return fmt.Sprintf("%g, of feature %d in %s:%d", v.Value, id, m.Files[v.File].Path, v.Line)
}

// Far returns a hint about the largest value if that may be why a model diverges, and else "".
func (m *Manifest) Far() string {
	if largest := m.largestFrom(1000); largest != "" { // features are usually of the size of 1
		return "; the largest value is " + largest + ": correct it if it is an error"
	}
	return ""
}

// AbsurdValue is the magnitude from which values of sparse rows are errors: the sum of a few squares would overflow float32.
const AbsurdValue = 1e15

// Absurd returns a warning about values that are treated as 0, or "" if there are none.
func (m *Manifest) Absurd() string {
	if largest := m.largestFrom(AbsurdValue); largest != "" {
		return fmt.Sprintf("%s, is implausibly large and is treated as 0, like all values of %g or more: correct it", largest, AbsurdValue)
	}
	return ""
}

// Text is the label as it is written: its name, or the number.
func (l Label) Text() string {
	if l.Name != "" {
		return l.Name
	}
	return param.FormatLabel(l.Value)
}

// NameLabels gives labels the names that Classes has of them.
func (m *Manifest) NameLabels() {
	for i, l := range m.Labels {
		if n := int(l.Value); 0 <= n && n < len(m.Classes) {
			m.Labels[i].Name = m.Classes[n]
		}
	}
}

// LabelValues returns the values of the distinct labels, ascending.
func (m *Manifest) LabelValues() []float32 {
	return buffer.Map(m.Labels, func(l Label) float32 { return l.Value })
}

// LabelRows returns how many rows have each distinct label, without those that are kept out of
// training. A label that only such rows have counts once.
func (m *Manifest) LabelRows() []int64 {
	return buffer.Map(m.Labels, func(l Label) int64 { return max(l.Rows-l.Held, min(l.Rows, 1)) })
}

// LabelNames returns the names of the classes, or nil if labels are numbers.
func (m *Manifest) LabelNames() []string {
	var names []string
	for _, l := range m.Labels {
		if l.Name != "" {
			names = append(names, l.Name)
		}
	}
	return names
}

// File is one file of a dataset. Files are ordered by name.
type File struct {
	Path   string // or URL
	Stored int64  `json:",omitempty"` // its size as it is listed; 0 if that is not known
	Bytes  int64  // of text, after decompression; of typed rows, as csv
	Header int    `json:",omitempty"` // index into Manifest.Headers
	Rows   int64
	// RowSum is the hash of its rows, as they enter Manifest.SHA256. It is 0 before the scan.
	RowSum uint64 `json:",omitempty"`
	// HeaderCRC32C is that of the lines with the names of the columns, which no piece
	// holds; 0 where there are none.
	HeaderCRC32C uint32 `json:",omitempty"`
	// Quotes is the quoting style that the scan has detected, as a constant of package csv.
	Quotes uint8 `json:",omitempty"`
}

// Shard is a fixed range of rows in the dataset's logical order.
type Shard struct {
	ID       param.ShardID
	FirstRow int64
	Rows     int64
}

// ShardRows returns the shard size for a dataset: a power of two from 16 to 1024. All but small datasets get over a
// thousand shards, so that a worker's share resembles the dataset even if that is sorted.
func ShardRows(rows int64) int64 {
	size := int64(16)
	for size < 1024 && size*2048 < rows {
		size *= 2
	}
	return size
}

// CutShards returns the shards of a dataset of so many rows.
func CutShards(rows int64) Shards {
	size := ShardRows(rows)
	shards := make(Shards, (rows+size-1)/size)
	for i := range shards {
		first := int64(i) * size
		shards[i] = Shard{ID: param.ShardID(i), FirstRow: first, Rows: min(size, rows-first)}
	}
	return shards
}

// IsBad reports whether the row at a position is quarantined.
func (m *Manifest) IsBad(row int64) bool {
	if len(m.Bad) == 0 {
		return false
	}
	_, bad := slices.BinarySearch(m.Bad, row)
	return bad
}

// BadIn returns the positions that are quarantined among rows from first on.
func (m *Manifest) BadIn(first, rows int64) []int64 {
	from, _ := slices.BinarySearch(m.Bad, first)
	to, _ := slices.BinarySearch(m.Bad, first+rows)
	return m.Bad[from:max(from, to)]
}

// BadRow is a line of quarantine.jsonl: the location of an unusable row, and the reason.
type BadRow struct {
	Set    Set    `json:"set"`
	Row    int64  `json:"row"` // position in the dataset
	File   string `json:"file"`
	Line   int64  `json:"line"`   // from 1
	Offset int64  `json:"offset"` // of its first byte in the decompressed file
	// Place is set for a row of a stream, as messages name it. File is its partition then, Line its offset or line,
	// and Row and Offset are 0.
	Place   string `json:"place,omitempty"`
	Code    string `json:"code"` // kind of reason
	Reason  string `json:"reason"`
	Excerpt string `json:"excerpt"` // its beginning
}

// Package scoring writes a model's predictions for a dataset: as bare lines, as a NumPy matrix, or as a table with kept
// columns of the input, explanations and the reasons for bad rows. parley predict and parley transform use it, and
// parley recommend writes its table in the same way. docs/guides/scoring.md describes the output.
//
// The rows are cut into chunks, which are encoded independently and then joined in order. So the bytes do not depend
// on the cores or nodes that did the work. [Write] makes one file in this process. [NewTask] makes a directory of parts, or
// one file on a cluster.
//
// The types of columns from text files, and whether there is a column for errors, follow from all rows. They are
// guessed from the first rows. If the guess is wrong, the output is written once more: see [evidence].
//
// download.go returns the output to a client that shares no storage with the cluster, and recommend.go writes the table
// of recommendations.
package scoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/report/explain"
	"parley/internal/storage/claim"
	"parley/predict"
	"parley/predict/offline"
)

// Lines is the format without a header and kept columns: one prediction per line.
const Lines = "lines"

// NumPy is the format of numpy.save: one matrix of float32, with the vector of each row.
const NumPy = "npy"

// TableFormats are the other formats.
var TableFormats = []string{"parquet", "arrow", "csv", "tsv", "jsonl"}

// maxExplain bounds Options.Explain: each contribution takes two columns.
const maxExplain = 1000

// Options say what is written.
type Options struct {
	Format      string // Lines, NumPy, or one of TableFormats
	Compression string // of text: .gz, .zst or nothing
	Directory   bool   // the output is a directory of parts
	JSON        bool   // Lines are JSON
	// ForPeople is for text on a terminal: classes have their names in the data, and large numbers no exponent.
	ForPeople bool `json:"-"`

	Vectors       bool // the model must make vectors; otherwise it must not
	Probabilities bool // of all classes
	Explain       int  // the number of contributions for each row
	SHAP          bool `json:",omitempty"` // whether to add the columns of predict.Model.SHAPNames
	// Method is that of a PyTorch module whose outputs are written, or "" for forward: see predict.Scorer.ForMethod.
	Method string `json:",omitempty"`
	// VectorColumn is the name of one column of a table that has whole vectors, in place of a column for each element.
	VectorColumn string `json:",omitempty"`
	// Threshold replaces the decision threshold of a binary classifier. Lines of plain text then have the class.
	Threshold *float64
	// Interval is the coverage of the prediction intervals that are added to a regression.
	Interval *float64 `json:",omitempty"`
	// MaxBadRows is how many rows may be bad. If it is set and positive, a table always has the column error. nil means 0
	// for Lines and NumPy, and defaultMaxBadRows for tables.
	MaxBadRows *int64
	// Recommend is set if the model must recommend, and otherwise it must not.
	Recommend *Recommend `json:",omitempty"`

	// Private says that the output has values of rows that not all users can read: see [Output.MakePrivate].
	Private bool `json:",omitempty"`

	Run   string      // a random name of this run, which tells its unfinished files from those of others
	Claim claim.Claim `json:",omitzero"` // of a job on a cluster
}

// IsTable reports whether the output has named columns.
func (o *Options) IsTable() bool { return slices.Contains(TableFormats, o.Format) }

// Result describes a complete output.
type Result struct {
	Rows     int64    `json:"rows"`
	BadRows  int64    `json:"bad_rows"`
	Warnings []string `json:"warnings"`
}

// defaultMaxBadRows is 1,000 or 1% of the rows, whichever is more, but at most half of them.
func defaultMaxBadRows(rows int64) int64 { return min(max(1000, rows/100), rows/2) }

// Check returns an Invalid error if the options do not fit a model.
func (o *Options) Check(s *predict.Scorer) error {
	if s.Output == predict.Named {
		return o.checkNamed(s)
	}
	if o.Interval != nil {
		if err := s.CheckInterval(*o.Interval); err != nil {
			return err
		}
	}
	m, loss, t := s.Stored, s.Job.Model.RowLoss(), o.Threshold
	matrix := o.Format == NumPy && o.Vectors && !o.Directory
	binary := loss.Labels == objective.TwoClasses && len(s.Classes) == 2
	switch {
	case !o.IsTable() && o.Format != Lines && !matrix:
		return param.Errorf(param.Invalid, "unsupported output format %q", o.Format)
	case o.VectorColumn != "" && !(o.Vectors && o.IsTable()):
		return param.Errorf(param.Invalid, "--vector-column needs a table of vectors: omit the flag, or write one of %s",
			strings.Join(TableFormats, ", "))
	case strings.EqualFold(o.VectorColumn, errorColumn):
		return param.Errorf(param.Invalid, "--vector-column %s: that column has the reasons for bad rows: choose another name",
			o.VectorColumn)
	case o.Recommend == nil && s.Output == predict.Items:
		return explain.RefuseRecommender(m)
	case o.Recommend != nil && s.Output != predict.Items:
		return param.Errorf(param.Invalid, "%s has the kind %s, which does not recommend: use parley predict, or train a model of kind als", m.Dir(), m.Kind)
	case o.Recommend != nil && o.Recommend.Top < 1:
		return param.Errorf(param.Invalid, "--top must be at least 1")
	case o.Explain < 0 || o.Explain > maxExplain:
		return param.Errorf(param.Invalid, "--explain must be from 0 to %d", maxExplain)
	case o.Vectors && s.Output == predict.Vector:
		return nil
	case o.Vectors:
		return explain.RequireTopics(m)
	case s.Output == predict.Vector:
		return param.Errorf(param.Invalid, "%s is an %s model, which makes no predictions: use parley transform to get document vectors", m.Dir(), m.Kind)
	case t != nil && !binary:
		return param.Errorf(param.Invalid, "--threshold applies to binary classifiers, but this %s model predicts %s: omit the flag", m.Kind, s.DescribeOutput())
	case t != nil && (*t-*t != 0 || !loss.Margins && (*t < 0 || *t > 1)):
		return param.Errorf(param.Invalid, "--threshold %v: must be a probability from 0 to 1, or a finite margin for hinge", *t)
	case !o.Probabilities || s.HasProbabilities():
		return nil
	case !binary || loss.Margins || o.Format == Lines: // a binary classifier's lines are probabilities already
		return param.Errorf(param.Invalid, "--probabilities requires a multiclass model, and %s is a %s model without class probabilities: omit the flag", m.Dir(), m.Kind)
	}
	return nil
}

// producer makes the rows of an output. It is safe for concurrent use.
type producer interface {
	// guess, sameColumns and fields determine the columns: see [evidence].
	guess(context.Context) (evidence, error)
	sameColumns(a, b evidence) bool
	fields(evidence) []columnar.Field

	encode(ctx context.Context, guess evidence, u offline.Unit) (*chunk, error)
	// merge adds the summary of the rows that follow to sum.
	merge(sum *summary, next summary) error
	result(summary) *Result
}

// writer joins the chunks of a producer into files.
type writer struct {
	Options
	producer
	chunks []offline.Unit
	shape  []int64 // of a row in the format NumPy
}

func newWriter(ctx context.Context, d *offline.Dataset, model *predict.Scorer, o Options) (*writer, error) {
	if err := o.Check(model); err != nil {
		return nil, err
	}
	if err := model.CheckExec(); err != nil {
		return nil, err
	}
	if o.Recommend != nil {
		r, err := newRecommender(ctx, d, model.Recommender, o)
		if err != nil {
			return nil, err
		}
		return &writer{Options: o, producer: r, chunks: r.units()}, nil
	}
	s, err := newScorer(d, model, o)
	if err != nil {
		return nil, err
	}
	return &writer{Options: o, producer: s, chunks: s.chunks, shape: rowShape(model)}, nil
}

// scorer is the producer of predictions for the rows of a dataset.
type scorer struct {
	Options
	data   *offline.Dataset
	model  *predict.Model // without a Schema, unless rows are explained
	shap   []string       // the columns of Options.SHAP
	kept   []keptColumn
	chunks []offline.Unit
}

func newScorer(d *offline.Dataset, model *predict.Scorer, o Options) (s *scorer, err error) {
	changed := *model
	model = &changed
	if o.Threshold != nil {
		model.Threshold = o.Threshold
	}
	if o.ForPeople && model.ClassNames != nil {
		model.Classes = model.ClassNames
	}
	s = &scorer{Options: o, data: d, model: &predict.Model{Scorer: model}}
	if o.MaxBadRows != nil {
		d.MaxBadRows = *o.MaxBadRows
	} else if o.IsTable() {
		d.MaxBadRows = defaultMaxBadRows(d.Rows)
	}
	if o.Explain > 0 || o.SHAP {
		if s.model, err = model.WithSchema(); err != nil {
			return nil, err
		}
	}
	if o.SHAP {
		if s.shap = s.model.SHAPNames(); s.shap == nil {
			return nil, param.Errorf(param.Invalid, "--shap requires a gbdt model, not %s: use --explain", model.Stored.Kind)
		}
	}
	if s.kept, err = keptColumns(d, o.Format); err != nil {
		return nil, err
	}
	s.chunks = s.units(s.chunkRows())
	return s, cmp.Or(s.checkOutputNames(), s.checkNames())
}

// chunkBytes is about the most that a chunk holds. batchBytes bounds the rows that are encoded at once, in several copies.
const chunkBytes, batchBytes = 16 << 20, 4 << 20

// maxChunkRows bounds the rows of the output in a chunk.
const maxChunkRows = 128 << 10

// chunkRows returns the size of chunks, which are the row groups of Parquet, for rows of average width. Small
// datasets have several for the sake of parallelism.
func (s *scorer) chunkRows() int64 {
	values := max(len(s.outputFields(false)), s.namedValues())
	if s.VectorColumn != "" {
		values = s.model.Dim
	}
	width := int64(16 * values)
	if len(s.kept) > 0 {
		width += s.data.Data().TextBytes() / s.data.Rows
	}
	most := min(maxChunkRows, chunkBytes/width, max(8<<10, s.data.Rows/16))
	rows := int64(1)
	for 2*rows <= most {
		rows *= 2
	}
	return rows
}

// units divides the dataset into units of at most the given number of rows. They are smaller where kept cells could
// take too much memory.
func (s *scorer) units(most int64) (units []offline.Unit) {
	if len(s.kept) == 0 {
		return s.data.Units(most)
	}
	m := s.data.Data().Manifest()
	var u offline.Unit
	var bytes int64
	for _, split := range m.Splits {
		width := 1 + m.Files[split.File].Bytes/max(1, int64(split.Parts)*split.Rows)
		// Only rows that are far wider than the average reach this limit.
		limit := int64(chunkBytes * 3 / 2)
		if width*offline.BatchRows > batchBytes {
			limit = batchBytes
		}
		for left := split.Rows; left > 0; {
			if u.Rows == most || bytes >= limit {
				units = append(units, u)
				u = offline.Unit{First: u.First + u.Rows}
				bytes = 0
			}
			rows := min(left, most-u.Rows, 1+(limit-bytes)/width)
			u.Rows += rows
			bytes += rows * width
			left -= rows
		}
	}
	return append(units, u)
}

// score sets dst to the predictions for a batch, and counts the unusual ones in notes.
func (s *scorer) score(ctx context.Context, dst *predict.Scores, b *offline.Batch, notes *offline.Notes) error {
	if s.Format == Lines && s.Probabilities && !s.JSON {
		return s.model.ScoreProbabilities(dst, &b.Features)
	}
	if err := s.model.ScoreContext(ctx, dst, &b.Features, s.Probabilities); err != nil {
		return err
	}
	noteNotFinite(notes, b, dst)
	limit := offline.HugeFactor * s.model.Stored.LargestLabel
	for row := 0; limit > 0 && row < len(dst.Numbers); row++ {
		if limit < float64(dst.Numbers[row]) && b.BadRow(row) == nil {
			notes.Huge++
		}
	}
	if s.Interval != nil {
		dst.Interval = *s.Interval
	}
	for i := 0; s.Probabilities && !s.model.HasProbabilities() && i < dst.Rows; i++ { // a binary classifier
		dst.Probabilities = append(dst.Probabilities, 1-dst.Numbers[i], dst.Numbers[i])
	}
	return nil
}

func (s *scorer) result(sum summary) *Result {
	n := sum.Notes
	warnings := append([]string{}, s.data.Warnings(n)...)
	return &Result{Rows: s.data.Rows, BadRows: n.Bad, Warnings: s.warnOfEmpty(warnings, n.Empty, s.data.Rows)}
}

// warnOfEmpty appends a warning if some of the rows are documents without known terms.
func (s *scorer) warnOfEmpty(warnings []string, empty, rows int64) []string {
	if !s.Vectors || empty == 0 {
		return warnings
	}
	vector := cmp.Or(s.model.Job.Model.About().EmptyVector, "0")
	if s.model.Job.Model.Center {
		vector = "that of a row of zeros"
	}
	return append(warnings, fmt.Sprintf("%d of %d documents have no terms in the model's vocabulary: their vectors are %s", empty, rows, vector))
}

// Write scores a dataset on all cores, and writes one file. create calls write with a new file, and keeps the file only if
// that returns nil. For a table it may be called twice.
func Write(ctx context.Context, d *offline.Dataset, model *predict.Scorer, o Options, create func(write func(io.Writer) error) error) (*Result, error) {
	s, err := newWriter(ctx, d, model, o)
	if err != nil {
		return nil, err
	}
	if !o.IsTable() { // small chunks give the same bytes, and output starts sooner
		s.chunks = d.Units(offline.BatchRows)
	}
	seen, err := s.guess(ctx)
	for err == nil {
		var sum summary
		err = create(func(w io.Writer) (err error) {
			sum, err = s.writeFile(w, seen, func(add func(*chunk) error) error {
				return offline.InOrder(ctx, len(s.chunks), func(ctx context.Context, i int) (*chunk, error) { return s.encode(ctx, seen, s.chunks[i]) }, add)
			})
			return err
		})
		if !errors.Is(err, errWrongGuess) {
			return s.result(sum), err
		}
		seen, err = sum.Seen, nil
	}
	return nil, err
}

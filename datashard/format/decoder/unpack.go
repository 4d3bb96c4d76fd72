package decoder

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"parley/datashard/format/bow"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/idx"
	"parley/datashard/format/npz"
	"parley/datashard/rawfile"
	"parley/datashard/spool"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/decimal"
)

// This file opens the formats that hold one matrix, which sparse.go then converts to blocks in one streaming pass.

// matrix is a file of such a format, whose header has been read.
type matrix struct {
	fileheader.Unpacked
	// eachRow calls add with the nonzeros of each row.
	eachRow func(add func(columns []uint32, values []float64) error) error
	// labels opens the separate file of labels.
	labels func(r io.Reader, name string) (labelReader, error)
	// ownLabels returns the label and the weight that the file itself has for the next row. It may be nil.
	ownLabels func() (label, weight float64, err error)
	// spell appends a value as the data hash takes it. It is nil if that takes the bits of a row.
	spell func(dst []byte, value float64) []byte
}

// labelReader reads a file with a label for each row.
type labelReader interface {
	Next() ([]byte, error)
	End() error
}

// matrixOpeners has the function that opens each format that is converted, by its name.
var matrixOpeners = map[string]func(d *Decoder, ctx context.Context, f *rawfile.File) (*matrix, error){
	"uci-bow":        (*Decoder).openBags,
	"idx":            (*Decoder).openIDX,
	job.MatrixMarket: (*Decoder).openMatrixMarket,
	job.NPZ:          (*Decoder).openNPZ,
}

func (d *Decoder) openBags(ctx context.Context, f *rawfile.File) (*matrix, error) {
	entries, err := bow.OpenBags(f.Reader(ctx), f.Path)
	if err != nil {
		return nil, err
	}
	return d.matrixOf(ctx, entries, func(dst []byte, x float64) []byte { return strconv.AppendInt(dst, int64(x), 10) }), nil
}

func (d *Decoder) openMatrixMarket(ctx context.Context, f *rawfile.File) (*matrix, error) {
	entries, err := bow.OpenMatrix(f.Reader(ctx), f.Path)
	if err != nil {
		return nil, err
	}
	return d.matrixOf(ctx, entries, func(dst []byte, x float64) []byte { return decimal.AppendFloat32(dst, float32(x)) }), nil
}

func (d *Decoder) openNPZ(ctx context.Context, f *rawfile.File) (*matrix, error) {
	file, err := npz.Open(f.Random(), f.Size, f.Path)
	if err != nil {
		return nil, err
	}
	m := d.matrixOf(ctx, &bow.Entries{Name: f.Path, Rows: file.Rows, Columns: file.Columns, Count: file.Entries,
		Each: file.EachEntry, ByRows: file.ByRows()}, nil)
	m.Weighted = file.HasWeights()
	m.Labeled = file.HasLabels()
	m.ownLabels = file.NextRow
	return m, nil
}

func (d *Decoder) openIDX(ctx context.Context, f *rawfile.File) (*matrix, error) {
	images, err := idx.Open(f.Reader(ctx), f.Path)
	if err != nil {
		return nil, err
	}
	return &matrix{
		Unpacked: fileheader.Unpacked{Columns: images.Columns, Pixels: images.Columns},
		eachRow:  images.EachRow,
		labels:   func(r io.Reader, name string) (labelReader, error) { return images.Labels(r, name, d.number) },
		spell:    images.AppendValue,
	}, nil
}

// matrixOf returns the matrix with some entries, whose columns are words.
func (d *Decoder) matrixOf(ctx context.Context, e *bow.Entries, spell func([]byte, float64) []byte) *matrix {
	return &matrix{
		Unpacked: fileheader.Unpacked{Columns: e.Columns},
		eachRow: func(add func([]uint32, []float64) error) (err error) {
			if e.Numbers, err = d.numberWords(ctx, e.Name, e.Columns); err != nil {
				return err
			}
			runs := d.Spooler.NewSortedRuns()
			defer runs.Close()
			e.Spill = d.spillTo(ctx, runs, e.Name)
			return e.EachRow(add)
		},
		labels: func(r io.Reader, name string) (labelReader, error) { return e.Labels(r, name, d.number), nil },
		spell:  spell,
	}
}

// numberWords maps a file's word ids to those of the model's vocabulary. It returns nil if they are the same.
func (d *Decoder) numberWords(ctx context.Context, path string, words int64) (numbers []uint64, err error) {
	m := d.Policy.Fitted
	switch {
	case m == nil || !m.Bags || words <= 0:
		return nil, nil
	case d.Vocab != "" && m.Words != nil:
		own, err := d.ReadVocabulary(ctx, words)
		return own.Numbers(m.Words), err
	case words == m.Columns:
		return nil, nil
	case m.Words == nil:
		return nil, param.Errorf(param.Invalid, "%s: has %d words, but the model was trained on %d and has no "+
			"vocabulary: give documents with the same vocabulary", path, words, m.Columns)
	}
	return nil, param.Errorf(param.Invalid, "%s: has %d words, but the model was trained on %d: give its vocabulary "+
		"file (--vocab), so that the words can be matched", path, words, m.Columns)
}

// sortedEntries is the number of entries of a matrix that are sorted in memory at a time, in about 32 MiB.
const sortedEntries = 1 << 20

// spillTo returns where the entries of the matrix at a path are kept while they are sorted.
func (d *Decoder) spillTo(ctx context.Context, runs *spool.SortedRuns, path string) bow.Spill {
	return bow.Spill{Entries: sortedEntries, Store: func(run []byte) (io.Reader, error) {
		d.Progress()
		stored, err := runs.Add(run)
		if err != nil {
			return nil, fmt.Errorf("%s: sort its entries in a temporary file (under --data-dir or TMPDIR): %w", path, err)
		}
		return rawfile.WithContext(ctx, stored), nil
	}}
}

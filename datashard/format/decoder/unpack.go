package decoder

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"

	"parley/datashard/format/bow"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/idx"
	"parley/datashard/rawfile"
	"parley/datashard/rowindex"
	"parley/datashard/spool"
	"parley/internal/param"
)

// unpacker converts a binary file to text in one streaming pass.
type unpacker func(ctx context.Context, d *Decoder, f *rawfile.File, to io.Writer) (fileheader.Unpacked, error)

// unpackers has the unpacker of each format that is converted, by its name.
var unpackers = map[string]unpacker{"uci-bow": unpackBow, "idx": unpackIdx, "matrix-market": unpackMatrix}

// unpack opens a file of a format that is converted to libsvm text. It does not close f.
func (d *Decoder) unpack(ctx context.Context, f *rawfile.File) (*rowindex.OpenSplit, error) {
	text, err := d.decodeUnlessIDX(ctx, f)
	if err != nil {
		return nil, err
	}
	defer text.Close() // read only
	return d.convertToText(ctx, f.Path, f.Size, func(w io.Writer) (fileheader.Unpacked, error) {
		return unpackers[d.Stored.Name](ctx, d, text, w)
	})
}

// convertToText spools the output of write, and opens it as a text split. size is that of the input file.
func (d *Decoder) convertToText(ctx context.Context, path string, size int64,
	write func(w io.Writer) (fileheader.Unpacked, error)) (*rowindex.OpenSplit, error) {
	var what fileheader.Unpacked
	text, err := d.Spooler.Collect(path, size, func(w *bufio.Writer) (err error) {
		what, err = write(w)
		return err
	})
	if err != nil {
		return nil, err
	}
	return d.openText(ctx, text, what, 0)
}

func unpackBow(ctx context.Context, d *Decoder, f *rawfile.File, to io.Writer) (u fileheader.Unpacked, err error) {
	u.Format = "libsvm"
	head := bufio.NewScanner(f.Reader(ctx))
	for n := 0; n < 2 && head.Scan(); n++ {
		u.Columns, _ = strconv.ParseInt(string(bytes.TrimSpace(head.Bytes())), 10, 64) // Convert checks it
	}
	numbers, err := d.numberWords(ctx, f.Path, u.Columns)
	if err != nil {
		return u, err
	}
	err = d.openSidecar(ctx, d.Labels, func(labels io.Reader, name string) error {
		return bow.Convert(to, f.Reader(ctx), f.Path, labels, name, d.number, numbers)
	})
	return u, err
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

func unpackIdx(ctx context.Context, d *Decoder, f *rawfile.File, to io.Writer) (u fileheader.Unpacked, err error) {
	u.Format = "libsvm"
	err = d.openSidecar(ctx, d.Labels, func(labels io.Reader, name string) (err error) {
		u.Columns, err = idx.Convert(to, f.Reader(ctx), f.Path, labels, name, d.number)
		u.Pixels = u.Columns
		return err
	})
	return u, err
}

// sortedEntries is the number of entries of a matrix that are sorted in memory at a time, in about 32 MiB.
const sortedEntries = 1 << 20

func unpackMatrix(ctx context.Context, d *Decoder, f *rawfile.File, to io.Writer) (u fileheader.Unpacked, err error) {
	matrix, err := bow.OpenMatrix(f.Reader(ctx), f.Path)
	if err != nil {
		return u, err
	}
	u = fileheader.Unpacked{Format: "libsvm", Columns: matrix.Columns()}
	numbers, err := d.numberWords(ctx, f.Path, u.Columns)
	if err != nil {
		return u, err
	}
	runs := d.Spooler.NewSortedRuns()
	defer runs.Close()
	return u, d.openSidecar(ctx, d.Labels, func(labels io.Reader, name string) error {
		return matrix.Convert(to, d.spillTo(ctx, runs, f.Path), labels, name, d.number, numbers)
	})
}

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

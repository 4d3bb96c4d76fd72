package datashard

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"strconv"

	"parley/datashard/format/bow"
	"parley/datashard/format/idx"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// LongerVocabularyWarning is the code of the warning that a vocabulary has more words than the documents declare.
const LongerVocabularyWarning = "vocabulary_longer"

// unpackedInfo describes a binary file that was decoded or converted to text.
type unpackedInfo struct {
	Format    string            `json:",omitempty"` // of the result: libsvm or typed
	ZeroBased bool              `json:",omitempty"` // of libsvm text
	Weighted  bool              `json:",omitempty"` // libsvm text with a weight after the label
	Columns   int64             `json:",omitempty"` // the declared width of sparse rows, or 0
	Pixels    int64             `json:",omitempty"` // per image, or 0
	Schema    []string          `json:",omitempty"` // all columns of a table, also those that are not read
	Unread    []string          `json:",omitempty"` // columns of types that cannot be read, and the types
	Kinds     map[string]string `json:",omitempty"` // of the columns of a table, as in plan.Manifest
	Types     map[string]string `json:",omitempty"` // column types, as the file format names them
	Zones     map[string]string `json:",omitempty"` // time zones by column, as in table.Column
	Vectors   map[string]int    `json:",omitempty"` // the lengths of the vectors that are read

	Declared map[string]table.Declared `json:",omitempty"` // for the fit of a user's model

	Wide WideColumns `json:",omitzero"`

	Categorical []string `json:",omitempty"` // columns that had pandas' categorical dtype
	Periods     []string `json:",omitempty"` // those that had a period dtype
	Tags        []string `json:",omitempty"` // those with lists of strings
}

// unpacker converts a binary file to text in one streaming pass.
type unpacker func(ctx context.Context, d *decoder, f *textFile, to io.Writer) (unpackedInfo, error)

// unpackers has the unpacker of each format that is converted, by its name.
var unpackers = map[string]unpacker{"uci-bow": unpackBow, "idx": unpackIdx, "matrix-market": unpackMatrix}

// convertToText spools the output of write, and opens it as a text split. size is that of the input file.
func (d *decoder) convertToText(ctx context.Context, path string, size int64, write func(w io.Writer) (unpackedInfo, error)) (*openSplit, error) {
	var what unpackedInfo
	text, err := d.spooler.spool(path, size, func(w *bufio.Writer) (err error) {
		what, err = write(w)
		return err
	})
	if err != nil {
		return nil, err
	}
	return d.openText(ctx, text, what, 0)
}

func unpackBow(ctx context.Context, d *decoder, f *textFile, to io.Writer) (u unpackedInfo, err error) {
	u.Format = "libsvm"
	head := bufio.NewScanner(f.reader(ctx))
	for n := 0; n < 2 && head.Scan(); n++ {
		u.Columns, _ = strconv.ParseInt(string(bytes.TrimSpace(head.Bytes())), 10, 64) // Convert checks it
	}
	numbers, err := d.numberWords(ctx, f.path, u.Columns)
	if err != nil {
		return u, err
	}
	err = d.openSidecar(ctx, d.labels, func(labels io.Reader, name string) error {
		return bow.Convert(to, f.reader(ctx), f.path, labels, name, d.number, numbers)
	})
	return u, err
}

// numberWords maps a file's word ids to those of the model's vocabulary. It returns nil if they are the same.
func (d *decoder) numberWords(ctx context.Context, path string, words int64) (numbers []uint64, err error) {
	m := d.policy.Fitted
	switch {
	case m == nil || !m.Bags || words <= 0:
		return nil, nil
	case d.vocab != "" && m.Words != nil:
		own, err := d.readVocabulary(ctx, words)
		return own.Numbers(m.Words), err
	case words == m.Columns:
		return nil, nil
	case m.Words == nil:
		return nil, param.Errorf(param.Invalid, "%s: has %d words, but the model was trained on %d and has no vocabulary: give documents with the same vocabulary", path, words, m.Columns)
	}
	return nil, param.Errorf(param.Invalid, "%s: has %d words, but the model was trained on %d: give its vocabulary file (--vocab), so that the words can be matched", path, words, m.Columns)
}

func unpackIdx(ctx context.Context, d *decoder, f *textFile, to io.Writer) (u unpackedInfo, err error) {
	u.Format = "libsvm"
	err = d.openSidecar(ctx, d.labels, func(labels io.Reader, name string) (err error) {
		u.Columns, err = idx.Convert(to, f.reader(ctx), f.path, labels, name, d.number)
		u.Pixels = u.Columns
		return err
	})
	return u, err
}

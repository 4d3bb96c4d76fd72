package decoder

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"

	"parley/datashard/format/fileheader"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/recode"
	"parley/datashard/location"
	"parley/datashard/rawfile"
	"parley/datashard/rowfilter"
	"parley/datashard/rowindex"
	"parley/internal/parse/charset"
	"parley/internal/plan"
)

// openText reads the header of a text file, and takes ownership of it. unpacked describes its binary origin, if any.
func (d *Decoder) openText(ctx context.Context, f *rawfile.File, unpacked fileheader.Unpacked,
	separator byte) (*rowindex.OpenSplit, error) {
	h := &fileheader.Header{Unpacked: unpacked}
	f, head, err := d.recode(ctx, f, h, false)
	if err != nil {
		return nil, err
	}
	if err := d.heads.Read(h, f, head, separator, len(d.Files) > 1); err != nil {
		_ = f.Close() // read only
		return nil, err
	}
	return &rowindex.OpenSplit{Header: h, Data: f}, nil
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

// recode returns a file as normalized text, and its first bytes. It closes f if it replaces it or fails. isDecoded
// says that f is UTF-8, whatever the encoding of the dataset.
func (d *Decoder) recode(ctx context.Context, f *rawfile.File, h *fileheader.Header,
	isDecoded bool) (*rawfile.File, []byte, error) {
	converted := h.Unpacked.Format != ""
	head, err := d.heads.Head(f, new([]byte))
	if err == nil && !converted {
		err = d.checkType(f, head)
	}
	if err != nil {
		_ = f.Close() // read only
		return nil, nil, err
	}
	if converted {
		return f, head, nil
	}
	if from := charset.Of(head, d.Encoding); from != "" && !isDecoded {
		defer f.Close() // read only
		text, err := d.decode(ctx, f, from)
		if err != nil {
			return nil, nil, err
		}
		h.Encoding = from
		return d.recode(ctx, text, h, true)
	}
	change := d.heads.Recoder(head, h)
	if change == nil {
		return f, head, nil
	}
	defer f.Close() // read only
	text, err := d.Spooler.Collect(f.Path, f.Size, func(to *bufio.Writer) error {
		return change(to, bufio.NewReaderSize(f.Reader(ctx), 128<<10))
	})
	if long, ok := errors.AsType[recode.LongLineError](err); ok {
		err = rawfile.LongRowError(f.Path, long.Number, d.Sizes.Line, false)
	}
	if err != nil {
		return nil, nil, err
	}
	return d.recode(ctx, text, h, true)
}

// decode returns the text of a file in UTF-8. from is its encoding. It does not close f.
func (d *Decoder) decode(ctx context.Context, f *rawfile.File, from string) (*rawfile.File, error) {
	return d.Spooler.Collect(f.Path, f.Size, func(to *bufio.Writer) error {
		_, err := io.Copy(to, charset.NewReader(f.Reader(ctx), from))
		return err
	})
}

// decodeUnlessIDX returns the text of a matrix, or of a file of labels or words, in UTF-8. The files of the format idx
// are binary, and stay as they are. The caller closes both the result and f.
func (d *Decoder) decodeUnlessIDX(ctx context.Context, f *rawfile.File) (*rawfile.File, error) {
	head, err := f.View(new([]byte), 0, min(f.Size, int64(len(recode.ByteOrderMark))))
	if err != nil {
		return nil, err
	}
	if from := charset.Of(head, d.Encoding); from != "" && d.Stored.Name != "idx" {
		return d.decode(ctx, f, from)
	}
	borrowed := *f
	borrowed.Closer = nil
	return &borrowed, nil
}

// filterText returns a split with the rows of s that match. It takes over s.
func (d *Decoder) filterText(ctx context.Context, s *rowindex.OpenSplit,
	file *location.File) (*rowindex.OpenSplit, error) {
	if s.Header.Blank {
		return s, nil
	}
	defer s.Data.Close() // read only
	data, counts, err := d.whereFilter().Text(ctx, file, s.Header, s.Data, d.Spooler)
	if err != nil {
		return nil, err
	}
	return &rowindex.OpenSplit{Header: s.Header, Data: data, Filtered: counts}, nil
}

// whereFilter returns the filter of the condition, which must not be nil.
func (d *Decoder) whereFilter() *rowfilter.Filter {
	return &rowfilter.Filter{Where: d.Where, Policy: d.Policy, Stored: d.Stored, Sizes: d.Sizes,
		SingleFile: len(d.Files) == 1, Progress: d.Progress}
}

// openWithQueries opens a libsvm file as if each row had the qid that follows from the query file. It closes f.
func (d *Decoder) openWithQueries(ctx context.Context, f *rawfile.File, id plan.SplitID) (*rowindex.OpenSplit, error) {
	const idsPerFile = 1e12 // keeps the groups of different files apart
	defer f.Close()         // read only
	sizes, err := d.openPlain(ctx, *d.Files[id.File].Queries, d.watchLines)
	if err != nil {
		return nil, err
	}
	defer sizes.Close() // read only
	groups := libsvm.QueryFile{Name: sizes.Path, Sizes: sizes.Reader(ctx), FirstID: int64(id.File)*idsPerFile + 1}
	return d.convertToText(ctx, f.Path, f.Size, func(w io.Writer) (fileheader.Unpacked, error) {
		err := groups.Insert(w, f.Reader(ctx), int(d.Sizes.Line))
		if errors.Is(err, bufio.ErrTooLong) {
			err = cmp.Or(d.findLongLine(ctx, f), err)
		}
		return fileheader.Unpacked{}, err
	})
}

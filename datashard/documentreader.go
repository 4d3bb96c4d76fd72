package datashard

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"math/big"
	"path"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
)

const (
	maxDocumentBytes = 64 << 20
	// documentBatch is how many files are read at once, which hides the latency of an object store.
	documentBatch = 16
	windows1252   = "Windows-1252"
)

// documentReader reads a group of documents as a table with the columns path, folder and text. It implements
// columnSource.
type documentReader struct {
	names    []string                    // of all documents of the group, below the root of the dataset
	read     func(i int) ([]byte, error) // returns the content of document i; it is called concurrently
	progress func()                      // is called after each batch of files

	next    int       // the position of the next document to read
	batch   []int     // the positions of the documents in the last batch
	notes   fileNotes // about the documents so far
	rowless big.Int   // has a bit for each document so far that was skipped or filtered out
}

// newDocumentReader returns a reader of the named documents. read returns the content of one, and is called
// concurrently. progress is called after each batch.
func newDocumentReader(names []string, read func(i int) ([]byte, error), progress func()) *documentReader {
	return &documentReader{names: names, read: read, progress: progress, notes: fileNotes{}}
}

// summary returns what was unusual about the documents that have been read, and a bit for each that has given no row.
// rowless is nil if all have given one.
func (r *documentReader) summary() (notes fileNotes, rowless *big.Int) {
	if r.rowless.Sign() == 0 {
		return r.notes, nil
	}
	return r.notes, &r.rowless
}

// openDocuments decodes a group of documents.
func (d *decoder) openDocuments(ctx context.Context, id plan.SplitID) (*openSplit, error) {
	group := &d.files[id.File]
	names := buffer.Map(group.documents, func(f document) string { return f.name })
	read := func(i int) ([]byte, error) { return readDocument(ctx, group.documents[i].fileLocation, d.access) }
	r := newDocumentReader(names, read, d.progress)
	s, err := d.openFiltered(ctx, r, id, group.stored)
	if err != nil {
		return nil, err
	}
	s.header = new(*s.header) // it was shared with the other groups
	s.header.Notes, s.header.Rowless = r.summary()
	s.table.scan.header = s.header
	return s, nil
}

func (*documentReader) ReadLists(int) {}

func (*documentReader) ReadJSONLists(int) {}

func (*documentReader) ShowTypes() {}

func (*documentReader) KeepCodes(int) {}

// Rows implements columnSource.
func (*documentReader) Rows() int64 { return -1 }

func (*documentReader) Schema() (s columnar.Schema) {
	for _, name := range []string{"path", "folder", "text"} {
		s.Fields = append(s.Fields, columnar.Field{Name: name, Kind: table.Text, Type: "string"})
	}
	return s
}

func (r *documentReader) NextTable(dst *table.Batch, want []int) error {
	*dst = table.Batch{Columns: make([]table.Column, len(want))}
	r.batch = r.batch[:0]
	for dst.Rows == 0 {
		if r.next == len(r.names) {
			return io.EOF
		}
		files := r.names[r.next:min(len(r.names), r.next+documentBatch)]
		contents, reading := make([][]byte, len(files)), panics.NewGroup()
		for i := range files {
			reading.Go(func() (err error) {
				contents[i], err = r.read(r.next + i)
				return err
			})
		}
		if err := reading.Wait(); err != nil {
			return err
		}
		r.progress()
		for i := range files {
			r.addRow(dst, want, files[i], contents[i])
			r.next++
		}
	}
	return nil
}

func (r *documentReader) addRow(dst *table.Batch, want []int, name string, content []byte) {
	text, note := documentText(content)
	if note != "" {
		r.notes.add(name, note)
	}
	if text == nil {
		r.rowless.SetBit(&r.rowless, r.next, 1)
		return
	}
	r.batch = append(r.batch, r.next)
	folder, _ := path.Split(name)
	cells := [][]byte{[]byte(name), bytes.TrimSuffix([]byte(folder), []byte("/")), text}
	for i, column := range want {
		if len(cells[column]) == 0 {
			dst.Columns[i].AddMissing()
		} else {
			dst.Columns[i].AddText(cells[column])
		}
	}
	dst.Rows++
}

// noteFiltered is told which rows of the last batch have passed a row filter.
func (r *documentReader) noteFiltered(passed []int) {
	for row, position := range r.batch {
		if !slices.Contains(passed, row) {
			r.rowless.SetBit(&r.rowless, position, 1)
		}
	}
}

// readDocument returns the decompressed content of a file, up to one byte more than a document may have.
func readDocument(ctx context.Context, p fileLocation, access *fileAccess) ([]byte, error) {
	f := &textFile{path: p.path}
	if p.object == nil {
		if err := f.openLocal(access.open); err != nil {
			return nil, err
		}
		defer f.close() // read only
	}
	stored, end := p.stream(ctx, f)
	defer end()
	content := bytes.NewBuffer(make([]byte, 0, min(p.stored, maxDocumentBytes)+bytes.MinRead))
	if _, err := content.ReadFrom(io.LimitReader(stored, maxDocumentBytes+1)); err != nil {
		return nil, openError(p.path, err)
	}
	text := content.Bytes()
	codec := codecInside(text[:min(len(text), datafile.HeadBytes)])
	if codec == nil || len(text) > maxDocumentBytes {
		return text, nil
	}
	plain, release, err := codec.open(content)
	defer release()
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(plain, maxDocumentBytes+1))
	}
	if err != nil {
		return nil, codec.explain(p.path, err)
	}
	return text, nil
}

// documentText returns the content of a file in UTF-8, or nil if it is not text. note is a key of fileNotes, or empty.
func documentText(content []byte) (text []byte, note string) {
	if len(content) > maxDocumentBytes {
		return nil, "larger than 64 MiB"
	}
	if order := utf16ByteOrder(content); order != nil {
		var converted bytes.Buffer // writing to it cannot fail
		w := bufio.NewWriter(&converted)
		_ = fromUTF16(w, bufio.NewReader(bytes.NewReader(content)), order)
		_ = w.Flush()
		content = converted.Bytes()
	}
	content = bytes.TrimPrefix(content, byteOrderMark)
	switch {
	case len(bytes.TrimSpace(content)) == 0:
		return nil, "empty"
	case bytes.HasPrefix(content, []byte("%PDF-")):
		return nil, "PDF documents (extract their text first, for example with pdftotext)"
	case bytes.IndexByte(content, 0) >= 0:
		return nil, "binary"
	case utf8.Valid(content):
		return content, ""
	}
	return guessEncoding(content)
}

// guessEncoding is documentText for content that is not valid UTF-8.
func guessEncoding(content []byte) (text []byte, note string) {
	valid, invalid := 0, 0 // characters beyond ASCII
	for _, c := range string(content) {
		if c == utf8.RuneError {
			invalid++
		} else if c >= utf8.RuneSelf {
			valid++
		}
	}
	switch {
	case valid > 2*invalid: // damaged UTF-8
		return bytes.ToValidUTF8(content, []byte("\uFFFD")), ""
	case 4*invalid > len(content): // western languages have fewer accents
		return nil, "in an unknown encoding (convert them to UTF-8, for example with iconv)"
	}
	text, _ = charmap.Windows1252.NewDecoder().Bytes(content) // it maps every byte
	return text, windows1252
}

package document

import (
	"bytes"
	"io"
	"math/big"
	"path"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/process/panics"
	"parley/internal/rows/table"
)

const (
	// MaxBytes is the size of the largest document, the same as that of the longest line of text.
	MaxBytes = 64 << 20
	// BatchFiles is how many files are read at once, which hides the latency of an object store.
	BatchFiles = 16
)

// Reader reads a group of documents as a table with the columns path, folder and text. It implements
// columnar.Source.
type Reader struct {
	names    []string                    // of all documents of the group, below the root of the dataset
	paths    []string                    // of the same documents, for errors
	read     func(i int) ([]byte, error) // returns the content of document i; it is called concurrently
	encoding string                      // of the documents, as in datashard.Source
	progress func()                      // is called after each batch of files

	next    int     // the position of the next document to read
	batch   []int   // the positions of the documents in the last batch
	notes   Notes   // about the documents so far
	rowless big.Int // has a bit for each document so far that was skipped or filtered out
}

// NewReader returns a reader of the named documents. read returns the content of one, and is called
// concurrently. progress is called after each batch.
func NewReader(names, paths []string, read func(i int) ([]byte, error), encoding string, progress func()) *Reader {
	return &Reader{names: names, paths: paths, read: read, encoding: encoding, progress: progress, notes: Notes{}}
}

// Summary returns what was unusual about the documents that have been read, and a bit for each that has given no row.
// rowless is nil if all have given one.
func (r *Reader) Summary() (notes Notes, rowless *big.Int) {
	if r.rowless.Sign() == 0 {
		return r.notes, nil
	}
	return r.notes, &r.rowless
}

// ReadLists implements columnar.Source. Documents have no lists.
func (*Reader) ReadLists(int) {}

// ReadJSONLists implements columnar.Source. Documents have no lists.
func (*Reader) ReadJSONLists(int) {}

// ShowTypes implements columnar.Source. All columns are text.
func (*Reader) ShowTypes() {}

// KeepCodes implements columnar.Source. Documents have no dictionaries.
func (*Reader) KeepCodes(int) {}

// Rows implements columnar.Source.
func (*Reader) Rows() int64 { return -1 }

// Schema implements columnar.Source.
func (*Reader) Schema() (s columnar.Schema) {
	for _, name := range []string{"path", "folder", "text"} {
		s.Fields = append(s.Fields, columnar.Field{Name: name, Kind: table.Text, Type: "string"})
	}
	return s
}

// NextTable implements columnar.Source. It reads the next files concurrently, until some have given a row.
func (r *Reader) NextTable(dst *table.Batch, want []int) error {
	*dst = table.Batch{Columns: make([]table.Column, len(want))}
	r.batch = r.batch[:0]
	for dst.Rows == 0 {
		if r.next == len(r.names) {
			return io.EOF
		}
		files := r.names[r.next:min(len(r.names), r.next+BatchFiles)]
		contents := make([][]byte, len(files))
		reading := panics.NewGroup()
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
			if err := r.addRow(dst, want, files[i], contents[i]); err != nil {
				return err
			}
			r.next++
		}
	}
	return nil
}

func (r *Reader) addRow(dst *table.Batch, want []int, name string, content []byte) error {
	text, skipped, err := textOf(r.paths[r.next], content, r.encoding)
	if err != nil {
		return err
	}
	if skipped != "" {
		r.notes.Add(name, skipped)
		r.rowless.SetBit(&r.rowless, r.next, 1)
		return nil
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
	return nil
}

// NoteFiltered is told which rows of the last batch have passed a row filter.
func (r *Reader) NoteFiltered(passed []int) {
	for row, position := range r.batch {
		if !slices.Contains(passed, row) {
			r.rowless.SetBit(&r.rowless, position, 1)
		}
	}
}

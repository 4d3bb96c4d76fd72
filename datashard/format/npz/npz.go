// Package npz reads and writes sparse rows as scipy.sparse.save_npz stores them: as a zip archive of NumPy arrays
// (docs/formats/npz.md). Package decoder reads a Matrix. To a Writer,
// parley data convert adds one batch of rows after the other. Array is a single array of such a
// file; model export uses it too.
//
// The arrays are stored one after the other, each preceded by its length, but every batch
// contributes to all of them. So a Writer spools the arrays to temporary files, and compresses them
// into the archive at the end. Its memory does not depend on the number of rows. Only one goroutine
// at a time may use a Writer.
package npz

import (
	"archive/zip"
	"cmp"
	"errors"
	"io"
	"math"

	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Writer writes one .npz file.
type Writer struct {
	w        io.Writer
	indptr   *spool // one past the last nonzero of each row, 8 bytes
	indices  *spool // 4 bytes
	data     *spool // 4 bytes
	labels   *spool // 4 bytes
	weights  *spool // 4 bytes; empty if there are none
	exposure *spool // 4 bytes; empty if there is none
	rows     int64
	nonzeros int64
	least    int64 // columns that the rows need
}

// New returns a writer of a file to w, with its temporary files in tempDir. Close
// or Abort must be called to remove them.
func New(w io.Writer, tempDir string) (*Writer, error) {
	n := &Writer{w: w}
	for _, s := range n.spools() {
		var err error
		if *s, err = newSpool(tempDir); err != nil {
			return nil, errors.Join(err, n.Abort())
		}
	}
	return n, nil
}

func (n *Writer) spools() []**spool {
	return []**spool{&n.indptr, &n.indices, &n.data, &n.labels, &n.weights, &n.exposure}
}

// Add appends rows and keeps nothing of them. Either all rows of a file have
// weights, or none has; so with exposures.
func (n *Writer) Add(rows *batch.CSR) error {
	if rows.Rows() == 0 {
		return nil
	}
	if n.rows > 0 && ((rows.Weights != nil) != (n.weights.size > 0) || (rows.Exposure != nil) != (n.exposure.size > 0)) {
		return param.Errorf(param.Invalid, "row %d: only some rows have weights or exposures: give them to all rows or to none", n.rows+1)
	}
	start := rows.Offsets[0]
	ends := make([]int64, rows.Rows())
	for i, end := range rows.Offsets[1:] {
		ends[i] = n.nonzeros + int64(end-start)
	}
	n.indptr.write(ends)
	end := rows.Offsets[rows.Rows()]
	for _, column := range rows.Columns[start:end] {
		n.least = max(n.least, int64(column)+1)
	}
	n.indices.write(rows.Columns[start:end])
	n.data.write(rows.Values[start:end])
	n.labels.write(rows.Labels)
	n.weights.write(rows.Weights)
	n.exposure.write(rows.Exposure)
	n.rows, n.nonzeros = n.rows+int64(rows.Rows()), n.nonzeros+int64(end-start)
	return n.failed()
}

// failed returns the first error of spooling.
func (n *Writer) failed() error {
	for _, s := range n.spools() {
		if (*s).err != nil {
			return (*s).err
		}
	}
	return nil
}

// Close writes the file, a matrix of that many columns, and removes the temporary
// files. columns 0 means as many as the rows use.
func (n *Writer) Close(columns int64) error {
	err := n.failed()
	if err == nil {
		err = n.write(columns)
	}
	return errors.Join(err, n.Abort())
}

// Abort removes the temporary files without writing; after Close it does nothing.
func (n *Writer) Abort() error {
	var err error
	for _, s := range n.spools() {
		if *s != nil {
			err = errors.Join(err, (*s).remove())
			*s = nil
		}
	}
	return err
}

func (n *Writer) write(columns int64) error {
	columns = cmp.Or(columns, n.least)
	if columns < n.least {
		return param.Errorf(param.Invalid, "a matrix of %d columns, but the rows use %d", columns, n.least)
	}
	// scipy wants both index arrays of one type.
	index, wide := "<i4", columns > math.MaxInt32 || n.nonzeros > math.MaxInt32
	if wide {
		index = "<i8"
	}
	z := zip.NewWriter(n.w)
	for _, a := range []Array{
		{"indices", index, Shape(n.nonzeros), func(w io.Writer) error { return n.indices.copyInts(w, 4, wide) }},
		{"indptr", index, Shape(n.rows + 1), func(w io.Writer) error { return n.copyIndptr(w, wide) }},
		{"format", "|S3", Shape(), func(w io.Writer) error { _, err := io.WriteString(w, "csr"); return err }},
		{"shape", "<i8", Shape(2), func(w io.Writer) error { return writeInts(w, true, n.rows, columns) }},
		{"data", "<f4", Shape(n.nonzeros), n.data.copy},
		{"labels", "<f4", Shape(n.rows), n.labels.copy},
		{"weights", "<f4", Shape(n.rows), n.weights.copy},
		{"exposure", "<f4", Shape(n.rows), n.exposure.copy},
	} {
		if (a.Name == "weights" && n.weights.size == 0) || (a.Name == "exposure" && n.exposure.size == 0) {
			continue
		}
		if err := a.Write(z); err != nil {
			return err
		}
	}
	return z.Close()
}

// copyIndptr writes where each row begins and the last one ends.
func (n *Writer) copyIndptr(w io.Writer, wide bool) error {
	if err := writeInts(w, wide, 0); err != nil {
		return err
	}
	return n.indptr.copyInts(w, 8, wide)
}

package datashard

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"parley/datashard/format/libsvm"
	"parley/datashard/format/sparseblock"
	"parley/datashard/location"
	"parley/datashard/rowhash"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// This file has the rowRun, the piece in which raw rows pass from the rowLocator to a rowParser, and the methods that
// say where a row of it is, for messages. Raw rows are either lines of text, or typed: Parquet and Arrow tables and
// documents are decoded to blocks of columns (table.Batch.AppendBlock). A typed row's line is its number.
//
// In a dataset of documents, each text file is one row, and the run's file stands for a group of them (Documents). The
// layout has the file's header. Its Rowless has a bit for each document that was skipped or filtered out.

// rowRun holds consecutive rows of one file: lines of text, or a block of typed rows.
type rowRun struct {
	file      *location.File // has the rows
	layout    *fileLayout    // says where that file has the dataset's columns
	fileIndex int            // the position of the file in the listing
	data      []byte         // whole lines that end with a newline, or a block
	skip      int64          // the rows of the block before those of the run; 0 for text
	offset    int64          // of the text in the decompressed file; 0 for typed rows
	line      int64          // the number of its first line in the file, from 1
	first     int64          // position of its first row in the dataset
	rows      int64          // the number of its rows
}

// typed reports whether the run is a block of typed rows, and not text.
func (r *rowRun) typed() bool { return r.layout.Unpacked.InBlocks() }

// checkRows returns an error unless parsing the run has given as many rows as the scan found.
func (r *rowRun) checkRows(parsed int) error {
	if int64(parsed) == r.rows {
		return nil
	}
	return param.Errorf(param.Corrupt, "%s:%d: there are %d rows from here on, but there were %d when the "+
		"file was scanned",
		r.file.Path, r.line, parsed, r.rows)
}

// malformed returns the error for a block that cannot be decoded.
func (r *rowRun) malformed(err error) error {
	return param.Errorf(param.Corrupt, "%s:%d: the decoded rows from here on are corrupt: %w", r.file.Path, r.line, err)
}

// eachBlock calls each with a run for every block that has requested rows. all describes an extent of several blocks as
// if it were one run.
func eachBlock(all rowRun, each func(rowRun) error) error {
	for data := all.data; all.rows > 0; {
		block, rows, err := table.CutBlock(data)
		if err != nil {
			return all.malformed(io.ErrUnexpectedEOF)
		}
		data = data[len(block):]
		if int64(rows) <= all.skip {
			all.skip -= int64(rows)
			continue
		}
		run := all
		run.data = block
		run.rows = min(all.rows, int64(rows)-all.skip)
		if err := each(run); err != nil {
			return err
		}
		all.skip = 0
		all.rows -= run.rows
		all.first += run.rows
		all.line += run.rows
	}
	return nil
}

// badRow describes a bad row of the run, for display. at has the offsets that the parser has found in the run. Its
// Starts are byte offsets in the run, and its Lines count from 1 within the run.
func (r *rowRun) badRow(at *table.RowOffsets, b table.BadRow) plan.BadRow {
	start := int(at.Starts[b.Row])
	text := r.data[start:]
	if r.layout.Unpacked.SparseBlocks {
		text = r.sparseLine(b.Row)
	} else if r.typed() {
		text = r.typedLine(b.Row)
	}
	file, line := r.place(r.line + int64(at.Lines[b.Row]) - 1)
	return plan.BadRow{Row: r.first + int64(b.Row), File: file, Line: line,
		Offset: r.offset + int64(start), Code: b.Code, Reason: b.Reason, Excerpt: linePrefix(text)}
}

// place returns the file and line number that a message should give for a line of the run. In a group of documents each
// row is a file of its own, so the result is that file and line 1.
func (r *rowRun) place(line int64) (string, int64) {
	left := line // counts down the documents that have given a row
	for i, d := range r.file.Documents {
		if r.layout.Rowless == nil || r.layout.Rowless.Bit(i) == 0 {
			left--
		}
		if left == 0 {
			return strings.ToValidUTF8(d.Path, "\uFFFD"), 1
		}
	}
	return r.file.Path, line
}

// typedLine returns a row of a run of typed rows as a line of csv, for messages.
func (r *rowRun) typedLine(row int) []byte {
	// Cells is the number of columns that the block stores.
	columns := table.FirstColumns(r.layout.Cells)
	var b table.Batch
	if b.ReadBlock(r.data, columns, int(r.skip)+row, int(r.skip)+row+1) != nil {
		return []byte{'\n'}
	}
	var lines rowhash.CSVLines
	lines.Begin(&b)
	// Ignored columns at the end of Names are not stored in the block, and are shown as empty cells.
	return lines.Line(0, len(r.layout.Names)-len(columns))
}

// sparseLine returns a row of a run of sparse blocks as a line of libsvm, for messages.
func (r *rowRun) sparseLine(row int) []byte {
	var d sparseblock.Decoder
	if d.Read(r.data, int(r.skip)+row, int(r.skip)+row+1) != nil {
		return []byte{'\n'}
	}
	one := batch.CSR{Labels: []float32{float32(d.Label(0))}}
	one.Columns, one.Values = d.Row(0)
	one.Offsets = []uint32{0, uint32(len(one.Values))}
	return libsvm.Append(nil, &one, 0, r.layout.Unpacked.Base())
}

// linePrefix returns the beginning of a line as valid text.
func linePrefix(text []byte) string {
	const most = 200 // bytes: enough to recognize the row, and short enough for a message
	line := text[:bytes.IndexByte(text, '\n')]
	line = bytes.TrimSuffix(line, []byte{'\r'})
	more := ""
	if len(line) > most {
		// Cut before a character that would be divided. In invalid text, none may begin within that distance.
		end := most
		for end > most-(utf8.UTFMax-1) && !utf8.RuneStart(line[end]) {
			end--
		}
		line = line[:end]
		more = "..."
	}
	return string(bytes.ToValidUTF8(line, []byte("\uFFFD"))) + more
}

// badRowMessage formats a bad row for an error message.
func badRowMessage(b plan.BadRow) string { return fmt.Sprintf("%s:%d: %s", b.File, b.Line, b.Reason) }

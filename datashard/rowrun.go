package datashard

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"parley/datashard/format"
	"parley/datashard/location"
	"parley/datashard/rowhash"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// rowRun holds consecutive rows of one file: lines of text, or a block of typed rows.
type rowRun struct {
	file        *location.File
	layout      *fileLayout
	fileIndex   int // of the file
	data        []byte
	skip        int64 // rows of a block before those of the run
	offset      int64 // of the text in the file
	line        int64 // number of its first line
	first       int64 // position of its first row in the dataset
	rows        int64
	atFileStart bool // it begins with the first row of the file
}

func (r *rowRun) typed() bool { return r.layout.Unpacked.Format == format.Typed.Name }

// checkRows returns an error unless parsing the run has given as many rows as the scan found.
func (r *rowRun) checkRows(parsed int) error {
	if int64(parsed) == r.rows {
		return nil
	}
	return param.Errorf(param.Corrupt, "%s:%d: there are %d rows from here on, but there were %d when the file was scanned",
		r.file.Path, r.line, parsed, r.rows)
}

func (r *rowRun) malformed(err error) error {
	return param.Errorf(param.Corrupt, "%s:%d: the decoded rows from here on are corrupt: %w", r.file.Path, r.line, err)
}

// eachBlock calls each with a run for every block of an extent, which is given as one run.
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

// badRow describes a bad row of the run, for display.
func (r *rowRun) badRow(at *table.RowOffsets, b table.BadRow) plan.BadRow {
	start := int(at.Starts[b.Row])
	text := r.data[start:]
	if r.typed() {
		text = r.typedLine(b.Row)
	}
	file, line := r.place(r.line + int64(at.Lines[b.Row]) - 1)
	return plan.BadRow{Row: r.first + int64(b.Row), File: file, Line: line,
		Offset: r.offset + int64(start), Code: b.Code, Reason: b.Reason, Excerpt: linePrefix(text)}
}

// place returns the file and line number that a message should give for a line of the run. In a group of documents each
// row is a file of its own, so the result is that file and line 1.
func (r *rowRun) place(line int64) (string, int64) {
	left := line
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
	columns := table.FirstColumns(r.layout.Cells)
	var b table.Batch
	if b.ReadBlock(r.data, columns, int(r.skip)+row, int(r.skip)+row+1) != nil {
		return []byte{'\n'}
	}
	var lines rowhash.CSVLines
	lines.Begin(&b)
	return lines.Line(0, len(r.layout.Names)-len(columns))
}

// linePrefix returns the beginning of a line as valid text.
func linePrefix(text []byte) string {
	const most = 200
	line := text[:bytes.IndexByte(text, '\n')]
	line = bytes.TrimSuffix(line, []byte{'\r'})
	more := ""
	if len(line) > most {
		line = line[:most]
		more = "..."
		for len(line) > most-utf8.UTFMax && !utf8.Valid(line[max(0, len(line)-utf8.UTFMax):]) {
			line = line[:len(line)-1]
		}
	}
	return string(bytes.ToValidUTF8(line, []byte("\uFFFD"))) + more
}

// badRowMessage formats a bad row for an error message.
func badRowMessage(b plan.BadRow) string { return fmt.Sprintf("%s:%d: %s", b.File, b.Line, b.Reason) }

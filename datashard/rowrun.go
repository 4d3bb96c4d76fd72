package datashard

import (
	"bytes"
	"context"
	"fmt"
	"sort"
	"unicode/utf8"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// rowRun holds consecutive rows of one file: lines of text, or a block of typed rows.
type rowRun struct {
	file   *fileLocation
	layout *fileLayout
	index  int // of the file
	text   []byte
	skip   int64 // rows of a block before those of the run
	offset int64 // of the text in the file
	line   int64 // number of its first line
	first  int64 // position of its first row in the dataset
	rows   int64
	top    bool // it begins with the first row of the file
}

// rowLocator finds the rows of a manifest in its splits.
type rowLocator struct {
	store   *SplitStore
	files   []fileLocation
	layouts []*fileLayout
	splits  []plan.Split
	first   []int64 // position of each split's first row
	rows    int64
	ahead   readAhead
}

// locate returns the locator of a manifest.
func (sc *Scanner) locate(m *plan.Manifest) (*rowLocator, error) {
	l := &rowLocator{store: sc.splits, files: sc.listing.files, layouts: sc.schema.layouts}
	for _, s := range m.Splits {
		l.splits, l.first = append(l.splits, s), append(l.first, l.rows)
		l.rows += s.Rows
	}
	if l.rows != m.Rows {
		return nil, param.Errorf(param.Invalid, "%s: the manifest has %d rows, but its splits have %d", sc.source.Path, m.Rows, l.rows)
	}
	return l, nil
}

// splitOf returns the split that has a row of the dataset, and the row's position in it.
func (l *rowLocator) splitOf(row int64) (plan.Split, int64) {
	i := sort.Search(len(l.first), func(i int) bool { return l.first[i] > row }) - 1
	return l.splits[i], row - l.first[i]
}

// extentBuffer is the memory of a reader of one rowLocator.
type extentBuffer struct {
	data []byte
	// last is the latest extent of typed rows, including the rows of its blocks that were not requested. A long block
	// is thus read once for all its shards. first is the position of its first row in the dataset.
	last  Extent
	first int64
}

// bufferedExtent is the method extent, but takes the rows from the buffer if they are still there.
func (l *rowLocator) bufferedExtent(ctx context.Context, first, rows int64, b *extentBuffer) (*Extent, error) {
	if skip := first - b.first; 0 <= skip && skip < b.last.Rows {
		return &Extent{Data: b.last.Data, Rows: min(rows, b.last.Rows-skip), Skip: skip, Line: b.last.Line + skip}, nil
	}
	b.last = Extent{}
	e, err := l.extent(ctx, first, rows, &b.data)
	if split, _ := l.splitOf(first); err == nil && l.layouts[split.File].Unpacked.Format == typedFormat.name {
		b.last, b.first = Extent{Data: e.Data, Rows: e.heldRows(), Line: e.Line - e.Skip}, first-e.Skip
	}
	return e, err
}

// runs calls each with the rows [first, first+rows), in order. A run is valid during the call.
func (l *rowLocator) runs(ctx context.Context, first, rows int64, buffer *extentBuffer, each func(rowRun) error) error {
	for end := first + rows; first < end; {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		split, from := l.splitOf(first)
		e, err := l.bufferedExtent(ctx, first, end-first, buffer)
		if err != nil {
			return err
		}
		file := split.File
		run := rowRun{file: &l.files[file], layout: l.layouts[file], index: file,
			text: e.Data, skip: e.Skip, offset: e.Offset, line: e.Line, first: first, rows: e.Rows}
		run.top = from == 0 && split.Part == 0
		if run.typed() {
			err = eachBlock(run, each)
		} else {
			run.text = endLine(run.text)
			err = each(run)
		}
		if err != nil {
			return err
		}
		first += e.Rows
	}
	return nil
}

func (r *rowRun) typed() bool { return r.layout.Unpacked.Format == typedFormat.name }

// checkRows returns an error unless parsing the run has given as many rows as the scan found.
func (r *rowRun) checkRows(parsed int) error {
	if int64(parsed) == r.rows {
		return nil
	}
	return param.Errorf(param.Corrupt, "%s:%d: there are %d rows from here on, but there were %d when the file was scanned",
		r.file.path, r.line, parsed, r.rows)
}

// badRow describes a bad row of the run, for display.
func (r *rowRun) badRow(at *table.RowOffsets, b table.BadRow) plan.BadRow {
	start := int(at.Starts[b.Row])
	text := r.text[start:]
	if r.typed() {
		text = r.typedLine(b.Row)
	}
	file, line := r.place(r.line + int64(at.Lines[b.Row]) - 1)
	return plan.BadRow{Row: r.first + int64(b.Row), File: file, Line: line,
		Offset: r.offset + int64(start), Code: b.Code, Reason: b.Reason, Excerpt: linePrefix(text)}
}

// linePrefix returns the beginning of a line as valid text.
func linePrefix(text []byte) string {
	const most = 200
	line := text[:bytes.IndexByte(text, '\n')]
	line = bytes.TrimSuffix(line, []byte{'\r'})
	more := ""
	if len(line) > most {
		line, more = line[:most], "..."
		for len(line) > most-utf8.UTFMax && !utf8.Valid(line[max(0, len(line)-utf8.UTFMax):]) {
			line = line[:len(line)-1]
		}
	}
	return string(bytes.ToValidUTF8(line, []byte("\uFFFD"))) + more
}

// describe formats a bad row for an error message.
func describe(b plan.BadRow) string { return fmt.Sprintf("%s:%d: %s", b.File, b.Line, b.Reason) }

// cells parses the wanted columns of consecutive shards into r.table, and calls each after every run.
func (l *rowLocator) cells(ctx context.Context, r *rowParser, shards []plan.Shard, want []int, each func(*rowParser, rowRun) error) error {
	first, rows := rowSpan(shards)
	return l.runs(ctx, first, rows, &r.buffer, func(run rowRun) error {
		if err := r.cells(run, want); err != nil {
			return err
		}
		return each(r, run)
	})
}

// rowSpan returns the first row of consecutive shards, and how many rows they have.
func rowSpan(shards []plan.Shard) (first, rows int64) {
	if len(shards) == 0 {
		return 0, 0
	}
	last := shards[len(shards)-1]
	return shards[0].FirstRow, last.FirstRow + last.Rows - shards[0].FirstRow
}

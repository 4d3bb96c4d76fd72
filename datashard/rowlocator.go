package datashard

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"parley/datashard/location"
	"parley/datashard/rawfile"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file fetches rows by their position in the dataset, for all readers of a Loader or a ScanResult. It finds the
// split that has them, gets an extent (a range of its raw rows) from the SplitStore, which may ask another trainer, and
// hands that out as rowRuns. Two kinds of buffering save reads: extentBuffer for typed rows, and readAhead for text.
//
// A split is a part of a file, and its holder is the trainer that has decoded it. A rowRun is consecutive rows of one
// file, as a parser takes them. Typed rows are those of Parquet and Arrow files, which are decoded to binary blocks of
// columns. A block cannot be cut without decoding it, so an Extent of them has whole blocks: Skip is the number of rows
// before the requested ones, and heldRows counts all. An Extent of text has just the requested lines.

// rowLocator finds the rows of a manifest in its splits. It is safe for concurrent use.
type rowLocator struct {
	store     *SplitStore     // returns the raw rows of a split
	files     []location.File // those of the listing
	layouts   []*fileLayout   // by file: where its rows have the columns
	splits    []plan.Split    // those of the manifest, in the order of the rows
	firstRows []int64         // the position in the dataset of each split's first row
	rows      int64           // the number of rows in all splits
	ahead     readAhead       // has the text that was fetched from other trainers before it was asked for
}

// newRowLocator returns the locator of a manifest. It fails if the rows of the splits do not add up.
func (sc *Scanner) newRowLocator(m *plan.Manifest) (*rowLocator, error) {
	l := &rowLocator{store: sc.splits, files: sc.listing.files, layouts: sc.schema.layouts}
	for _, s := range m.Splits {
		l.splits = append(l.splits, s)
		l.firstRows = append(l.firstRows, l.rows)
		l.rows += s.Rows
	}
	if l.rows != m.Rows {
		return nil, param.Errorf(param.Invalid, "%s: the manifest has %d rows, but its splits have %d", sc.source.Path,
			m.Rows, l.rows)
	}
	return l, nil
}

// splitOf returns the split that has a row of the dataset, and the row's position in it.
func (l *rowLocator) splitOf(row int64) (plan.Split, int64) {
	i := sort.Search(len(l.firstRows), func(i int) bool { return l.firstRows[i] > row }) - 1
	return l.splits[i], row - l.firstRows[i]
}

// eachRun calls each with the rows [first, first+rows), in order. A run is valid during the call.
func (l *rowLocator) eachRun(ctx context.Context, first, rows int64, buffer *extentBuffer,
	each func(rowRun) error) error {
	for end := first + rows; first < end; {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		split, _ := l.splitOf(first)
		e, err := l.bufferedExtent(ctx, first, end-first, buffer)
		if err != nil {
			return err
		}
		file := split.File
		run := rowRun{file: &l.files[file], layout: l.layouts[file], fileIndex: file,
			data: e.Data, skip: e.Skip, offset: e.Offset, line: e.Line, first: first, rows: e.Rows}
		if run.typed() {
			err = eachBlock(run, each)
		} else {
			// The last line of a file may lack its newline, which EndLine adds.
			run.data = rawfile.EndLine(run.data)
			err = each(run)
		}
		if err != nil {
			return err
		}
		first += e.Rows
	}
	return nil
}

// eachParsedRun parses the wanted columns of consecutive shards into r.table, and calls each after every run.
func (l *rowLocator) eachParsedRun(ctx context.Context, r *rowParser, shards []plan.Shard, want []int,
	each func(*rowParser, rowRun) error) error {
	first, rows := rowSpan(shards)
	return l.eachRun(ctx, first, rows, &r.buffer, func(run rowRun) error {
		if err := r.parseCells(run, want); err != nil {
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

// extentBuffer is the memory of a reader of one rowLocator.
type extentBuffer struct {
	data []byte // the memory into which extents are read
	// last is the latest extent of typed rows, including the rows of its blocks that were not requested. A long block
	// is thus read once for all its shards. It has no rows for text.
	last  Extent
	first int64 // the position in the dataset of the first row of last
}

// bufferedExtent is the method extent, but takes the rows from the buffer if they are still there.
func (l *rowLocator) bufferedExtent(ctx context.Context, first, rows int64, b *extentBuffer) (*Extent, error) {
	if skip := first - b.first; 0 <= skip && skip < b.last.Rows {
		return &Extent{Data: b.last.Data, Rows: min(rows, b.last.Rows-skip), Skip: skip, Line: b.last.Line + skip}, nil
	}
	b.last = Extent{}
	e, err := l.extent(ctx, first, rows, &b.data)
	if split, _ := l.splitOf(first); err == nil && l.layouts[split.File].Unpacked.InBlocks() {
		b.last = Extent{Data: e.Data, Rows: e.heldRows(), Line: e.Line - e.Skip}
		b.first = first - e.Skip
	}
	return e, err
}

// extent returns at least one and at most the given number of rows of the dataset, from first on. They are all of one
// split, and may be in *buffer.
func (l *rowLocator) extent(ctx context.Context, first, rows int64, buffer *[]byte) (e *Extent, err error) {
	split, from := l.splitOf(first)
	fetch := func(rows int64, buffer *[]byte) (*Extent, error) {
		return l.store.extent(ctx, split, from, min(from+rows, split.Rows), buffer)
	}
	// Only text from other trainers is read ahead. Decoded says that this process holds the split itself.
	if l.layouts[split.File].Unpacked.InBlocks() || l.ahead.disabled.Load() ||
		l.store.Decoded(split.SplitID) {
		return fetch(rows, buffer)
	}
	w := l.ahead.take(first)
	// size estimates the bytes of this request. If the window is empty, and has room for two such requests, fill it
	// with a whole number of them.
	if size := w.rowBytes * rows; w.rest.Rows == 0 && size > 0 && 2*size <= readAheadBytes {
		if e, err = fetch(readAheadBytes/size*rows, &w.buffer); err != nil {
			return nil, err
		}
		e.Data = rawfile.EndLine(e.Data)
		if int64(bytes.Count(e.Data, []byte{'\n'})) != e.Rows {
			l.ahead.disabled.Store(true)
			return fetch(rows, buffer)
		}
		w.rest = *e
	}
	if w.rest.Rows > 0 {
		e = w.takeRows(rows, buffer)
	} else if e, err = fetch(rows, buffer); err != nil {
		return nil, err
	}
	w.next = first + e.Rows
	w.rowBytes = int64(len(e.Data)) / e.Rows
	l.ahead.put(w)
	return e, nil
}

// readAheadBytes is how much text is fetched at once from another trainer. Text is parsed one shard at a time, and a
// shard of narrow rows has only some tens of kilobytes. With a request for each, all trainers would wait for the holder
// of a large compressed file. So a reader that continues where it has ended gets about readAheadBytes at once. Readers
// in random order get only what they ask for.
const readAheadBytes = 512 << 10

// readAhead keeps track of the recent readers of other trainers' text. It is safe for concurrent use.
type readAhead struct {
	// disabled is set once the text turns out not to have exactly one row on each line, which cutting it relies on.
	disabled atomic.Bool
	mu       sync.Mutex    // guards windows
	windows  []*readWindow // those that no reader is using, oldest first
}

// readWindow is the state of one sequential reader.
type readWindow struct {
	next     int64  // the position in the dataset of the row that it will ask for
	rowBytes int64  // the mean size of the rows that it has last read, or 0 if it has read none
	rest     Extent // the fetched rows from next on, if any
	buffer   []byte // the memory of rest
}

// take removes and returns the window that continues with a row, or else returns a new one.
func (a *readAhead) take(row int64) *readWindow {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i, w := range a.windows {
		if w.next == row {
			a.windows = slices.Delete(a.windows, i, i+1)
			return w
		}
	}
	return &readWindow{next: row}
}

// put keeps a window for the next read, and forgets the oldest ones.
func (a *readAhead) put(w *readWindow) {
	const windowsPerCore = 4 // two workers prepare on a core, and with data.split each reads its rows twice
	a.mu.Lock()
	defer a.mu.Unlock()
	a.windows = append(a.windows, w)
	a.windows = slices.Delete(a.windows, 0, max(0, len(a.windows)-windowsPerCore*runtime.GOMAXPROCS(0)))
}

// takeRows moves up to the given number of rows from the start of the window to *buffer, and returns them.
func (w *readWindow) takeRows(rows int64, buffer *[]byte) *Extent {
	e := w.rest
	size := 0
	e.Rows = min(rows, e.Rows)
	for range e.Rows {
		size += bytes.IndexByte(e.Data[size:], '\n') + 1
	}
	w.rest = Extent{Data: e.Data[size:], Rows: w.rest.Rows - e.Rows, Line: e.Line + e.Rows,
		Offset: e.Offset + int64(size)}
	*buffer = append((*buffer)[:0], e.Data[:size]...)
	e.Data = *buffer
	return &e
}

package datashard

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// Text is parsed one shard at a time, and a shard of narrow rows has only some tens of kilobytes. With a request for
// each, all trainers would wait for the holder of a large compressed file. So a reader that continues where it has
// ended gets about readAheadBytes at once. Readers in random order get only what they ask for.
const readAheadBytes = 512 << 10

// readAhead keeps track of the recent readers of other trainers' text. It is safe for concurrent use.
type readAhead struct {
	// disabled is set once the text turns out not to have exactly one row on each line, which cutting it relies on.
	disabled atomic.Bool
	mu       sync.Mutex
	windows  []*readWindow // those that no reader is using, oldest first
}

// readWindow is the state of one sequential reader.
type readWindow struct {
	next     int64  // the position in the dataset of the row that it will ask for
	rowBytes int64  // the mean size of the rows that it has last read, or 0 if it has read none
	rest     Extent // the fetched rows from next on, if any
	buffer   []byte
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

// extent returns at least one and at most the given number of rows of the dataset, from first on. They are all of one
// split, and may be in *buffer.
func (l *rowLocator) extent(ctx context.Context, first, rows int64, buffer *[]byte) (e *Extent, err error) {
	split, from := l.splitOf(first)
	fetch := func(rows int64, buffer *[]byte) (*Extent, error) {
		return l.store.extent(ctx, split, from, min(from+rows, split.Rows), buffer)
	}
	if l.layouts[split.File].Unpacked.Format == typedFormat.name || l.ahead.disabled.Load() || l.store.Decoded(split.SplitID) {
		return fetch(rows, buffer)
	}
	w := l.ahead.take(first)
	if size := w.rowBytes * rows; w.rest.Rows == 0 && size > 0 && 2*size <= readAheadBytes {
		if e, err = fetch(readAheadBytes/size*rows, &w.buffer); err != nil {
			return nil, err
		}
		e.Data = endLine(e.Data)
		if int64(bytes.Count(e.Data, []byte{'\n'})) != e.Rows {
			l.ahead.disabled.Store(true)
			return fetch(rows, buffer)
		}
		w.rest = *e
	}
	if w.rest.Rows > 0 {
		e = w.cut(rows, buffer)
	} else if e, err = fetch(rows, buffer); err != nil {
		return nil, err
	}
	w.next, w.rowBytes = first+e.Rows, int64(len(e.Data))/e.Rows
	l.ahead.put(w)
	return e, nil
}

// cut moves up to the given number of rows from the start of the window to *buffer, and returns them.
func (w *readWindow) cut(rows int64, buffer *[]byte) *Extent {
	e, size := w.rest, 0
	e.Rows = min(rows, e.Rows)
	for range e.Rows {
		size += bytes.IndexByte(e.Data[size:], '\n') + 1
	}
	w.rest = Extent{Data: e.Data[size:], Rows: w.rest.Rows - e.Rows, Line: e.Line + e.Rows, Offset: e.Offset + int64(size)}
	*buffer = append((*buffer)[:0], e.Data[:size]...)
	e.Data = *buffer
	return &e
}

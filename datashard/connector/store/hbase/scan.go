package hbase

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"path"
	"strconv"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/protobuf"
	"parley/datashard/connector/store/rest"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
)

// Read implements [store.Table].
func (t *Table) Read(ctx context.Context, part int, each func(*table.Batch) error) error {
	to := store.NewBuilder(t.Schema().Fields, each)
	row := make([]cellValue, len(t.columns))
	started := false
	end := func() error {
		if !started {
			return nil
		}
		for i := range row {
			if row[i].there {
				to.Text(i, row[i].text)
			} else {
				to.Missing(i)
			}
			row[i].there = false
		}
		return to.EndRow()
	}
	if err := t.scanAll(ctx, t.parts[part], func(p rowFragment) error {
		if p.first {
			if err := end(); err != nil {
				return err
			}
			started = true
			if i, ok := t.place[keyColumn]; ok {
				row[i].set(p.key)
			}
		}
		for _, c := range p.cells {
			if i, ok := t.place[string(c.column)]; ok {
				row[i].set(c.value)
			} else if t.all {
				return t.server.Invalid("the column %s first appears in the row %s, after the %d rows from which the columns were inferred: list the columns that you want in select; the others are %s", table.Quote(c.column), table.Quote(p.key), inferenceRows, store.List(t.columns))
			}
		}
		return nil
	}); err != nil {
		return err
	}
	if err := end(); err != nil {
		return err
	}
	return to.Flush()
}

// cellValue is a cell of the row being processed.
type cellValue struct {
	there bool
	text  []byte
}

// set stores a copy of a value. Binary data is escaped as in the HBase shell: each byte that is not printable ASCII
// becomes \xNN.
func (v *cellValue) set(text []byte) {
	v.there, v.text = true, v.text[:0]
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		v.text = append(v.text, text...)
		return
	}
	for _, c := range text {
		if c >= ' ' && c <= '~' {
			v.text = append(v.text, c)
		} else {
			v.text = fmt.Appendf(v.text, `\x%02X`, c)
		}
	}
}

// rowFragment is a row, or a part of one: a row with many cells arrives in several fragments.
type rowFragment struct {
	first bool // of its row
	key   []byte
	cells []cell
}

// cell is one cell of a scanner's response.
type cell struct {
	column, value []byte
	time          uint64
}

// errEnough ends a scan without an error.
var errEnough = errors.New("enough")

// Bounds on the cells per request to the gateway, which builds each response in memory. The count starts at fewCells,
// and adapts to the cell sizes seen so far, aiming at responseBytes.
const (
	fewCells      = 100
	manyCells     = 4000
	responseBytes = 8 << 20
)

// scannerSpec is the request that creates a scanner on the gateway. Times are in milliseconds, and
// ends are exclusive.
type scannerSpec struct {
	StartRow    []byte   `json:"startRow,omitempty"`
	EndRow      []byte   `json:"endRow,omitempty"`
	Column      [][]byte `json:"column,omitempty"`
	Filter      string   `json:"filter,omitempty"`
	StartTime   int64    `json:"startTime,omitempty"`
	EndTime     int64    `json:"endTime,omitempty"`
	Batch       int      `json:"batch"`
	MaxVersions int      `json:"maxVersions"`
}

// create makes a scanner at the gateway, and returns its path.
func (t *Table) create(ctx context.Context, s scannerSpec) (string, error) {
	s.Batch, s.MaxVersions = fewCells, 1
	body, err := json.Marshal(s)
	if err != nil {
		return "", err
	}
	answer, err := t.server.Send(ctx, http.MethodPut, t.path("/scanner"), body, "Content-Type", "application/json")
	switch {
	case err != nil:
		return "", err
	case answer.StatusCode == http.StatusForbidden: // the same login has read the schema
		return "", t.server.Invalid("the gateway forbids scanners, as a read-only gateway does: use a gateway without hbase.rest.readonly; Parley writes nothing (%s)", rest.TextOf(answer))
	case answer.StatusCode != http.StatusCreated:
		return "", t.refused(answer)
	}
	answer.Body.Close()
	at, err := url.Parse(answer.Header.Get("Location")) // the gateway may know itself by another address than we do
	if err != nil {
		return "", t.server.Invalid("is not an HBase REST gateway: %w", err)
	}
	return t.path("/scanner/" + url.PathEscape(path.Base(at.Path))), nil
}

// scan calls do for the rows of a scanner, until it ends or do returns errEnough. A piece is valid
// during the call. It may end early without an error: see scanAll.
func (t *Table) scan(ctx context.Context, s scannerSpec, do func(rowFragment) error) error {
	scanner, err := t.create(ctx, s)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if answer, err := t.server.Do(ctx, http.MethodDelete, scanner, nil); err == nil {
			answer.Body.Close()
		}
	}()
	r := rowDecoder{t: t, do: do}
	for cells := fewCells; ; cells = r.nextCells(cells) {
		answer, err := t.next(ctx, scanner+"?c="+strconv.Itoa(cells))
		if err != nil {
			return err
		}
		switch answer.StatusCode {
		case http.StatusNoContent:
			answer.Body.Close()
			return nil
		case http.StatusOK:
		default:
			return t.refused(answer)
		}
		err = r.read(answer.Body)
		answer.Body.Close()
		if errors.Is(err, errEnough) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// next fetches a scanner's next response. net/http silently resends a GET whose response was lost, but the scanner
// would then continue after the lost rows. So a resent request is treated as a lost connection.
func (t *Table) next(ctx context.Context, path string) (*http.Response, error) {
	var sent atomic.Int32
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { sent.Add(1) }})
	answer, err := t.server.Do(ctx, http.MethodGet, path, nil, "Accept", "application/x-protobuf")
	if err == nil && sent.Load() > 1 {
		answer.Body.Close()
		return nil, t.server.Lost(io.EOF)
	}
	return answer, err
}

// rowDecoder decodes the responses of a scanner, each a message of rows.
type rowDecoder struct {
	t      *Table
	do     func(rowFragment) error
	begun  bool
	key    []byte // of the last piece
	buffer []byte
	fields protobuf.Fields
	cell   protobuf.Fields
	cells  []cell
	bytes  int // of the last response
}

// nextCells returns how many cells to request next, given how many the last request asked for.
func (r *rowDecoder) nextCells(before int) int {
	fit := responseBytes / (r.bytes/before + 1)
	r.bytes = 0
	return max(1, min(fit, 4*before, manyCells))
}

// maxFragmentBytes bounds a piece of a row. HBase takes cells of 10 MB unless it is set otherwise.
const maxFragmentBytes = 1 << 30

// rowTag begins each row of a response: the field 1, which is a message.
const rowTag = 1<<3 | 2

// read reads one row after the other, so that a response need not fit in memory.
func (r *rowDecoder) read(body io.Reader) error {
	in := bufio.NewReaderSize(body, 64<<10)
	for {
		tag, err := binary.ReadUvarint(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		size := uint64(0)
		if err == nil {
			size, err = binary.ReadUvarint(in)
		}
		if err != nil {
			return r.t.server.Lost(err)
		}
		if tag != rowTag || size > maxFragmentBytes {
			return r.t.server.Lost(protobuf.ErrDamaged)
		}
		r.buffer = buffer.Resize(r.buffer, int(size))
		r.bytes += int(size)
		if _, err := io.ReadFull(in, r.buffer); err != nil {
			return r.t.server.Lost(err)
		}
		if err := r.row(); err != nil {
			return err
		}
	}
}

// row hands the row in the buffer over.
func (r *rowDecoder) row() (err error) {
	if r.fields, err = protobuf.Parse(r.fields[:0], r.buffer); err != nil {
		return r.t.server.Lost(err)
	}
	p := rowFragment{key: r.fields.Bytes(1), cells: r.cells[:0]}
	for _, f := range r.fields {
		if f.Field != 2 {
			continue
		}
		if r.cell, err = protobuf.Parse(r.cell[:0], f.Bytes); err != nil {
			return r.t.server.Lost(err)
		}
		p.cells = append(p.cells, cell{r.cell.Bytes(2), r.cell.Bytes(4), r.cell.Number(3)})
	}
	r.cells = p.cells
	p.first = !r.begun || !bytes.Equal(p.key, r.key)
	r.begun, r.key = true, append(r.key[:0], p.key...)
	return r.do(p)
}

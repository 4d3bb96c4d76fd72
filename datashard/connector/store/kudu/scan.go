package kudu

import (
	"bytes"
	"cmp"
	"container/heap"
	"context"
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/protobuf"
	"parley/internal/rows/table"
)

// batchBytes is the size of the responses that are requested from all tablets of a part together. leastBytes is the
// minimum for one tablet.
const (
	batchBytes = 4 << 20
	leastBytes = 64 << 10
)

// Numbers of the enums ReadMode, OrderMode and RowFormatFlags.
const (
	atSnapshot = 2
	byKey      = 2
	inColumns  = 2
)

// Read implements [store.Table].
func (t *Table) Read(ctx context.Context, part int, each func(*table.Batch) error) error {
	r := partReader{t: t, part: &t.parts[part], conns: map[string]*conn{}, to: store.NewBuilder(t.Schema().Fields, each)}
	defer func() {
		for _, c := range r.conns {
			c.close()
		}
	}()
	read := r.inTurn
	if t.order >= 0 {
		read = r.merged
	}
	if err := read(ctx); err != nil {
		return err
	}
	return r.to.Flush()
}

// partReader reads a part.
type partReader struct {
	t     *Table
	part  *keyRange
	conns map[string]*conn // by server
	to    *store.Builder
}

// inTurn reads one tablet after the other.
func (r *partReader) inTurn(ctx context.Context) error {
	s := tabletScan{reader: r, size: batchBytes}
	for i := range r.part.tablets {
		s.begin(&r.part.tablets[i])
		for {
			ok, err := s.fetch(ctx)
			if err != nil {
				return r.t.wrapError(err)
			}
			if !ok {
				break
			}
			for s.row = range s.rows {
				if err := s.write(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// merged reads all tablets at once, the least key first.
func (r *partReader) merged(ctx context.Context) error {
	var scans scansByKey
	for i := range r.part.tablets {
		s := &tabletScan{reader: r, size: max(leastBytes, batchBytes/len(r.part.tablets))}
		s.begin(&r.part.tablets[i])
		ok, err := s.fetch(ctx)
		if err != nil {
			return r.t.wrapError(err)
		}
		if ok {
			scans = append(scans, s)
		}
	}
	heap.Init(&scans)
	var before []byte // the key of the last row
	for first := true; len(scans) > 0; first = false {
		s := scans[0]
		key := s.key()
		if !first && bytes.Equal(key, before) {
			return r.t.invalid("order: several rows have the same %s, so their order is ambiguous: remove order, or read a table whose primary key has one column", r.t.columns[r.t.order].field.Name)
		}
		before = append(before[:0], key...)
		if err := s.write(); err != nil {
			return err
		}
		if s.row++; s.row == s.rows {
			ok, err := s.fetch(ctx)
			if err != nil {
				return r.t.wrapError(err)
			}
			if !ok {
				heap.Pop(&scans)
				continue
			}
		}
		heap.Fix(&scans, 0)
	}
	return nil
}

// scansByKey is a heap of the scans that have rows left, ordered by the key of their current row.
type scansByKey []*tabletScan

func (h scansByKey) Len() int { return len(h) }
func (h scansByKey) Less(i, j int) bool {
	column := &h[i].reader.t.columns[h[i].reader.t.order]
	return column.compare(h[i].key(), h[j].key()) < 0
}
func (h scansByKey) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *scansByKey) Push(x any)   { *h = append(*h, x.(*tabletScan)) }
func (h *scansByKey) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	*h = (*h)[:last]
	return s
}

// tabletScan reads the rows of a tablet, some thousands at a time.
type tabletScan struct {
	reader *partReader
	tablet *tablet
	size   int // bytes to ask for
	from   *conn
	id     []byte // the server's id of the scanner
	asked  uint64 // the sequence number of the last request
	last   []byte // the key of the last row so far, if the rows come in order
	more   bool
	buffer []byte // has the cells
	cells  []columnBlock
	rows   int
	row    int // the row being processed
}

// begin makes s a scan of a tablet. It keeps its memory.
func (s *tabletScan) begin(x *tablet) {
	s.tablet, s.from, s.id, s.asked, s.last, s.more = x, nil, nil, 0, nil, true
}

// key returns the value of the column of order in the row being processed.
func (s *tabletScan) key() []byte { return s.cells[s.reader.t.order].at(s.row) }

// write hands over the row being processed.
func (s *tabletScan) write() error {
	t, to := s.reader.t, s.reader.to
	for i := range t.wanted {
		if c := &s.cells[i]; c.isNull(s.row) {
			to.Missing(i)
		} else {
			t.columns[i].read(to, i, c.at(s.row))
		}
	}
	return to.EndRow()
}

// fetch gets the next rows, at least one. ok is false if there are none.
func (s *tabletScan) fetch(ctx context.Context) (ok bool, err error) {
	for s.rows, s.row = 0, 0; s.more && s.rows == 0; {
		a, err := s.ask(ctx)
		if err != nil {
			return false, err
		}
		if a.fields.Has(2) { // only the first answer says it
			s.id = bytes.Clone(a.fields.Bytes(2))
		}
		if a.fields.Has(7) {
			s.last = append(s.last[:0], a.fields.Bytes(7)...)
		}
		s.more = a.fields.Number(3) != 0
		if err := s.decodeResponse(a); err != nil {
			return false, err
		}
	}
	return s.rows > 0, nil
}

// expired is the error code of a scanner that the server has dropped after a minute without requests.
const expired = 7

// ask sends the scan's next request. In a sorted read, a scan may wait for other tablets so long that it expires on the
// server. It is then restarted after its last row.
func (s *tabletScan) ask(ctx context.Context) (a response, err error) {
	if s.from != nil {
		s.asked++
		a, s.buffer, err = s.from.call(ctx, scanTablet, s.request().Bytes(1, s.id), s.buffer)
		var refused *serviceError
		if s.last == nil || !errors.As(err, &refused) || refused.code != expired {
			return a, err
		}
	}
	return s.start(ctx)
}

func (s *tabletScan) request() protobuf.Message {
	return protobuf.Message{}.Uint(3, s.asked).Uint(4, uint64(s.size))
}

// start sends the first request of a scan, to the first server of the tablet that takes it.
func (s *tabletScan) start(ctx context.Context) (a response, err error) {
	s.asked = 0
	var first error
	for _, server := range s.tablet.servers {
		if s.from, err = s.reader.connect(ctx, server); err == nil {
			if a, s.buffer, err = s.from.call(ctx, scanTablet, s.request().Bytes(2, s.scanSpec()), s.buffer); err == nil {
				return a, nil
			}
		}
		first = cmp.Or(first, err)
	}
	return a, first
}

// connect returns the connection to a server, which the scans of a part share.
func (r *partReader) connect(ctx context.Context, server string) (*conn, error) {
	if c := r.conns[server]; c != nil {
		return c, nil
	}
	c, err := dial(ctx, server, r.t.who)
	if err == nil {
		r.conns[server] = c
	}
	return c, err
}

// scanSpec says which rows are wanted.
func (s *tabletScan) scanSpec() protobuf.Message {
	t, part := s.reader.t, s.reader.part
	m := protobuf.Message{}.Bytes(1, s.tablet.id).Uint(5, atSnapshot).Fixed(6, t.time).Uint(10, 0).Uint(14, inColumns)
	for i := range t.columns {
		m = m.Bytes(4, t.columns[i].projection)
	}
	switch {
	case s.last != nil:
		m = m.Bytes(12, s.last)
	case len(part.start) > 0:
		m = m.Bytes(8, part.start)
	}
	if len(part.stop) > 0 {
		m = m.Bytes(9, part.stop)
	}
	if t.order >= 0 {
		m = m.Uint(11, byKey)
	}
	return t.withAuthzToken(m, 15)
}

// withAuthzToken adds the right to read the table to a request.
func (t *Table) withAuthzToken(m protobuf.Message, field protowire.Number) protobuf.Message {
	if t.token == nil {
		return m
	}
	return m.Bytes(field, t.token)
}

// decodeResponse notes where the cells of a response are, and checks that they are all there.
func (s *tabletScan) decodeResponse(a response) error {
	block, err := a.fields.Message(5)
	if err != nil {
		return err
	}
	columns, err := block.Messages(1)
	if err != nil {
		return err
	}
	rows := block.Number(2)
	if rows == 0 {
		return nil
	}
	t := s.reader.t
	if len(columns) != len(t.columns) || rows > maxResponseBytes {
		return protobuf.ErrDamaged
	}
	s.cells = s.cells[:0]
	for i, f := range columns {
		sidecar := func(field protowire.Number) []byte {
			if n := f.Number(field); f.Has(field) && n < uint64(len(a.sidecars)) {
				return a.sidecars[n]
			}
			return nil
		}
		c := columnBlock{size: t.columns[i].size, data: sidecar(1), text: sidecar(2), valid: sidecar(3)}
		if !c.complete(int(rows)) {
			return protobuf.ErrDamaged
		}
		s.cells = append(s.cells, c)
	}
	s.rows = int(rows)
	return nil
}

// columnBlock holds the values of one column in a scan response.
type columnBlock struct {
	size  int    // the size of a value in bytes; 0 for strings
	data  []byte // the values; for strings, their offsets in text
	text  []byte
	valid []byte // a bitmap of the non-null values; nil if there are no nulls
}

// complete reports whether all values are there.
func (c *columnBlock) complete(rows int) bool {
	if c.valid != nil && len(c.valid) < (rows+7)/8 {
		return false
	}
	if c.size > 0 {
		return len(c.data) >= rows*c.size
	}
	if len(c.data) < 4*(rows+1) {
		return false
	}
	for i, before := 0, uint32(0); i <= rows; i++ {
		at := binary.LittleEndian.Uint32(c.data[4*i:])
		if at < before || int(at) > len(c.text) {
			return false
		}
		before = at
	}
	return true
}

func (c *columnBlock) isNull(row int) bool { return c.valid != nil && c.valid[row/8]>>(row%8)&1 == 0 }

// at returns the bytes of a value.
func (c *columnBlock) at(row int) []byte {
	if c.size > 0 {
		return c.data[row*c.size : (row+1)*c.size]
	}
	return c.text[binary.LittleEndian.Uint32(c.data[4*row:]):binary.LittleEndian.Uint32(c.data[4*row+4:])]
}

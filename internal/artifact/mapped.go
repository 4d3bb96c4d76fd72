package artifact

import (
	"encoding/binary"
	"errors"
	"math"
	"runtime"
	"slices"
	"sort"

	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

// Mapped gives the parameters of single columns from the mapped files of a model, dense or sparse. If a file
// is truncated or overwritten meanwhile, its methods return param.Corrupt. It is safe for concurrent use.
type Mapped struct {
	// Tail has the parameters behind the last column, in the order of their keys.
	Tail   []float32
	layout *kind.Layout
	dense  *mappedFile // nil for a sparse model
	parts  []mappedPart
}

// mappedPart is a part of a sparse model.
type mappedPart struct {
	*mappedFile
	ids, rows   []byte
	first, last uint32 // the smallest and the largest column that it stores
}

func (p *mappedPart) len() int        { return len(p.ids) / 4 }
func (p *mappedPart) id(i int) uint32 { return binary.LittleEndian.Uint32(p.ids[4*i:]) }

// IsLarge reports whether predictions are made from the mapped files, and not from parameters in memory.
func (m *Model) IsLarge() bool {
	return m.Sparse != nil || m.Layout().TailKey() > plan.MaxSmallKeys && !kind.Of(m.Kind).Dense
}

// Map maps the parameter files. They are released by Close, or when the result is collected.
func (m *Model) Map() (_ *Mapped, err error) {
	p := &Mapped{layout: m.Layout()}
	root, err := m.mapFile(ParamsFile)
	if err != nil {
		return nil, err
	}
	if m.Sparse == nil {
		p.dense, err = root, root.expect(m.Tensors)
	} else {
		defer root.close()
		err = p.mapParts(m, root.TensorFile)
	}
	p.Tail = make([]float32, p.layout.Tail)
	if err == nil {
		err = root.ReadTail(p.Tail, p.layout)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (p *Mapped) mapParts(m *Model, root *TensorFile) error {
	if err := root.expect(sparseTensors(p.layout, m.Sparse.Parts)); err != nil {
		return err
	}
	hashes, err := root.uint32s(hashesTensor, 0, 8*m.Sparse.Parts)
	if err != nil {
		return err
	}
	if !slices.Equal(hashes, m.partHashes()) {
		return param.Errorf(param.Corrupt, "%s: it lists other parts than %s does", root.path, ModelFile)
	}
	columns, next := int64(0), int64(0)
	for i := range m.Sparse.Parts {
		f, err := m.mapFile(PartFile(i))
		if err != nil {
			return err
		}
		p.parts = append(p.parts, mappedPart{mappedFile: f})
		part := &p.parts[i]
		if err := part.open(p.layout.Width); err != nil {
			return err
		}
		if int64(part.first) < next || part.last < part.first || int64(part.last) >= m.Columns {
			return param.Errorf(param.Corrupt, "%s: its columns %d to %d are out of order or out of range", f.path, part.first, part.last)
		}
		columns, next = columns+int64(part.len()), int64(part.last)+1
	}
	if columns != m.Sparse.Columns {
		return param.Errorf(param.Corrupt, "%s: the parts have %d columns, %s says %d", m.dir, columns, ModelFile, m.Sparse.Columns)
	}
	return nil
}

// open checks the tensors of a part, and reads its first and last id.
func (p *mappedPart) open(width int) error {
	e, err := p.find("ids", Uint32)
	if err == nil {
		err = p.expect(partTensors(max(1, e.Elements()), int64(width)))
	}
	if err != nil {
		return err
	}
	p.ids, p.rows = p.bytes("ids"), p.bytes("rows")
	first, err := p.uint32s("ids", 0, 1)
	if err != nil {
		return err
	}
	last, err := p.uint32s("ids", int64(p.len()-1), 1)
	p.first, p.last = first[0], last[0]
	return err
}

// Close unmaps the files. No other method may run then, or later.
func (p *Mapped) Close() (err error) {
	if p.dense != nil {
		err = p.dense.close()
	}
	for i := range p.parts {
		err = errors.Join(err, p.parts[i].close())
	}
	return err
}

// guard calls copyOut, which copies from the file's mapped memory. It returns an error if the file has been truncated
// or changed, so that the copy may be wrong.
func (f *mappedFile) guard(copyOut func()) error {
	defer runtime.KeepAlive(f)
	const tries = 3
	for range tries {
		fault := panics.CatchFault(func() error {
			copyOut()
			return nil
		})
		if rewritten, err := f.check(); err != nil || !rewritten && fault == nil {
			return err
		}
	}
	return f.changed("it cannot be read")
}

// Gather fills dst with the parameters of the given columns, column by column. The columns must be in ascending order.
func (p *Mapped) Gather(dst []float32, columns []uint32) error {
	if p.dense != nil {
		return p.dense.guard(func() { p.gatherDense(dst, columns) })
	}
	width := p.layout.Width
	clear(dst[:len(columns)*width])
	for at, parts := 0, p.parts; at < len(columns); {
		parts = parts[sort.Search(len(parts), func(i int) bool { return parts[i].last >= columns[at] }):]
		if len(parts) == 0 {
			break
		}
		part, end := &parts[0], at+1
		for end < len(columns) && columns[end] <= part.last {
			end++
		}
		if err := part.guard(func() { part.gather(dst[at*width:], columns[at:end], width) }); err != nil {
			return err
		}
		at = end
	}
	return nil
}

func (p *Mapped) gatherDense(dst []float32, columns []uint32) {
	l := p.layout
	for _, t := range l.Tensors {
		if t.Width == 0 {
			continue
		}
		data := p.dense.bytes(t.Name)
		byColumn, byKey := 4*t.Width, 4
		if t.Across {
			byColumn, byKey = 4, 4*int(l.Columns)
		}
		for i, c := range columns {
			row := dst[i*l.Width+t.First:][:t.Width]
			for k := range row {
				row[k] = floatAt(data[int(c)*byColumn+k*byKey:])
			}
		}
	}
}

func floatAt(p []byte) float32 { return math.Float32frombits(binary.LittleEndian.Uint32(p)) }

func (p *mappedPart) gather(dst []float32, columns []uint32, width int) {
	at := 0
	for i, c := range columns {
		row := dst[i*width : (i+1)*width]
		at = p.search(at, c)
		if at < p.len() && p.id(at) == c {
			p.decode(row, at*width)
		} else {
			clear(row)
		}
	}
}

// decode fills dst with the part's parameters, starting at index from.
func (p *mappedPart) decode(dst []float32, from int) {
	data := p.rows[4*from:][:4*len(dst)]
	for k := range dst {
		dst[k] = floatAt(data[4*k:])
	}
}

// search returns the first index from lo on at which the part's column id is at least column. It gallops from where the
// column would be if ids were evenly spread, as hashed ones are, and so touches few pages.
func (p *mappedPart) search(lo int, column uint32) int {
	hi := p.len()
	if lo >= hi || p.id(lo) >= column {
		return lo
	}
	from := p.id(lo)
	guess := lo + int(min(1, float64(column-from)/float64(max(1, p.last-from)))*float64(hi-1-lo))
	for step := 1; lo <= guess && guess < hi; step *= 4 {
		if p.id(guess) < column {
			lo, guess = guess+1, guess+step
		} else {
			hi, guess = guess, guess-step
		}
	}
	return lo + sort.Search(hi-lo, func(i int) bool { return p.id(lo+i) >= column })
}

// Each calls visit with batches of the stored columns in [lo, hi), in ascending order, and with their parameters,
// column by column. visit may change both slices. Each stops at its first error.
func (p *Mapped) Each(lo, hi int64, visit func(columns []uint32, rows []float32) error) error {
	width, size := p.layout.Width, max(1, pieceBytes/4/p.layout.Width)
	var columns []uint32
	var rows []float32
	for hi = min(hi, p.layout.Columns); lo < hi; {
		var err error
		if p.dense != nil {
			columns = columns[:0]
			for ; lo < hi && len(columns) < size; lo++ {
				columns = append(columns, uint32(lo))
			}
			rows = slices.Grow(rows[:0], len(columns)*width)[:len(columns)*width]
			err = p.Gather(rows, columns)
		} else if columns, rows, err = p.stored(columns, rows, uint32(lo), uint32(hi), size); len(columns) > 0 {
			lo = max(lo, int64(columns[len(columns)-1])) + 1
		}
		if err != nil || len(columns) == 0 {
			return err
		}
		if err := visit(columns, rows); err != nil {
			return err
		}
	}
	return nil
}

// stored returns up to size columns of a sparse model from lo up to hi, with their parameters, in the given memory.
func (p *Mapped) stored(columns []uint32, rows []float32, lo, hi uint32, size int) ([]uint32, []float32, error) {
	i := sort.Search(len(p.parts), func(i int) bool { return p.parts[i].last >= lo })
	if i == len(p.parts) {
		return nil, nil, nil
	}
	part, width := &p.parts[i], p.layout.Width
	err := part.guard(func() {
		first := part.search(0, lo)
		columns = columns[:0]
		for at := first; at < min(part.len(), first+size) && part.id(at) < hi; at++ {
			columns = append(columns, part.id(at))
		}
		rows = slices.Grow(rows[:0], len(columns)*width)[:len(columns)*width]
		part.decode(rows, first*width)
	})
	if err == nil && len(columns) > 0 && (columns[0] < lo || !slices.IsSorted(columns)) {
		err = param.Errorf(param.Corrupt, "%s: its columns are not in order", part.path)
	}
	return columns, rows, err
}

// readTensor fills dst with a tensor's elements from index from on, little-endian, as a dense file would store them.
func (p *Mapped) readTensor(dst []byte, name string, from int64) error {
	t, l := p.layout.Tensor(name), p.layout
	put := func(element int64, x float32) {
		if at := 4 * (element - from); 0 <= at && at < int64(len(dst)) {
			binary.LittleEndian.PutUint32(dst[at:], math.Float32bits(x))
		}
	}
	clear(dst)
	end := from + int64(len(dst)/4)
	if t.Width == 0 {
		for e := from; e < end; e++ {
			put(e, p.Tail[int64(t.First)+e])
		}
		return nil
	}
	run, keys := l.Columns*int64(t.Width), int64(t.Width) // the elements in one pass of the tensor through all columns, and those of one column in it
	if t.Across {
		run, keys = l.Columns, 1
	}
	for k := from / run; k*run < end; k++ {
		err := p.Each(max(0, from-k*run)/keys, (end-k*run+keys-1)/keys, func(columns []uint32, rows []float32) error {
			for i, c := range columns {
				for j, x := range rows[i*l.Width+t.First+int(k):][:keys] {
					put(k*run+int64(c)*keys+int64(j), x)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

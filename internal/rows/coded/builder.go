package coded

import (
	"math"
	"math/bits"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/radix"
	"parley/internal/rows/batch"
)

// NoColumn stands for the column of a row that has no nonzero in a field.
const NoColumn = linalg.NoIndex

// An entry is handled as one number, with its column in the high half and the bits of its value in the low half.
const noEntry = math.MaxUint64

func entryOf(column uint32, value float32) uint64 {
	entry := uint64(column)<<32 | uint64(math.Float32bits(value))
	if column == NoColumn {
		entry = noEntry
	}
	return entry
}

// Builder makes blocks from batches of rows, and reuses its memory. The zero value is empty.
type Builder struct {
	// Rows gets the labels, weights and other nonzeros of the rows. Its offsets are needed only if it has nonzeros.
	Rows batch.CSR
	// ReadOnce leaves the numbers of Cells without Columns dense, since coding them pays only over several passes.
	ReadOnce bool
	fields   []pendingField

	distinct entrySet
	sorter   radix.Sorter
	counts   []uint32 // for each pending entry, the rows that have it
	codes    []uint16 // for each pending entry
	ranks    []uint16 // for each distinct entry
	order    []uint64
}

// pendingField has the entries of all batches one after the other, so they may be repeated or unused.
type pendingField struct {
	number  uint32   // see Cells.Number
	entries []uint64 // the first is noEntry
	index   []uint32 // for each row, its position in entries
	// numbers has the values of further rows, from Cells without Columns. They become entries only if necessary.
	numbers []float32
}

// Cells are the nonzeros that a field gives the rows of a batch.
type Cells struct {
	// If Columns is nil, Values has each row's value of the column Number, which may be 0.
	Columns []uint32
	Values  []float32
	// Codes has each row's position in Columns and Values. If it is nil, these have an element for each row.
	Codes []uint16
	// Number is the column of a numeric feature, which becomes dense if it has many values, or else NoColumn.
	Number uint32
}

// Reset removes all rows.
func (b *Builder) Reset() {
	b.Rows.Reset()
	b.fields = b.fields[:0]
}

// Add appends the cells of a batch to a field. Each batch must give all fields, in order. The rows that empty marks get
// no nonzero, and empty may be nil.
func (b *Builder) Add(field int, c Cells, empty []bool) {
	if field == len(b.fields) {
		b.fields = slices.Grow(b.fields, 1)[:field+1]
		f := &b.fields[field]
		f.number, f.entries, f.index = c.Number, append(f.entries[:0], noEntry), f.index[:0]
		f.numbers = f.numbers[:0]
	}
	f := &b.fields[field]
	if c.Columns == nil {
		f.numbers = append(f.numbers, c.Values...)
		clearMarked(f.numbers[len(f.numbers)-len(c.Values):], empty)
		return
	}
	f.listNumbers()
	base, rows := uint32(len(f.entries)), len(c.Codes)
	entries, values := extend(&f.entries, len(c.Columns)), c.Values[:len(c.Columns)]
	for i, column := range c.Columns {
		entries[i] = entryOf(column, values[i])
	}
	if c.Codes == nil {
		rows = len(entries)
	}
	index := extend(&f.index, rows)
	if c.Codes == nil {
		for i := range index {
			index[i] = base + uint32(i)
		}
	} else {
		for i, code := range c.Codes[:len(index)] {
			index[i] = base + uint32(code)
		}
	}
	clearMarked(index, empty)
}

func clearMarked[T uint32 | float32](s []T, marked []bool) {
	for i, is := range marked {
		if is {
			s[i] = 0
		}
	}
}

// listNumbers turns p.numbers into entries.
func (p *pendingField) listNumbers() {
	index := extend(&p.index, len(p.numbers))
	for row, x := range p.numbers {
		if index[row] = 0; x != 0 {
			index[row], p.entries = uint32(len(p.entries)), append(p.entries, entryOf(p.number, x))
		}
	}
	p.numbers = p.numbers[:0]
}

// extend makes a slice n elements longer, and returns these.
func extend[T any](s *[]T, n int) []T {
	*s = slices.Grow(*s, n)[:len(*s)+n]
	return (*s)[len(*s)-n:]
}

// Finish returns the block of the rows since Reset, which must be at most MaxRows. It shares no memory with the builder.
func (b *Builder) Finish() *Block {
	block := &Block{CSR: *new(batch.RowBuffer).Copy(&b.Rows), Fields: make([]Field, 0, len(b.fields))}
	if n := block.Rows() + 1; len(block.Columns) == 0 {
		block.Offsets = emptyRows[:n:n]
	}
	for i := range b.fields {
		block.Fields = b.appendField(block.Fields, &b.fields[i])
	}
	return block
}

// An entry, or a listed row, costs several times the bytes and the work of a code. So a numeric field becomes dense if
// it has more than one entry in sparseRatio rows, and a field lists its rows if at most one in sparseRatio has a nonzero.
const sparseRatio = 8

// appendField appends the final form of a pending field, which may be no field or two.
func (b *Builder) appendField(dst []Field, p *pendingField) []Field {
	if len(p.index) == 0 {
		limit := len(p.numbers) / sparseRatio
		if b.ReadOnce {
			limit = 0
		}
		switch b.countDistinct(p.numbers, limit+1) {
		case 0:
			return dst
		case limit + 1:
			return append(dst, Field{Columns: []uint32{p.number}, Values: slices.Clone(p.numbers)})
		}
	}
	p.listNumbers()
	rows, limit := len(p.index), MaxRows
	if p.number != NoColumn {
		limit = rows / sparseRatio
	}
	b.counts = buffer.Zeros(b.counts, len(p.entries))
	counts := b.counts
	for _, at := range p.index {
		counts[at]++
	}
	nonzeros, fits := b.findDistinct(p, limit)
	if !fits {
		dense, others := p.cutDense()
		dst = append(dst, dense)
		if !others {
			return dst
		}
		nonzeros, _ = b.findDistinct(p, MaxRows)
	}
	if nonzeros == 0 {
		return dst
	}
	f := b.sortEntries(p)
	switch {
	case nonzeros <= rows/sparseRatio:
		f.Rows, f.Wide = make([]uint16, 0, nonzeros), make([]uint16, 0, nonzeros)
		for row, at := range p.index {
			if code := b.codes[at]; int(code) < len(f.Columns) {
				f.Rows, f.Wide = append(f.Rows, uint16(row)), append(f.Wide, code)
			}
		}
	case len(f.Columns) <= math.MaxUint8:
		f.Narrow = codesOf[uint8](p.index, b.codes)
	default:
		f.Wide = codesOf[uint16](p.index, b.codes)
	}
	return append(dst, f)
}

// countDistinct returns how many distinct nonzeros there are, up to a limit.
func (b *Builder) countDistinct(numbers []float32, limit int) int {
	b.distinct.reset(2 * limit) // a sparser table has fewer collisions
	for i := 0; i < len(numbers) && len(b.distinct.entries) < limit; i++ {
		if numbers[i] != 0 {
			b.distinct.add(entryOf(0, numbers[i]))
		}
	}
	return len(b.distinct.entries)
}

func codesOf[C uint8 | uint16](index []uint32, codes []uint16) []C {
	dst := make([]C, len(index))
	for row, at := range index {
		dst[row] = C(codes[at])
	}
	return dst
}

// findDistinct collects the entries that rows have in b.distinct, sets b.codes to their ids there, and returns the
// number of rows with a nonzero. It gives up if there are more than limit such entries.
func (b *Builder) findDistinct(p *pendingField, limit int) (nonzeros int, fits bool) {
	b.distinct.reset(min(len(p.entries), limit+1, MaxRows))
	b.codes = buffer.Resize(b.codes, len(p.entries))
	codes, counts := b.codes, b.counts
	for i, entry := range p.entries {
		codes[i] = 0
		if counts[i] == 0 || entry == noEntry {
			continue
		}
		codes[i] = b.distinct.add(entry)
		nonzeros += int(counts[i])
		if len(b.distinct.entries) > limit {
			return 0, false
		}
	}
	return nonzeros, true
}

// sortEntries returns a field with the distinct entries in ascending order, and changes b.codes to its codes. That
// order does not depend on the batches, and lets a pass go through the weights in one direction.
func (b *Builder) sortEntries(p *pendingField) (f Field) {
	const idBits = 16
	entries := b.distinct.entries
	b.order, b.ranks = buffer.Resize(b.order, len(entries)), buffer.Resize(b.ranks, len(entries))
	least, most, ones := uint64(noEntry), uint64(0), true
	for id, entry := range entries {
		b.order[id] = uint64(uint32(entry))<<idBits | uint64(id)
		least, most = min(least, entry>>32), max(most, entry>>32)
		ones = ones && uint32(entry) == math.Float32bits(1)
	}
	if !ones { // the sort is stable, so sorting by value first orders the entries of each column
		b.sorter.Sort(b.order, idBits, 32)
		f.Values = make([]float32, len(entries))
	}
	for i, key := range b.order {
		b.order[i] = (entries[uint16(key)]>>32-least)<<idBits | uint64(uint16(key))
	}
	b.sorter.Sort(b.order, idBits, max(1, bits.Len64(most-least)))
	f.Columns = make([]uint32, len(entries))
	for code, key := range b.order {
		b.ranks[uint16(key)], f.Columns[code] = uint16(code), uint32(key>>idBits+least)
	}
	for code := range f.Values {
		f.Values[code] = math.Float32frombits(uint32(entries[uint16(b.order[code])]))
	}
	for i, entry := range p.entries {
		b.codes[i] = b.ranks[b.codes[i]]
		if entry == noEntry {
			b.codes[i] = uint16(len(entries))
		}
	}
	return f
}

// cutDense removes the entries of the numeric column, and returns them as a dense field. others reports whether any
// entries are left, which are those of the missing indicator.
func (p *pendingField) cutDense() (f Field, others bool) {
	f = Field{Columns: []uint32{p.number}, Values: make([]float32, len(p.index))}
	for row, at := range p.index {
		if entry := p.entries[at]; uint32(entry>>32) == p.number {
			f.Values[row] = math.Float32frombits(uint32(entry))
		} else if entry != noEntry {
			others = true
		}
	}
	for i := 0; others && i < len(p.entries); i++ {
		if uint32(p.entries[i]>>32) == p.number {
			p.entries[i] = noEntry
		}
	}
	return f, others
}

// entrySet numbers distinct entries. It is a hash table with linear probing, which is at most half full.
type entrySet struct {
	entries []uint64
	slots   []uint32 // 1 more than an id, or 0 if the slot is free
	shift   int      // reduces a hash to a slot
}

// reset empties the set, and makes room for n entries.
func (s *entrySet) reset(n int) {
	log := bits.Len(uint(2*n - 1))
	s.entries, s.slots, s.shift = s.entries[:0], buffer.Zeros(s.slots, 1<<log), 64-log
}

func (s *entrySet) add(entry uint64) (id uint16) {
	for at := int((entry ^ entry>>32) * 0x9E3779B97F4A7C15 >> (s.shift & 63)); ; at = (at + 1) & (len(s.slots) - 1) {
		if s.slots[at] == 0 {
			s.entries = append(s.entries, entry)
			s.slots[at] = uint32(len(s.entries))
		}
		if id := s.slots[at] - 1; s.entries[id] == entry {
			return uint16(id)
		}
	}
}

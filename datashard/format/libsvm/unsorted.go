package libsvm

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// Feature is a value of a row whose ids need not ascend.
type Feature struct {
	ID    uint64
	Value float32
}

// reparse parses the line at text[i] from its start, and accepts ids in any order. It returns the index of the next
// line, or a negative number if this one is malformed. Starting over keeps the fast path, row, free of extra state.
func (p *Parser) reparse(dst *batch.CSR, text []byte, i int) int {
	label, i := p.label(text, decimal.SkipBlanks(text, i))
	return p.unsorted(dst, label, text, i)
}

// unsorted parses the features from text[i] on, sorts them by id, and appends them as a row. It returns the index of
// the next line, or a negative number if this one is malformed.
func (p *Parser) unsorted(dst *batch.CSR, label float32, text []byte, i int) int {
	all := p.features[:0]
	for {
		if i = decimal.SkipBlanks(text, i); text[i]-'0' > 9 {
			break
		}
		begin := i
		for text[i]-'0' <= 9 {
			i++
		}
		f := Feature{ID: longID(text[begin:i])}
		if text[i] != ':' {
			return -1
		}
		if f.Value, i = decimal.Float32(text, i+1); i < 0 {
			return -1
		}
		all = append(all, f)
	}
	p.features = all
	next := lineEnd(text, i)
	if next < 0 || !p.AppendUnsorted(dst, label, all) {
		return -1
	}
	return next
}

// AppendUnsorted sorts features by id, and appends them as a row to dst, which must have its first offset. If an id
// is repeated or out of range, it appends nothing and returns false. Parse can then say what is wrong.
func (p *Parser) AppendUnsorted(dst *batch.CSR, label float32, all []Feature) bool {
	least, most := uint64(p.Base), uint64(MaxID)
	if p.HashBits > 0 {
		least, most = 0, 1<<63-1
	}
	slices.SortFunc(all, func(a, b Feature) int { return cmp.Compare(a.ID, b.ID) })
	for k, f := range all {
		if f.ID < least && !p.SkipsZero || f.ID > most || k > 0 && f.ID == all[k-1].ID {
			return false
		}
	}
	if p.HashBits > 0 {
		order := p.order[:0]
		for _, f := range all {
			order = append(order, p.hashedColumn(f.ID)<<32|uint64(math.Float32bits(f.Value)))
		}
		p.order = order
		p.sorter.Append(dst, order, p.HashBits)
	} else {
		for _, f := range all {
			if f.ID >= least {
				dst.Columns, dst.Values = append(dst.Columns, uint32(f.ID-least)), append(dst.Values, f.Value)
			}
		}
	}
	dst.Labels, dst.Offsets = append(dst.Labels, label), append(dst.Offsets, uint32(len(dst.Columns)))
	return true
}

package libsvm

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// unsortedFeature is a feature of a row whose ids are not in ascending order.
type unsortedFeature struct {
	id    uint64
	value float32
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
	all, least, most := p.features[:0], uint64(p.Base), uint64(MaxID)
	if p.HashBits > 0 {
		least, most = 0, 1<<63-1
	}
	for {
		if i = decimal.SkipBlanks(text, i); text[i]-'0' > 9 {
			break
		}
		begin := i
		for text[i]-'0' <= 9 {
			i++
		}
		f := unsortedFeature{id: longID(text[begin:i])}
		if text[i] != ':' || f.id < least && !p.SkipsZero || f.id > most {
			return -1
		}
		if f.value, i = decimal.Float32(text, i+1); i < 0 {
			return -1
		}
		all = append(all, f)
	}
	p.features = all
	slices.SortFunc(all, func(a, b unsortedFeature) int { return cmp.Compare(a.id, b.id) })
	next := lineEnd(text, i)
	for k := range all {
		if k > 0 && all[k].id == all[k-1].id {
			return -1
		}
	}
	if next < 0 {
		return -1
	}
	if p.HashBits > 0 {
		order := p.order[:0]
		for _, f := range all {
			order = append(order, p.hashedColumn(f.id)<<32|uint64(math.Float32bits(f.value)))
		}
		p.order = order
		p.sorter.Append(dst, order, p.HashBits)
	} else {
		for _, f := range all {
			if f.id >= least {
				dst.Columns, dst.Values = append(dst.Columns, uint32(f.id-least)), append(dst.Values, f.value)
			}
		}
	}
	dst.Labels, dst.Offsets = append(dst.Labels, label), append(dst.Offsets, uint32(len(dst.Columns)))
	return next
}

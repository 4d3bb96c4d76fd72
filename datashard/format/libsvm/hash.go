package libsvm

import (
	"math"

	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// hashed parses the features from text[i] on, and appends them to dst as a row with hashed columns. It returns the
// index of the next line, or a negative number if this one is malformed.
func (p *Parser) hashed(dst *batch.CSR, label float32, text []byte, i int) int {
	first, least := i, uint64(0)
	order, i := p.plainFeatures(p.order, text, i, least)
	if next := lineEnd(text, decimal.SkipBlanks(text, i)); next >= 0 && p.HashBits < param.MaxHashBits && appendHashed(dst, order, p.HashBits) {
		dst.Labels, dst.Offsets = append(dst.Labels, label), append(dst.Offsets, uint32(len(dst.Columns)))
		return next
	}
	for k, feature := range order {
		least, order[k] = feature>>32+1, p.hashedColumn(feature>>32)<<32|feature&math.MaxUint32
	}
	for {
		if i = decimal.SkipBlanks(text, i); text[i]-'0' > 9 {
			break
		}
		begin, id := i, uint64(0)
		if len(text)-i >= 8 {
			id, i = decimal.Digits(text, i)
		}
		for ; text[i]-'0' <= 9; i++ {
			id = id*10 + uint64(text[i]-'0')
		}
		if i-begin > 18 {
			id = longID(text[begin:i])
		}
		if text[i] != ':' || id < least || id > 1<<63-1 {
			return p.unsorted(dst, label, text, first)
		}
		least = id + 1
		var value float32
		if digit := text[i+1] - '0'; digit <= 9 && text[i+2] <= ' ' { // fast path for a value of one digit, usually 1
			value, i = float32(digit), i+2
		} else if value, i = decimal.Float32(text, i+1); i < 0 {
			return -1
		}
		order = append(order, p.hashedColumn(id)<<32|uint64(math.Float32bits(value)))
	}
	p.order = order
	next := lineEnd(text, i)
	if next >= 0 {
		p.sorter.Append(dst, order, p.HashBits)
		dst.Labels, dst.Offsets = append(dst.Labels, label), append(dst.Offsets, uint32(len(dst.Columns)))
	}
	return next
}

func (p *Parser) hashedColumn(id uint64) uint64 {
	return uint64(param.HashedColumn(uint32(Hash(id) >> ((64 - p.HashBits) & 63))))
}

// Hash mixes the bits of an id, so that any subset of them can serve as a hash. It is the finalizer of Appleby's
// MurmurHash3, which maps distinct ids to distinct results.
func Hash(id uint64) uint64 {
	id = (id ^ id>>33) * 0xFF51AFD7ED558CCD
	id = (id ^ id>>33) * 0xC4CEB9FE1A85EC53
	return id ^ id>>33
}

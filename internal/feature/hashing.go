package feature

import (
	"encoding/binary"
	"math/bits"

	"github.com/twmb/murmur3"

	"parley/internal/param"
	"parley/internal/rows/table"
)

// fillHashes sets the hashed column of each row's category of feature i.
func (a *Applier) fillHashes(in *Parser, i int, columns []uint32) {
	f, column := &a.binding.Features[i], a.binding.PartsAt[i][0]
	if plain := f.IsPlain() && f.Parts[0].Bins == nil; !plain || in.Column(column).Kind != table.Text {
		var first []int32
		if plain {
			first = in.repeats(column)
		}
		for row, bad := range in.Bad {
			if first != nil && int(first[row]) < row {
				columns[row] = columns[first[row]]
			} else if !bad {
				columns[row] = a.hashName(in, i, row)
			}
		}
		return
	}
	c, h := in.Column(column), &a.hashes[i]
	h.start.hashShortCells(columns, c, h.mask)
	for row, is := range c.Missing {
		columns[row] ^= (columns[row] ^ h.missing) & -uint32(bit(is))
	}
	for row, hash := range columns {
		if hash == noColumn && !in.Bad[row] {
			columns[row] = a.hashName(in, i, row)
		}
	}
}

// hashName returns the hashed column of a row's category of feature i.
func (a *Applier) hashName(in *Parser, i, row int) uint32 {
	h := &a.hashes[i]
	for j := range a.binding.TimeParts[i] {
		a.key = h.appendValue(a.key, j, a.valueOf(in, i, j, row))
	}
	return h.column(a.key)
}

// murmurPrefix is the state of MurmurHash3 (x86, 32 bits) after a prefix.
type murmurPrefix struct {
	hash    uint32 // of the whole blocks of 4 bytes
	length  uint32
	pending uint64 // the bytes after these
}

func newMurmurPrefix(prefix []byte) murmurPrefix {
	p := murmurPrefix{length: uint32(len(prefix))}
	for ; len(prefix) >= 4; prefix = prefix[4:] {
		p.hash = murmurBlock(p.hash, binary.LittleEndian.Uint32(prefix))
	}
	for i, c := range prefix {
		p.pending |= uint64(c) << (8 * i)
	}
	return p
}

func murmurScramble(k uint32) uint32 { return bits.RotateLeft32(k*0xCC9E2D51, 15) * 0x1B873593 }

func murmurBlock(h, k uint32) uint32 {
	return bits.RotateLeft32(h^murmurScramble(k), 13)*5 + 0xE6546B64
}

func murmurFinish(h uint32) uint32 {
	h = (h ^ h>>16) * 0x85EBCA6B
	h = (h ^ h>>13) * 0xC2B2AE35
	return h ^ h>>16
}

// hashShortCells sets dst[row] to hash(prefix + cell) & mask for the cells of a Text column. It sets noColumn for cells
// that need the general path: those of more than 8 bytes, those too near the end of the buffer for an 8-byte load, and
// those whose category may be spelled differently from the cell.
func (p murmurPrefix) hashShortCells(dst []uint32, c *table.Column, mask uint32) {
	text, starts, ends := c.Text, c.Start[:len(dst)], c.End[:len(dst)]
	pending := p.length % 4
	for row := p.hashWide(dst, c, mask); row < len(dst); row++ {
		start, size := starts[row], ends[row]-starts[row]
		if size > 8 || int(start)+8 > len(text) {
			dst[row] = noColumn
			continue
		}
		word := binary.LittleEndian.Uint64(text[start:]) & lowBytes[size]
		if mayBeRespelled(word) {
			dst[row] = noColumn
			continue
		}
		h, low := p.hash, p.pending|word<<(8*pending&31)
		switch (pending + size) / 4 {
		case 2:
			h = murmurBlock(murmurBlock(h, uint32(low)), uint32(low>>32))
			low = word >> 32 >> ((32 - 8*pending) & 63)
		case 1:
			h, low = murmurBlock(h, uint32(low)), low>>32
		}
		dst[row] = murmurFinish(h^murmurScramble(uint32(low))^(p.length+size)) & mask
	}
}

// mayBeRespelled is false if normalization and cell.Normalize leave the bytes of a word as they are: all
// are ASCII, none is a point, and they do not begin like a boolean.
func mayBeRespelled(word uint64) bool {
	const true4, false4 = 't' | 'r'<<8 | 'u'<<16 | 'e'<<24, 'f' | 'a'<<8 | 'l'<<16 | 's'<<24
	lower := uint32(word) | 0x20202020
	return (word|((word^eachByte*'.')-eachByte))&highBits != 0 || lower == true4 || lower == false4
}

// precomputedHashes holds the hashed columns of a feature that do not depend on the row. A category is hashed as
// "feature=value", and a combination as "a×b=x×y".
type precomputedHashes struct {
	prefix            []byte // "feature="
	start             murmurPrefix
	mask              uint32
	missing           uint32 // the category of a missing cell
	number, indicator uint32
	bins              []uint32
}

// hashesOf returns the hashes of feature i.
func (def *Definition) hashesOf(i int) precomputedHashes {
	b, f := &def.States[i], &def.Config.Features[i]
	name := f.Name()
	h := precomputedHashes{prefix: []byte(name + "="), mask: 1<<def.Config.HashBits - 1}
	h.start = newMurmurPrefix(h.prefix)
	h.missing = h.column(h.appendValue(nil, 0, []byte(MissingCategory)))
	h.number = h.column([]byte(name))
	h.indicator = h.column([]byte(missingName(name)))
	if f.Kind == BinnedKind {
		for bin := range b.bins() {
			h.bins = append(h.bins, h.column([]byte(name+" "+b.binName(bin))))
		}
	}
	return h
}

// appendValue appends the value of a part to the name of a category. Part 0 begins a new name.
func (h *precomputedHashes) appendValue(name []byte, part int, value []byte) []byte {
	if part == 0 {
		return append(append(name[:0], h.prefix...), value...)
	}
	return append(append(name, cross...), value...)
}

// column returns the column that a name is hashed to.
func (h *precomputedHashes) column(name []byte) uint32 {
	return param.HashedColumn(murmur3.Sum32(name) & h.mask)
}

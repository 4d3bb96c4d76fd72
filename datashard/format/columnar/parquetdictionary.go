package columnar

import (
	"encoding/binary"
	"math/bits"
)

// dictionaryBytes is the size of a dictionary beyond which the rest of the column chunk is written without one.
const dictionaryBytes = 1 << 20

// dictionaryEncoder holds the distinct strings of a column chunk, whose pages store indices into
// it.
type dictionaryEncoder struct {
	ids    map[string]uint32
	plain  []byte // the texts, as the encoding PLAIN has them
	used   bool   // some page uses the dictionary
	full   bool   // it was given up, so further pages are PLAIN
	bounds minMax[string]
	page   []uint32 // the dictionary index of each text of the current page
}

func (d *dictionaryEncoder) reset() {
	clear(d.ids)
	d.plain, d.used, d.full, d.bounds = d.plain[:0], false, false, minMax[string]{}
}

// encode appends the n PLAIN-encoded texts of a page as dictionary indices. It returns false if the page should stay
// PLAIN: if it is empty, its texts rarely repeat, or the dictionary is full.
func (d *dictionaryEncoder) encode(dst, plain []byte, n int) ([]byte, bool) {
	if d.full || n == 0 {
		return dst, false
	}
	if d.ids == nil {
		d.ids = map[string]uint32{}
	}
	d.page = d.page[:0]
	for before := len(d.ids); len(plain) > 0; {
		end := 4 + int(binary.LittleEndian.Uint32(plain))
		id, ok := d.ids[string(plain[4:end])]
		if !ok {
			word := string(plain[4:end])
			id = uint32(len(d.ids))
			d.ids[word] = id
			d.plain = append(d.plain, plain[:end]...)
			d.bounds.add(word)
			if d.full = len(d.plain) > dictionaryBytes || len(d.ids)-before > n/2+8; d.full {
				return dst, false
			}
		}
		d.page, plain = append(d.page, id), plain[end:]
	}
	d.used = true
	return appendPacked(dst, d.page, max(1, bits.Len(uint(len(d.ids)-1)))), true
}

// appendPacked appends numbers of width bits each, as one bit-packed run of the encoding RLE_DICTIONARY.
func appendPacked(dst []byte, numbers []uint32, width int) []byte {
	groups := (len(numbers) + 7) / 8
	dst = binary.AppendUvarint(append(dst, byte(width)), uint64(groups)<<1|1)
	return appendGroups(dst, numbers, width)
}

// appendGroups appends numbers bit-packed to width bits each, padded with zeros to a multiple of eight numbers.
func appendGroups(dst []byte, numbers []uint32, width int) []byte {
	end := len(dst) + (len(numbers)+7)/8*width
	var waiting uint64
	have := 0
	for _, x := range numbers {
		waiting |= uint64(x) << have
		for have += width; have >= 8; have -= 8 {
			dst = append(dst, byte(waiting))
			waiting >>= 8
		}
	}
	if have > 0 {
		dst = append(dst, byte(waiting))
	}
	for len(dst) < end { // pad the last group of eight
		dst = append(dst, 0)
	}
	return dst
}

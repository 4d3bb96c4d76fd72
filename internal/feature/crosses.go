package feature

import (
	"encoding/binary"
	"math"
	"strconv"

	"parley/internal/compat"
)

// maxFine is the number of combinations with a number among them up to which the
// numbers are kept as they are; beyond, they are rounded to the grid of quantiles.
const maxFine = 1 << 20

// withBins reports whether a category has bins among its parts. Where the bins end
// is known after the fit alone, so a fit counts combinations with the number in
// their place.
func (r *featureConfig) withBins(i int) bool {
	for _, p := range r.Features[i].Parts {
		if p.Bins != nil {
			return true
		}
	}
	return false
}

// appendPart appends a part of a combination: its length and its bytes, so that
// no two combinations look alike.
func appendPart(key, value []byte) []byte {
	return append(binary.AppendUvarint(key, uint64(len(value))), value...)
}

// cutPart cuts the first part off a combination. It is false for what is none.
func cutPart(key []byte) (value, rest []byte, ok bool) {
	length, n := uint64(0), 0
	for shift := uint(0); ; shift += 7 {
		if n == len(key) || shift > 63 {
			return nil, nil, false
		}
		c := key[n]
		n++
		length |= uint64(c&0x7F) << shift
		if c < 0x80 {
			break
		}
	}
	if length > uint64(len(key)-n) {
		return nil, nil, false
	}
	return key[n : n+int(length)], key[n+int(length):], true
}

// partValue returns what a row has for a part of a category: valid until the next
// call. Bins are not among them.
func (b *columnBinding) partValue(in *batchParser, i, j, row int) []byte {
	clock, column := b.clocks[i][j], b.parts[i][j]
	if clock == 0 && b.HashBits > 0 && b.Rules.Has(compat.BooleanDigits) {
		return booleanDigit(usualName(in.category(column, row)))
	}
	if clock == 0 && b.Rules.Has(compat.LowerCaseBooleans) {
		return usualName(in.category(column, row))
	}
	if clock == 0 && b.Rules.Has(compat.CanonicalCategories) {
		return wholeName(in.cell(column, row))
	}
	if clock == 0 {
		return in.cell(column, row)
	}
	t := in.time(column)
	if t.states[row] != present {
		return append(in.scratch[:0], missing...)
	}
	in.scratch = strconv.AppendInt(in.scratch[:0], int64(t.values[row].part(clock)), 10)
	return in.scratch
}

// wholeName takes the fraction off integers: programs write 3 in one file and 3.0 in the
// next. It is for names that are hashed or in combinations, which cannot be looked up in
// several ways.
func wholeName(cell []byte) []byte {
	if n := len(cell) - 2; n > 0 && cell[n] == '.' && cell[n+1] == '0' {
		for i, c := range cell[:n] {
			if c-'0' > 9 && (i > 0 || c != '-') {
				return cell
			}
		}
		return cell[:n]
	}
	return cell
}

// rawKey appends the name under which a fit counts a category that is more than
// the cells of a column.
func (b *columnBinding) rawKey(key []byte, in *batchParser, i, row int, coarse bool) []byte {
	parts := b.Features[i].Parts
	for j := range parts {
		var value []byte
		if bins := parts[j].Bins; bins == nil {
			value = b.partValue(in, i, j, row)
		} else if x := b.prepared[*bins][row]; x != x {
			value = append(in.scratch[:0], missing...)
		} else {
			bits := math.Float64bits(x + 0)
			if coarse {
				bits = onGrid(bits)
			}
			value = binary.LittleEndian.AppendUint64(in.scratch[:0], bits)
		}
		if len(parts) == 1 {
			return append(key, value...)
		}
		key = appendPart(key, value)
	}
	return key
}

// coarsen rounds the numbers in the names of combinations to the grid.
func (f *featureStats) coarsen(parts []categorySource) {
	if f.coarse {
		return
	}
	fine := f.dictionary
	f.coarse, f.dictionary = true, newDictionary(fine.limit)
	if fine.full {
		f.dictionary.forget()
	}
	var key []byte
	for i, n := range fine.counts {
		name := fine.names.Key(i)
		key = key[:0]
		for j := range parts {
			var value []byte
			value, name, _ = cutPart(name)
			if parts[j].Bins != nil && len(value) == 8 {
				bits := onGrid(binary.LittleEndian.Uint64(value))
				key = appendPart(key, binary.LittleEndian.AppendUint64(nil, bits))
				continue
			}
			key = appendPart(key, value)
		}
		f.dictionary.add(key, n)
	}
}

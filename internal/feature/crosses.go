package feature

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// maxFine bounds the distinct keys of a cross with a binned part, which contain the exact numbers (see withBins).
// Beyond it, the numbers are rounded to the grid of the quantile sketch to save memory.
const maxFine = 1 << 20

// withBins reports whether feature i is a cross with a binned part. Bin edges are only known after the fit, which
// therefore counts combinations by the number itself.
func (r *featureConfig) withBins(i int) bool {
	return slices.ContainsFunc(r.Features[i].Parts, func(p categorySource) bool { return p.Bins != nil })
}

// appendPart appends a value to the key of a combination. Its length prefix keeps keys unambiguous.
func appendPart(key, value []byte) []byte {
	return append(binary.AppendUvarint(key, uint64(len(value))), value...)
}

// cutPart splits the first value off the key of a combination. ok is false for a malformed key.
func cutPart(key []byte) (value, rest []byte, ok bool) {
	length, n := binary.Uvarint(key)
	if n <= 0 || length > uint64(len(key)-n) {
		return nil, nil, false
	}
	return key[n : n+int(length)], key[n+int(length):], true
}

// partValue returns a row's value of part j of feature i, which must not be binned. It is valid until the next call.
func (b *columnBinding) partValue(in *batchParser, i, j, row int) []byte {
	clock, column := b.timeParts[i][j], b.parts[i][j]
	if clock == 0 && b.HashBits > 0 && b.Rules.Has(compat.BooleanDigits) {
		return cell.BooleanDigit(cell.Normalize(in.category(column, row)))
	}
	if clock == 0 && b.Rules.Has(compat.LowerCaseBooleans) {
		return cell.Normalize(in.category(column, row))
	}
	if clock == 0 && b.Rules.Has(compat.CanonicalCategories) {
		return cell.TrimPointZero(in.cell(column, row))
	}
	if clock == 0 {
		return in.cell(column, row)
	}
	t := in.time(column)
	if t.states[row] != present {
		return append(in.scratch[:0], missing...)
	}
	in.scratch = strconv.AppendInt(in.scratch[:0], int64(t.values[row].Part(clock)), 10)
	return in.scratch
}

// rawKey appends the key under which a fit counts a row's category of feature i.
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
				bits = stats.OnGrid(bits)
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

// coarsen rounds the numbers in the keys of a cross with bins to the grid.
func (f *featureStats) coarsen(parts []categorySource) {
	if f.coarse {
		return
	}
	f.coarse = true
	f.dictionary = f.dictionary.mapBinned(parts, func(_ int, bits uint64) []byte {
		return binary.LittleEndian.AppendUint64(nil, stats.OnGrid(bits))
	})
}

// mapBinned returns the counts of a cross after replacing the number in each binned part of its keys. replace gets the
// index of the binned feature, and the bits of the number.
func (d *categoryCounts) mapBinned(parts []categorySource, replace func(feature int, bits uint64) []byte) categoryCounts {
	out := newCategoryCounts(d.limit)
	out.full = d.full
	var key, value []byte
	for rest, n := range d.all {
		key = key[:0]
		for _, part := range parts {
			value, rest, _ = cutPart(rest)
			if part.Bins != nil && len(value) == 8 {
				value = replace(*part.Bins, binary.LittleEndian.Uint64(value))
			}
			key = appendPart(key, value)
		}
		out.add(key, n)
	}
	return out
}

package fitting

import (
	"encoding/binary"
	"math"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/numeric/stats"
)

// maxFine bounds the distinct keys of a cross with a binned part, which contain the exact numbers (see WithBins).
// Beyond it, the numbers are rounded to the grid of the quantile sketch to save memory.
const maxFine = 1 << 20

// cutPart splits the first value off the key of a combination. ok is false for a malformed key.
func cutPart(key []byte) (value, rest []byte, ok bool) {
	length, n := binary.Uvarint(key)
	if n <= 0 || length > uint64(len(key)-n) {
		return nil, nil, false
	}
	return key[n : n+int(length)], key[n+int(length):], true
}

// rawKey appends the key under which a fit counts a row's category of feature i.
func (ff *featureFit) rawKey(key []byte, in *profile.Counter, i, row int) []byte {
	b := ff.binding
	parts := b.Features[i].Parts
	var scratch [16]byte // for the bits of a number, or the name of the missing category
	for j := range parts {
		var value []byte
		if bins := parts[j].Bins; bins == nil {
			value = b.PartValue(&in.Parser, i, j, row)
		} else if x := b.Prepared[*bins][row]; x != x {
			value = append(scratch[:0], feature.MissingCategory...)
		} else {
			bits := math.Float64bits(x + 0)
			if ff.listed[i].coarse {
				bits = stats.OnGrid(bits)
			}
			value = binary.LittleEndian.AppendUint64(scratch[:0], bits)
		}
		if len(parts) == 1 {
			return append(key, value...)
		}
		key = feature.AppendPart(key, value)
	}
	return key
}

// coarsen rounds the numbers in the keys of a cross with bins to the grid.
func (f *featureStats) coarsen(parts []feature.Part) {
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
func (d *categoryCounts) mapBinned(parts []feature.Part, replace func(feature int, bits uint64) []byte) categoryCounts {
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
			key = feature.AppendPart(key, value)
		}
		out.add(key, n)
	}
	return out
}

package feature

import (
	"encoding/binary"
	"slices"
	"strconv"

	"parley/internal/parse/cell"
)

// The category of a crossed feature is a combination of one value for each part. The functions here read these values
// and join them to a key, for the fit and for the Applier alike.

// WithBins reports whether feature i is a cross with a binned part. Bin edges are only known after the fit, which
// therefore counts combinations by the number itself.
func (r *Config) WithBins(i int) bool {
	return slices.ContainsFunc(r.Features[i].Parts, func(p Part) bool { return p.Bins != nil })
}

// AppendPart appends a value to the key of a combination. Its length prefix keeps keys unambiguous.
func AppendPart(key, value []byte) []byte {
	return append(binary.AppendUvarint(key, uint64(len(value))), value...)
}

// PartValue returns a row's value of part j of feature i, which must not be binned. It is valid until the next call.
func (b *Binding) PartValue(in *Parser, i, j, row int) []byte {
	clock, column := b.TimeParts[i][j], b.PartsAt[i][j]
	if clock == 0 {
		text := b.Options.Spelling.Respell(in.category(column, row))
		if b.HashBits > 0 && b.Options.Spelling == cell.BooleanDigits {
			return cell.BooleanDigit(text)
		}
		return text
	}
	t := in.Times(column)
	if t.States[row] != CellPresent {
		return append(in.scratch[:0], MissingCategory...)
	}
	in.scratch = strconv.AppendInt(in.scratch[:0], int64(t.Values[row].Part(clock)), 10)
	return in.scratch
}

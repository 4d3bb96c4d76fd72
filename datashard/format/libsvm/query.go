package libsvm

import (
	"bytes"

	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// queryAt returns where the digits of a token qid:DIGITS are, if that is the next one from text[i] on. Otherwise both
// results are i.
func queryAt(text []byte, i int) (start, end int) {
	const prefix = "qid:"
	start = decimal.SkipBlanks(text, i)
	if text[start] != prefix[0] || !bytes.HasPrefix(text[start:], []byte(prefix)) {
		return i, i
	}
	start += len(prefix)
	for end = start; text[end]-'0' <= 9; end++ {
	}
	if end == start {
		return i, i
	}
	return start, end
}

// Queries sets dst to one column with the qid of each row of text, which is empty where a row has none. It stores the
// offsets of the rows in at.
func Queries(dst *table.Batch, at *table.RowOffsets, text []byte) {
	Rows(at, nil, text)
	column := table.Column{Text: text, Start: make([]uint32, len(at.Starts)), End: make([]uint32, len(at.Starts))}
	for row, offset := range at.Starts {
		i := decimal.SkipBlanks(text, int(offset))
		for text[i] > ' ' && text[i] != 'q' && text[i] != '#' { // skips the label
			i++
		}
		start, end := queryAt(text, i)
		column.Start[row], column.End[row] = uint32(start), uint32(end)
	}
	*dst = table.Batch{Rows: len(at.Starts), Columns: []table.Column{column}}
}

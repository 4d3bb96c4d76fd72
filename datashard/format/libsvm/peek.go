package libsvm

import (
	"bytes"

	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// RowPreview holds what a scan reads from the beginning of each row: its label and first id.
type RowPreview struct {
	Labels []float32 // one for each row; 0 if the label is not a number
	Zeros  int64     // the number of rows that begin with the feature id 0
}

// Rows stores the offsets of the rows of text in at, without parsing them. If peek is not nil, it also reads each row's
// label and first id. That finds the id 0, since ids ascend.
func Rows(at *table.RowOffsets, peek *RowPreview, text []byte) {
	for i := 0; i < len(text); {
		at.Total++
		end := i + bytes.IndexByte(text[i:], '\n')
		begin := i
		if text[i] <= ' ' || text[i] == '#' {
			begin = decimal.SkipBlanks(text, i)
		}
		if begin < end && lineEnd(text, begin) < 0 {
			at.Add(i, at.Total)
			if peek != nil {
				peek.row(text, begin)
			}
		}
		i = end + 1
	}
}

// row reads label and first id of the row that begins at text[i].
func (p *RowPreview) row(text []byte, i int) {
	label, next := decimal.Float32(text, i)
	if next < 0 {
		label, next = 0, i
	} else if text[next] == ':' { // a row to predict may begin with a feature
		next = i
	}
	p.Labels = append(p.Labels, label)
	_, next = queryAt(text, next)
	next = decimal.SkipBlanks(text, next)
	begin := next
	for text[next] == '0' {
		next++
	}
	if next > begin && text[next] == ':' {
		p.Zeros++
	}
}

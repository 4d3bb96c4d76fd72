package feature

import (
	"fmt"

	"parley/internal/batch"
)

// The value of data.offset is the last column of a row, behind terms and hashed columns. Every good row has
// it, also where it is 0. See scaling.RowOffset.

// checkOffset marks the rows whose offset is missing or not a number.
func (b *columnBinding) checkOffset(in *batchParser) {
	n := in.number(b.offset)
	for row, state := range n.states {
		switch {
		case in.bad[row]:
		case state == absent:
			in.mark(row, "offset", fmt.Sprintf("offset %s is missing", b.Offset))
		case state == wrong:
			in.mark(row, "offset", in.notNumber(b.Offset, b.offset, row))
		case tooLarge(n.values[row]):
			in.mark(row, "offset", fmt.Sprintf("%s %s is beyond the range of 32-bit floats", b.Offset, in.cell(b.offset, row)))
		}
	}
}

func (a *Applier) appendOffset(dst *batch.CSR, in *batchParser, row int) {
	dst.Columns = append(dst.Columns, uint32(a.t.columns-1))
	dst.Values = append(dst.Values, float32(in.number(a.binding.offset).values[row]))
}

// offsetName is the name of the offset's column among those of the model.
func (r *featureConfig) offsetName() string { return r.Offset + " (offset)" }

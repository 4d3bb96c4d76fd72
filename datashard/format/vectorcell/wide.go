package vectorcell

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"io"
	"math"
	"slices"
	"strconv"

	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// WideColumns names the columns of a file that is read as sparse rows, because its features are one of Spark's
// vectors with too many elements for a column each. It is the zero value for other data.
type WideColumns struct {
	Vector string   // has the features
	Label  string   // empty if the rows have none
	Unused []string // other columns that could be features
	All    []string `json:"-"` // the columns of the file
}

// WideWriter converts rows whose wide vectors are written as text, such as (262144,[7,90],[1.0,2.0]), to lines of
// libsvm. Each line has the line number of its row, for later messages.
type WideWriter struct {
	WideColumns
	Path      string // of the file, for messages
	Size      int    // the number of elements that each vector must have
	Kept      int    // the number of columns whose cells are kept in the comment of each line
	LabelBits int    // the precision of the labels: 32 or 64
	// CheckLabels is called with the labels of the first batch. Its error ends the conversion.
	CheckLabels func(labels []float32) error

	to     *bufio.Writer     // keeps its errors
	lines  int64             // the number of lines that have been written
	vector cell.SparseVector // that of the current row
}

// Convert writes all rows of a file. columns are the vector, the kept columns, and the label if there is one.
func (w *WideWriter) Convert(to io.Writer, scan columnar.CellScan, columns []string) error {
	w.to = bufio.NewWriter(to)
	if err := scan(columns, w.write); err != nil {
		return err
	}
	return w.to.Flush()
}

// write writes a batch whose columns are the vector, the kept ones, and the label if there is one.
func (w *WideWriter) write(b *table.Batch, lines []int64) error {
	first := w.lines == 0
	var line []byte
	var labels []float32
	for row := range b.Rows {
		for w.lines++; lines != nil && w.lines < lines[row]; w.lines++ {
			w.to.WriteByte('\n')
		}
		label, reason := w.parse(b, row)
		if reason != "" {
			return param.Errorf(param.Invalid, "%s:%d: %s", w.Path, w.lines, reason)
		}
		labels = append(labels, float32(label))
		line = strconv.AppendFloat(line[:0], label, 'g', -1, w.LabelBits)
		for _, e := range w.vector.Elements {
			line = strconv.AppendInt(append(line, ' '), int64(e.Index), 10)
			line = strconv.AppendFloat(append(line, ':'), e.Value, 'g', -1, 32)
		}
		w.to.Write(AppendKept(append(line, '\n'), b.Columns[1:][:w.Kept], row))
	}
	if !first {
		return nil
	}
	return w.CheckLabels(labels)
}

// parse sets w.vector to that of a row, and returns its label, or the reason why it is malformed.
func (w *WideWriter) parse(b *table.Batch, row int) (label float64, reason string) {
	if len(b.Bad) > 0 && b.Bad[0].Row == row {
		return 0, b.Bad[0].Reason
	}
	err := w.vector.Parse(b.Columns[0].AppendText(nil, row))
	isMissing := func(e cell.Element) bool { return math.IsNaN(e.Value) }
	switch {
	case err != nil:
		return 0, table.WhyNoVector(w.Vector, err)
	case w.vector.Size == 0 || slices.ContainsFunc(w.vector.Elements, isMissing):
		return 0, "vector " + table.Quote(w.Vector) + " has missing values, which sparse rows do not support: " +
			"remove the row"
	case w.vector.Size != w.Size:
		return 0, table.WhyBadLength(w.Vector, w.vector.Size, w.Size)
	case w.Label == "":
		return 0, ""
	}
	text := b.Columns[len(b.Columns)-1].AppendText(nil, row)
	label, ok := decimal.Float64(text)
	if !ok {
		return 0, "label " + table.Quote(text) + " is not a number, which long vectors need: number the classes, as " +
			"Spark's StringIndexer does"
	}
	return label, ""
}

// keptMark precedes each kept cell in a line of libsvm text, which so has them in its comment. The cells are
// in hexadecimal, since they may have any bytes.
const keptMark = " #"

// AppendKept appends the kept cells of a row to its line.
func AppendKept(line []byte, columns []table.Column, row int) []byte {
	for i := range columns {
		line = append(line[:len(line)-1], keptMark...)
		line = append(hex.AppendEncode(line, columns[i].AppendText(nil, row)), '\n')
	}
	return line
}

// KeptCells returns the columns that AppendKept has added to some lines.
func KeptCells(text []byte, n int) []table.Column {
	columns := make([]table.Column, n)
	for line := range bytes.Lines(text) {
		for i, digits := range bytes.Split(line[:len(line)-1], []byte(keptMark))[1:] {
			value, _ := hex.AppendDecode(nil, digits) // AppendKept has encoded them
			columns[i].AddText(value)
			columns[i].Missing[len(columns[i].Missing)-1] = len(value) == 0
		}
	}
	return columns
}

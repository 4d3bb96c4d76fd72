package convert

import (
	"context"
	"slices"
	"strconv"

	"parley/datashard/format/columnar"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/npz"
	"parley/datashard/format/vw"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// maxDense limits the columns of dense output, so that the jsonl reader's limit on fields is not exceeded.
const maxDense = 9_990

// rowWriter returns the writer of the format.
func (c *conversion) rowWriter(ctx context.Context) (rowWriter, error) {
	switch c.to.Format {
	case "libsvm":
		return c.libsvm(ctx)
	case "vw":
		c.result.Signed = !c.options.Amounts && c.isZeroOrOne()
		return &vwWriter{textBuffer: textBuffer{w: c.w}, name: c.to.Name, signed: c.result.Signed}, nil
	}
	weight, exposure, err := c.factors(ctx)
	if err != nil {
		return nil, err
	}
	switch c.to.Format {
	case "csv", "tsv", "jsonl":
		if c.manifest.Columns > maxDense {
			return nil, param.Errorf(param.Invalid, "%s: %d columns are too many for %s, which is a dense format "+
				"(%d at most): write .svm, .arrow, .parquet or .npz",
				c.to.Name, c.manifest.Columns, c.to.Format, maxDense)
		}
		return newDense(c, weight, exposure), nil
	case job.NPZ:
		w, err := npz.New(c.w, c.options.TempDir)
		return &npzWriter{w: w, columns: c.manifest.Columns, weight: weight}, err
	}
	schema := columnar.Schema{Sparse: true, ZeroBased: c.manifest.ZeroBased || c.manifest.Transform != nil, Columns: c.manifest.Columns}
	if weight {
		schema.Fields = append(schema.Fields, columnar.Field{Name: "weight"})
	}
	if exposure {
		schema.Fields = append(schema.Fields, columnar.Field{Name: "exposure"})
	}
	return c.columnar(schema)
}

// libsvm returns a libsvm writer. Readers detect zero-based ids by an occurrence of id 0, so ids are written zero-based
// only if the input is zero-based and uses that id.
func (c *conversion) libsvm(ctx context.Context) (rowWriter, error) {
	w := &libsvmWriter{textBuffer: textBuffer{w: c.w}, name: c.to.Name, base: libsvm.OneBased}
	if !c.manifest.ZeroBased {
		return w, nil
	}
	used, err := c.usesFirst(ctx)
	if used {
		w.base = libsvm.ZeroBased
	}
	return w, err
}

// libsvmWriter writes libsvm text.
type libsvmWriter struct {
	textBuffer
	name string
	base libsvm.Base
}

func (l *libsvmWriter) Sparse(rows *batch.CSR) error {
	if slices.ContainsFunc(rows.Weights, notOne) || slices.ContainsFunc(rows.Exposure, notOne) {
		return param.Errorf(param.Invalid, "%s: the rows have sample weights or exposures, which the libsvm format cannot store: write .arrow, .parquet or .npz", l.name)
	}
	for i := range rows.Rows() {
		l.rows = libsvm.Append(l.rows, rows, i, l.base)
		if err := l.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

func notOne(x float32) bool { return x != 1 }

// isZeroOrOne reports whether the labels are 0 and 1.
func (c *conversion) isZeroOrOne() bool {
	labels := c.manifest.Labels
	return len(labels) == 2 && labels[0].Value == 0 && labels[1].Value == 1
}

// vwWriter writes vw text, with column indices as feature names.
type vwWriter struct {
	textBuffer
	name   string
	signed bool // 0 is written as -1
}

func (v *vwWriter) Sparse(rows *batch.CSR) error {
	if slices.ContainsFunc(rows.Exposure, notOne) {
		return param.Errorf(param.Invalid, "%s: the rows have exposures, which the vw format cannot store: write .arrow, .parquet or .npz", v.name)
	}
	if v.signed {
		signed := *rows
		signed.Labels = buffer.Map(rows.Labels, func(label float32) float32 { return 2*label - 1 })
		rows = &signed
	}
	for i := range rows.Rows() {
		v.rows = vw.Append(v.rows, rows, i)
		if err := v.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// denseWriter writes csv, tsv or jsonl with a cell for every column.
type denseWriter struct {
	*TextWriter
	weight, exposure bool
}

// newDense returns a writer of the columns label, weight and exposure if present, and c0, c1, and so on.
func newDense(c *conversion, weight, exposure bool) *denseWriter {
	names := []string{"label"}
	if weight {
		names = append(names, "weight")
	}
	if exposure {
		names = append(names, "exposure")
	}
	for i := range c.manifest.Columns {
		names = append(names, "c"+strconv.FormatInt(i, 10))
	}
	return &denseWriter{TextWriter: c.textWriter(names), weight: weight, exposure: exposure}
}

func (d *denseWriter) Sparse(rows *batch.CSR) error {
	for i, label := range rows.Labels {
		at := d.cell(0, label)
		if d.weight {
			at = d.cell(at, float32(batch.Weight(rows.Weights, i)))
		}
		if d.exposure {
			at = d.cell(at, float32(batch.Weight(rows.Exposure, i)))
		}
		first := at // the cell of column 0
		for j := rows.Offsets[i]; j < rows.Offsets[i+1]; j++ {
			d.zeros(at, first+int(rows.Columns[j]))
			at = d.cell(first+int(rows.Columns[j]), rows.Values[j])
		}
		d.zeros(at, len(d.before))
		d.rows = append(d.rows, d.end...)
		if err := d.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// cell appends cell i of a row, and returns the next.
func (d *denseWriter) cell(i int, x float32) int {
	d.rows = decimal.AppendFloat32(append(d.rows, d.before[i]...), x)
	return i + 1
}

func (d *denseWriter) zeros(from, to int) {
	for _, before := range d.before[from:to] {
		d.rows = append(append(d.rows, before...), '0')
	}
}

// npzWriter writes npz.
type npzWriter struct {
	w       *npz.Writer
	columns int64
	weight  bool
}

func (n *npzWriter) Sparse(rows *batch.CSR) error {
	if n.weight && rows.Weights == nil { // vw shards whose weights are all 1 have none
		filled := *rows
		filled.Weights = slices.Repeat([]float32{1}, rows.Rows())
		rows = &filled
	}
	return n.w.Add(rows)
}

func (n *npzWriter) Close() error { return n.w.Close(n.columns) }

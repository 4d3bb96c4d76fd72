package export

import (
	"cmp"
	"encoding/csv"
	"io"
	"strconv"
	"strings"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/parse/decimal"
)

// table writes csv (RFC 4180): a line of names, the bias, then a line a column in
// their order. The weights, one an output, are the shortest decimals that read back
// as the same float32. A model that is too large to be dense has no lines for the columns that it leaves out.
func table(w io.Writer, m *artifact.Model) error {
	if err := m.RefuseAdditive("csv has one weight per column", "choose sql, npz or safetensors"+orLinear(m)); err != nil {
		return err
	}
	if !m.IsLinear() {
		return param.Errorf(param.Invalid, "csv has one weight per column, and a %s model has more: choose npz or safetensors%s", m.Kind, orLinear(m))
	}
	names, err := m.ColumnNames()
	if err != nil {
		return err
	}
	l, err := m.Linear()
	if err != nil {
		return err
	}
	defer l.Close()
	out := csv.NewWriter(w)
	record := make([]string, 1+len(l.Bias))
	record[0], record[1] = "name", "weight"
	if len(l.Bias) > 1 {
		for k := range l.Bias {
			record[1+k] = asText(m.Class(k, len(l.Bias)))
		}
	}
	if err := out.Write(record); err != nil {
		return err
	}
	bits := 32
	// The bias then includes a large constant, and as a float32 would lose digits that matter to the predictions.
	if len(m.Centers) > 0 || m.LabelOffset != 0 {
		bits = 64
	}
	record[0] = "bias"
	for k, bias := range l.Bias {
		record[1+k] = strconv.FormatFloat(bias, 'g', -1, bits)
	}
	if err := out.Write(record); err != nil {
		return err
	}
	each := l.Each
	if !m.FitsDense() {
		each = l.EachStored
	}
	err = each(func(column int64, weights []float32) error {
		record[0] = asText(m.FeatureName(names, column))
		for k, v := range weights {
			record[1+k] = strconv.FormatFloat(float64(v), 'g', -1, 32)
		}
		return out.Write(record)
	})
	out.Flush()
	return cmp.Or(err, out.Error())
}

// asText puts an apostrophe in front of a name that a spreadsheet would run as a formula. Signed numbers and a lone
// sign are not formulas, and stay as they are.
func asText(name string) string {
	trimmed := strings.TrimSpace(name)
	if _, number := decimal.Float64([]byte(trimmed)); number || len(trimmed) < 2 || !strings.Contains("=+-@", trimmed[:1]) {
		return name
	}
	return "'" + name
}

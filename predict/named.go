package predict

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/usermodel"
)

// describeOutputs lists named outputs with their shapes, as in "the outputs code[2], error".
func describeOutputs(outputs []usermodel.Output) string {
	var names []string
	for _, o := range outputs {
		name := o.Name
		for _, length := range o.Shape {
			name += fmt.Sprintf("[%d]", length)
		}
		names = append(names, name)
	}
	if len(names) == 1 {
		return "the output " + names[0]
	}
	return "the outputs " + strings.Join(names, ", ")
}

// OutputIndex returns the position of an output in Outputs, or -1 if there is none with that name.
func (s *Scorer) OutputIndex(name string) int {
	return slices.IndexFunc(s.Outputs, func(o usermodel.Output) bool { return o.Name == name })
}

// Values returns a row's values of output k, in row-major order.
func (s *Scores) Values(k, row int) []float32 { return part(s.Named[k], row, s.Rows) }

func isNotFinite(x float32) bool { return !(math.Abs(float64(x)) <= math.MaxFloat32) }

// NotFinite describes the first of a row's named outputs that has a NaN or an infinity. It returns "" if none has.
func (s *Scores) NotFinite(row int) string {
	for k := range s.Named {
		values := s.Values(k, row)
		if i := slices.IndexFunc(values, isNotFinite); i >= 0 {
			return fmt.Sprintf("the output %q has the value %v", s.outputs[k].Name, values[i])
		}
	}
	return ""
}

// CheckNamed returns an error for the first row with a named output that is not finite. firstRow is the number of rows
// before the batch.
func (s *Scores) CheckNamed(firstRow int64) error {
	for row := 0; s.Named != nil && row < s.Rows; row++ {
		if what := s.NotFinite(row); what != "" {
			return rowError(int(firstRow)+row, what+": check the row for missing or extremely large values, "+
				"or let the model return only finite numbers")
		}
	}
	return nil
}

// AppendOutput appends a row's value of output k as JSON: a number, or nested arrays of the output's shape. JSON has no
// other numbers than finite ones, so NaN is null and the infinities are the strings "+Inf" and "-Inf".
func (s *Scores) AppendOutput(dst []byte, k, row int) []byte {
	return s.appendArray(dst, s.Values(k, row), s.outputs[k].Shape)
}

func (s *Scores) appendArray(dst []byte, values []float32, shape []int64) []byte {
	if len(shape) == 0 {
		return s.appendElement(dst, values[0])
	}
	dst = append(dst, '[')
	length := int(shape[0])
	for i := range length {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = s.appendArray(dst, part(values, i, length), shape[1:])
	}
	return append(dst, ']')
}

func (s *Scores) appendElement(dst []byte, x float32) []byte {
	switch {
	case x != x:
		return append(dst, "null"...)
	case isNotFinite(x):
		return strconv.AppendQuote(dst, fmt.Sprint(x))
	}
	return s.AppendNumber(dst, float64(x))
}

// AppendValues appends a row's values of output k in row-major order, with a separator between them.
func (s *Scores) AppendValues(dst []byte, k, row int, separator byte) []byte {
	for i, x := range s.Values(k, row) {
		if i > 0 {
			dst = append(dst, separator)
		}
		dst = s.appendElement(dst, x)
	}
	return dst
}

// appendAllValues appends the values of all outputs of a row, with a separator between them.
func (s *Scores) appendAllValues(dst []byte, row int, separator byte) []byte {
	for k := range s.Named {
		if k > 0 {
			dst = append(dst, separator)
		}
		dst = s.AppendValues(dst, k, row, separator)
	}
	return dst
}

// appendNamed appends a JSON object with the outputs of a row by name.
func (s *Scores) appendNamed(dst []byte, row int) []byte {
	dst = append(dst, '{')
	for k := range s.Named {
		if k > 0 {
			dst = append(dst, ',')
		}
		dst = append(append(dst, s.quotedOutputs[k]...), ':')
		dst = s.AppendOutput(dst, k, row)
	}
	return append(dst, '}')
}

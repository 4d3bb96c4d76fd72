package predict

import (
	"math"
	"slices"
	"strconv"

	"parley/internal/numeric/conformal"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
)

// Scores are the predictions for a batch of rows. The next Score reuses their memory.
type Scores struct {
	Rows          int
	Numbers       []float32          // one for each row, without the label offset (see Number); those of a hinge model are margins
	Classes       []int              // one for each row
	Probabilities []float32          // [rows, classes]
	Vectors       []float64          // [rows, Scorer.Dim]
	Named         [][]float32        // for each of Scorer.Outputs, [rows, elements]
	Items         [][]Recommendation // a list for each row
	// NoExponent writes large numbers as 1202228.4, not as 1.2022284e+06. Score resets it.
	NoExponent bool
	// Interval is a coverage that Scorer.CheckInterval accepts, or 0. It adds the bounds of a prediction interval to text
	// and objects. Score resets it.
	Interval float64

	centered      batch.RowBuffer // the rows, if the model subtracts centers from them
	calibration   *conformal.Calibration
	horizons      []float64 // of each row, if the calibration has a backtest
	output        OutputKind
	threshold     *float64 // the decision threshold of a binary classifier, or nil
	offset        float64  // the label offset, which is added to each number
	names, quoted []string // the labels of the classes, as plain text and as JSON
	quotedNames   []string // Scorer.ClassNames as JSON
	outputs       []usermodel.Output
	quotedOutputs []string // their names as JSON
}

// classify sets the class of each row by comparing its margin with the decision threshold.
func (s *Scores) classify() {
	for row := len(s.Classes); row < len(s.Numbers); row++ {
		s.Classes = append(s.Classes, s.side(row))
	}
}

// side returns the class that a binary classifier predicts for a row: 1 above the decision threshold, and else 0.
func (s *Scores) side(row int) int {
	if t := s.threshold; t == nil && s.Numbers[row] > 0 || t != nil && s.Numbers[row] > float32(*t) {
		return 1
	}
	return 0
}

// Decided reports whether the predictions are probabilities with a threshold, so that each row has a Class too.
func (s *Scores) Decided() bool { return s.output == Number && s.threshold != nil }

// Number returns the number that is predicted for a row. It has more digits than a float32 if the
// model's labels have an offset.
func (s *Scores) Number(row int) float64 { return s.offset + float64(s.Numbers[row]) }

// AppendNumber appends a result of Number or Bounds, with no more digits than were computed.
func (s *Scores) AppendNumber(dst []byte, x float64) []byte {
	if s.offset != 0 {
		return strconv.AppendFloat(dst, x, 'f', -1, 64)
	}
	if size := math.Abs(x); s.NoExponent && size >= 1 && size < 1e15 {
		return strconv.AppendFloat(dst, x, 'f', -1, 32)
	}
	return appendNumber(dst, float32(x))
}

// Class returns the label of a row's class.
func (s *Scores) Class(row int) string { return s.names[s.class(row)] }

func (s *Scores) class(row int) int {
	if s.Decided() {
		return s.side(row)
	}
	return s.Classes[row]
}

// Vector returns a row's vector.
func (s *Scores) Vector(row int) []float64 { return part(s.Vectors, row, s.Rows) }

func part[T any](all []T, i, parts int) []T {
	n := len(all) / parts
	return all[i*n : (i+1)*n]
}

// Overflow returns the first row whose prediction is infinite or NaN, or -1 if there is none. Named outputs have
// CheckNamed instead.
func (s *Scores) Overflow() int {
	return max(overflow(s.Numbers, s.Rows), overflow(s.Probabilities, s.Rows), overflow(s.Vectors, s.Rows))
}

func overflow[T float32 | float64](all []T, rows int) int {
	i := slices.IndexFunc(all, func(x T) bool { return !(math.Abs(float64(x)) <= math.MaxFloat32) })
	if i < 0 {
		return -1
	}
	return i / (len(all) / rows)
}

// AppendText appends a row's prediction as plain text. Probabilities take the place of the class, if they were asked for.
func (s *Scores) AppendText(dst []byte, row int, separator byte) []byte {
	switch {
	case s.output == Named:
		return s.appendAllValues(dst, row, separator)
	case s.output == Vector:
		return appendNumbers(dst, s.Vector(row), separator)
	case len(s.Probabilities) > 0:
		return appendNumbers(dst, part(s.Probabilities, row, s.Rows), separator)
	case s.output == Number:
		return s.appendBounds(s.AppendNumber(dst, s.Number(row)), row, string(separator), string(separator))
	}
	return append(dst, s.Class(row)...)
}

// AppendValue appends a row's prediction as JSON: a number, a label, an array, or an object with the named outputs.
func (s *Scores) AppendValue(dst []byte, row int) []byte {
	switch s.output {
	case Named:
		return s.appendNamed(dst, row)
	case Vector:
		return append(s.AppendText(append(dst, '['), row, ','), ']')
	case Class:
		return append(dst, s.quoted[s.Classes[row]]...)
	}
	return s.AppendNumber(dst, s.Number(row))
}

// AppendClass appends the label of a row as JSON. The scores must be Decided.
func (s *Scores) AppendClass(dst []byte, row int) []byte {
	return append(dst, s.quoted[s.side(row)]...)
}

// AppendObject appends a row's prediction as a JSON object. The object has the probability of each label if
// probabilities were asked for, and the class if a threshold decides it. If data.label has mapped values to numbered
// classes, it also has the class's name.
func (s *Scores) AppendObject(dst []byte, row int) []byte {
	dst = s.AppendValue(append(dst, `{"prediction":`...), row)
	dst = s.appendBounds(dst, row, `,"lower":`, `,"upper":`)
	if s.Decided() {
		dst = s.AppendClass(append(dst, `,"class":`...), row)
	}
	if s.quotedNames != nil && (s.Decided() || s.output == Class) {
		dst = append(append(dst, `,"class_name":`...), s.quotedNames[s.class(row)]...)
	}
	if len(s.Probabilities) > 0 {
		dst = append(dst, `,"probabilities":{`...)
		for k, p := range part(s.Probabilities, row, s.Rows) {
			dst = append(appendNumber(append(append(dst, s.quoted[k]...), ':'), p), ',')
		}
		dst[len(dst)-1] = '}'
	}
	return append(dst, '}')
}

func appendNumbers[T float32 | float64](dst []byte, all []T, separator byte) []byte {
	for i, x := range all {
		if i > 0 {
			dst = append(dst, separator)
		}
		dst = appendNumber(dst, float32(x))
	}
	return dst
}

func appendNumber(dst []byte, x float32) []byte {
	return strconv.AppendFloat(dst, float64(x), 'g', -1, 32)
}

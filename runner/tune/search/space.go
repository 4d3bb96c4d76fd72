// Package search implements Bayesian optimization of hyperparameters. The main type is [Search]: package tune asks
// it for the next settings to try, and reports their loss back. After some quasi-random trials it fits a Gaussian
// process to the results, and proposes the point with the highest expected improvement, so it needs no gradients
// and tolerates noise. The same seed and the same results give the same settings. A Search is not safe for
// concurrent use.
package search

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Dimension is one hyperparameter: a job key with a list of values or a range.
type Dimension struct {
	Key    string
	Values []string // sorted if numeric; nil for a range
	// From and To are the bounds of a range. LogScale means that it is searched on a log scale, so that 1e-8 to 1e-6
	// gets as many trials as 1e-4 to 1e-2. Integer means that it has only integers.
	From, To          float64
	LogScale, Integer bool

	numbers bool // the values are numbers
}

// IsSpace reports whether an argument key=value gives several values for the key.
func IsSpace(text string) bool {
	_, value, _ := strings.Cut(text, "=")
	return strings.Contains(value, "..") && !strings.Contains(value, "/") || len(splitList(value)) > 1
}

// logScaleRatio is the ratio of its bounds from which a range is searched on a log scale.
const logScaleRatio = 10

// ParseDimension parses key=1e-8..1e-2 as a range, and key=a,b,c as a list of values. isWhole reports whether a
// key takes only integers.
func ParseDimension(text string, isWhole func(key string) bool) (d Dimension, err error) {
	key, value, _ := strings.Cut(text, "=")
	d.Key, value = strings.TrimSpace(key), strings.TrimSpace(value)
	from, to, isRange := strings.Cut(value, "..")
	if !isRange {
		return d, d.parseValues(value)
	}
	if d.From, err = strconv.ParseFloat(from, 64); err == nil {
		d.To, err = strconv.ParseFloat(to, 64)
	}
	if err != nil || !(d.From < d.To) || math.IsInf(d.To-d.From, 0) {
		return d, fmt.Errorf("%s=%s: a range needs two numbers, the smaller one first, such as %s=1e-6..1e-2", d.Key, value, d.Key)
	}
	d.LogScale = d.From > 0 && d.To >= logScaleRatio*d.From
	if d.Integer = isWhole(d.Key); d.Integer && (d.From != math.Trunc(d.From) || d.To != math.Trunc(d.To)) {
		return d, fmt.Errorf("%s=%s: %s is an integer: write a range such as 1..10", d.Key, value, d.Key)
	}
	return d, nil
}

func (d *Dimension) parseValues(value string) error {
	d.Values, d.numbers = splitList(value), true
	for i, v := range d.Values {
		if v == "" {
			return fmt.Errorf("%s=%s: empty value: write a comma-separated list, such as %s=1,2,4", d.Key, value, d.Key)
		}
		if slices.Contains(d.Values[:i], v) {
			return fmt.Errorf("%s=%s: duplicate value %s", d.Key, value, v)
		}
		_, err := strconv.ParseFloat(v, 64)
		d.numbers = d.numbers && err == nil
	}
	if d.numbers {
		slices.SortFunc(d.Values, func(a, b string) int {
			x, _ := strconv.ParseFloat(a, 64)
			y, _ := strconv.ParseFloat(b, 64)
			return int(math.Copysign(1, x-y))
		})
	}
	return nil
}

// splitList splits a string at the commas that are outside brackets and parentheses.
func splitList(text string) (all []string) {
	depth, start := 0, 0
	for i, c := range text {
		switch c {
		case '[', '{', '(':
			depth++
		case ']', '}', ')':
			depth--
		case ',':
			if depth == 0 {
				all, start = append(all, strings.TrimSpace(text[start:i])), i+1
			}
		}
	}
	return append(all, strings.TrimSpace(text[start:]))
}

// Size returns the number of distinct values, or 0 for a continuous range.
func (d *Dimension) Size() int {
	switch {
	case d.Values != nil:
		return len(d.Values)
	case d.Integer && d.To-d.From < math.MaxInt32:
		return int(d.To-d.From) + 1
	}
	return 0
}

// at maps a coordinate in [0, 1] to a value. Values of a range have two significant digits.
func (d *Dimension) at(x float64) string {
	if d.Values != nil {
		return d.Values[min(int(x*float64(len(d.Values))), len(d.Values)-1)]
	}
	v := d.From + x*(d.To-d.From)
	if d.LogScale {
		v = d.From * math.Pow(d.To/d.From, x)
	}
	if d.Integer {
		return strconv.FormatFloat(math.Round(v), 'f', 0, 64)
	}
	return strconv.FormatFloat(min(max(rounded(v), d.From), d.To), 'g', -1, 64)
}

func rounded(v float64) float64 {
	v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', 2, 64), 64)
	return v
}

// coordinates appends the Gaussian process's inputs for a coordinate. Categorical values are one-hot encoded, so
// that any two of them are at distance 1.
func (d *Dimension) coordinates(dst []float64, x float64) []float64 {
	if d.Values == nil || d.numbers {
		return append(dst, x)
	}
	chosen := min(int(x*float64(len(d.Values))), len(d.Values)-1)
	for i := range d.Values {
		if i == chosen {
			dst = append(dst, math.Sqrt2/2)
		} else {
			dst = append(dst, 0)
		}
	}
	return dst
}

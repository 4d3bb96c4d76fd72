package scoring

import (
	"bytes"
	"strconv"
	"time"

	"parley/datashard/format/columnar"
	"parley/internal/job"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

var (
	stringType  = columnar.Type{ID: columnar.StringType}
	float32Type = columnar.Type{ID: columnar.FloatType, Bits: 32}
	float64Type = columnar.Type{ID: columnar.FloatType, Bits: 64}
)

// The types that a column of a text file may get, in the order of preference.
const (
	asInt = iota
	asFloat
	asBool
	asDate
	asLocalTime
	asUTCTime
	asString
)

var inferredTypes = []columnar.Type{
	asInt: {ID: columnar.IntType, Bits: 64}, asFloat: float64Type, asBool: {ID: columnar.BoolType}, asDate: {ID: columnar.DateType},
	asLocalTime: {ID: columnar.TimestampType, Unit: time.Microsecond}, asUTCTime: {ID: columnar.TimestampType, Unit: time.Microsecond, Zone: "UTC"},
	asString: stringType,
}

// inferredColumn returns a column of a text file or a partition key. It gets a type other than string only if that holds
// all its values exactly, so ids such as 007 stay strings.
func inferredColumn(name, format string) keptColumn {
	if job.IsDelimited(format) {
		return fixedColumn(name, stringType)
	}
	return keptColumn{name: name, types: inferredTypes, empty: stringType, fits: func(c *table.Column, row int) typeSet {
		json := c.Plain != nil
		if json && (!c.Plain[row] || format == "jsonl") { // cellFormatter copies the values of JSON as they are
			return 0
		}
		cell := c.Cell(row)
		fits := literalTypes(cell, json)
		if fits&(1<<asFloat) != 0 && !json {
			fits |= decimalsOf(cell)
		}
		if fits != 0 || format == "jsonl" {
			return fits
		}
		return timeTypes(cell, c, row)
	}}
}

// Codes such as 501.1 and 501.10 must stay strings, since as doubles they would be equal. To detect them, a typeSet has
// two more groups of trackedDecimals bits. Bit writtenDecimals+n says that some number is written with n decimals, and
// bit shortenedDecimals+n that some number would have n decimals after dropping trailing zeros.
const (
	trackedDecimals   = 4
	writtenDecimals   = asString + 1
	shortenedDecimals = writtenDecimals + trackedDecimals
	allDecimals       = hasValues - 1<<writtenDecimals
)

// decimalsOf returns the writtenDecimals and shortenedDecimals bits of a number.
func decimalsOf(cell []byte) (set typeSet) {
	if bytes.ContainsAny(cell, "eE") {
		return 0
	}
	_, fraction, _ := bytes.Cut(cell, []byte{'.'})
	for n := len(bytes.TrimRight(fraction, "0")); n < min(len(fraction), trackedDecimals); n++ {
		set |= 1 << (shortenedDecimals + n)
	}
	return set | only(writtenDecimals+len(fraction), len(fraction) < trackedDecimals)
}

// mayMerge reports whether two cells may differ by trailing zeros alone.
func (e typeSet) mayMerge() bool {
	return (e>>writtenDecimals)&((e&allDecimals)>>shortenedDecimals) != 0
}

// labelType returns the type of a column of class labels: integer, boolean or string.
func labelType(labels []string) columnar.Type {
	fits := typeSet(1<<asInt | 1<<asBool)
	for _, label := range labels {
		fits &= literalTypes([]byte(label), false)
	}
	k := keptColumn{types: inferredTypes}
	return k.typeFor(^fits&^allDecimals | hasValues)
}

func only(i int, is bool) typeSet {
	if is {
		return 1 << i
	}
	return 0
}

// literalTypes returns which of the numeric and boolean types a text fits. A number of JSON may have any exponent.
func literalTypes(cell []byte, json bool) typeSet {
	switch string(cell) {
	case "true", "True", "TRUE", "false", "False", "FALSE":
		return 1 << asBool
	}
	return only(asInt, isInt(cell)) | only(asFloat, isFloat(cell, json))
}

func isInt(cell []byte) bool {
	digits, fraction, rest, ok := decimal.CutMantissa(cell)
	ok = ok && len(fraction)+len(rest) == 0 && string(cell) != "-0"
	if !ok || len(digits) < 19 {
		return ok
	}
	_, err := strconv.ParseInt(string(cell), 10, 64)
	return err == nil
}

// isFloat reports whether a text is a number whose digits a float64 keeps. Without anyExponent, an exponent must have a
// sign, as programs write it: 12e3 may be an id.
func isFloat(cell []byte, anyExponent bool) bool {
	whole, fraction, rest, ok := decimal.CutMantissa(cell)
	if !ok || len(rest) == 0 && len(whole)+len(fraction) <= 15 {
		return ok
	}
	if len(rest) > 0 && (rest[0]|' ' != 'e' || len(rest) < 2 || !anyExponent && rest[1] != '+' && rest[1] != '-') {
		return false
	}
	x, err := strconv.ParseFloat(string(cell), 64)
	if len(rest)+len(fraction) == 0 { // an integer
		return err == nil && -1<<53 < x && x < 1<<53
	}
	digits := bytes.Trim(append(bytes.Clone(whole), fraction...), "0")
	return err == nil && (len(digits) == 0 || x != 0 && len(digits) <= 15 || sameDigits(digits, x))
}

// sameDigits reports whether digits are the significant digits of x, in its shortest form or rounded as by %.17g.
func sameDigits(digits []byte, x float64) bool {
	for _, precision := range []int{-1, len(digits) - 1} {
		mantissa, _, _ := bytes.Cut(strconv.AppendFloat(nil, max(x, -x), 'e', precision, 64), []byte{'e'})
		if bytes.Equal(digits, bytes.Replace(mantissa, []byte{'.'}, nil, 1)) {
			return true
		}
	}
	return false
}

// timeTypes returns the date or timestamp type that a cell fits. Times with an offset stay strings, which keep it.
func timeTypes(cell []byte, c *table.Column, row int) typeSet {
	as := asLocalTime
	switch n := len(cell); {
	case n == len(time.DateOnly):
		as = asDate
	case n < len(time.DateTime) || n > len(time.DateTime+".123456789Z") || bytes.ContainsAny(cell[len(time.DateOnly):], "+-"):
		return 0
	case cell[n-1] == 'Z':
		as = asUTCTime
	}
	_, ok := inferredTypes[as].Int(c, row)
	return only(as, ok)
}

package columnar

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"parley/internal/rows/table"
)

// TypeID is a family of column types.
type TypeID uint8

// The families of Type.
const (
	StringType TypeID = iota
	BinaryType
	HexType // binary, whose cells are hexadecimal digits
	BoolType
	IntType
	UintType
	FloatType
	DecimalType
	DateType
	TimestampType
	VectorType // a list of float32, only for writers: a cell is Text with the little-endian bytes of the elements
)

// Type is the exact type of a column, whatever format it comes from or is written to. Its methods convert the cells that
// readers give, which are of any table.Kind, without loss.
type Type struct {
	ID            TypeID
	Bits          int           `json:",omitempty"` // of integers and floats
	Digits, Scale int           `json:",omitempty"` // of decimals
	Unit          time.Duration `json:",omitempty"` // of timestamps: a second, or a thousandth of it and so on
	Zone          string        `json:",omitempty"` // of timestamps; empty for wall-clock times
}

var (
	namedTypes = map[string]Type{
		"string": {}, "utf8": {}, "large_utf8": {}, "string_view": {}, "enum": {}, "json": {},
		"binary": {ID: BinaryType}, "large_binary": {ID: BinaryType}, "binary_view": {ID: BinaryType}, "fixed_size_binary": {ID: BinaryType},
		"byte_array": {ID: BinaryType}, "fixed_len_byte_array": {ID: BinaryType}, "bytes": {ID: HexType},
		"bool": {ID: BoolType}, "boolean": {ID: BoolType},
		"float": {ID: FloatType, Bits: 32}, "float16": {ID: FloatType, Bits: 32}, "float32": {ID: FloatType, Bits: 32},
		"double": {ID: FloatType, Bits: 64}, "float64": {ID: FloatType, Bits: 64},
		"date": {ID: DateType}, "date32": {ID: DateType}, "date64": {ID: DateType},
	}
	timeUnits = map[string]time.Duration{"s": time.Second, "ms": time.Millisecond, "millis": time.Millisecond, "us": time.Microsecond, "micros": time.Microsecond,
		"": time.Microsecond, "ns": time.Nanosecond, "nanos": time.Nanosecond}

	encodedName   = regexp.MustCompile(`^dictionary<values=(.*), indices=\w+, ordered=\w+>$|^run_end_encoded<run_ends: \w+, values: (.*)>$`)
	integerName   = regexp.MustCompile(`^(u?)int(8|16|32|64)$`)
	decimalName   = regexp.MustCompile(`^decimal\d*\((\d+), ?(-?\d+)\)$`)
	timestampName = regexp.MustCompile(`^(?:int96$|timestamp(?:$|\[(\w+)|\(.*unit=(\w+)))`)
)

// ParseType converts a type name from Field.Type to a Type. zone is the result of Field.Zone. ok is false if the name
// does not determine the type. Spark's INT96 timestamps, and those of old writers that give no unit, get microseconds.
func ParseType(name, zone string) (t Type, ok bool) {
	if m := encodedName.FindStringSubmatch(name); m != nil {
		name = m[1] + m[2]
	}
	if m := integerName.FindStringSubmatch(name); m != nil {
		t.Bits, _ = strconv.Atoi(m[2]) // the expressions have only digits there
		if t.ID = IntType; m[1] != "" {
			t.ID = UintType
		}
		return t, true
	}
	if m := decimalName.FindStringSubmatch(name); m != nil {
		t.ID = DecimalType
		t.Digits, _ = strconv.Atoi(m[1])
		t.Scale, _ = strconv.Atoi(m[2])
		return t, true
	}
	if m := timestampName.FindStringSubmatch(name); m != nil {
		if t.ID, t.Unit = TimestampType, timeUnits[m[1]+m[2]]; zone != table.WallClock {
			t.Zone = cmp.Or(zone, "UTC")
		}
		return t, t.Unit != 0
	}
	name, _, _ = strings.Cut(name, "[") // the size of fixed_size_binary
	t, ok = namedTypes[name]
	return t, ok
}

// Writable reports whether the writers support the type.
func (t Type) Writable() bool {
	return t.ID != DecimalType || 1 <= t.Digits && t.Digits <= MaxDigits && 0 <= t.Scale && t.Scale <= t.Digits
}

// String returns the name that Arrow has for the type.
func (t Type) String() string {
	if t.ID == DecimalType {
		return fmt.Sprintf("decimal(%d, %d)", t.Digits, t.Scale)
	}
	if t.ID == VectorType {
		return "list<float32>"
	}
	return strings.Replace(t.arrow().String(), "utf8", "string", 1)
}

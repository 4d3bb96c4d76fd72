package avro

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
)

// Schema is the schema of single records, as in messages. It is safe for concurrent use.
type Schema struct{ root *schema }

// ParseSchema parses the last text as the schema of a record. The texts before it define types that it refers to. The
// error is Invalid, and reads like "is not JSON", so the caller must prefix the schema's name.
func ParseSchema(texts ...string) (*Schema, error) {
	p := parser{named: map[string]*schema{}, want: func(int) bool { return true }}
	root := new(schema)
	for _, text := range texts {
		var tree any
		if json.Unmarshal([]byte(text), &tree) != nil {
			return nil, param.Errorf(param.Invalid, "is not JSON: register an Avro schema")
		}
		root = p.schema(tree, 0)
	}
	switch {
	case p.unknown != "":
		return nil, param.Errorf(param.Invalid, "has an unknown or recursive Avro type: %s", strings.TrimSpace(p.unknown))
	case root.kind != "record" && root.kind != "union":
		return nil, param.Errorf(param.Invalid, "is an Avro %s: send records, whose fields become columns", root.kind)
	}
	return &Schema{root}, nil
}

// AppendJSON appends a record as a JSON object, and reports whether data is exactly one record. A union
// becomes its value, an enum its symbol, bytes base64, a decimal a number, dates and timestamps ISO 8601
// text, and NaN and infinities null.
func (s *Schema) AppendJSON(dst, data []byte) ([]byte, bool) {
	d := &decoder{data: data, values: 4096 + valuesPerByte*len(data)}
	dst = d.json(dst, s.root)
	return dst, !d.short && len(d.data) == 0
}

func (d *decoder) json(dst []byte, s *schema) []byte {
	d.values--
	if d.short = d.short || d.values < 0; d.short {
		return dst
	}
	switch s.kind {
	case "constant":
		return append(dst, s.constant...)
	case "boolean":
		b := d.bytes(1)
		d.short = d.short || b[0] > 1
		return strconv.AppendBool(dst, !d.short && b[0] == 1)
	case "int", "long":
		return appendLong(dst, d.long(), s.logical)
	case "float":
		if b := d.bytes(4); b != nil {
			return appendFloat(dst, float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), 32)
		}
	case "double":
		if b := d.bytes(8); b != nil {
			return appendFloat(dst, math.Float64frombits(binary.LittleEndian.Uint64(b)), 64)
		}
	case "string":
		return cell.AppendListString(dst, d.sized())
	case "bytes":
		return appendBytes(dst, d.sized(), s)
	case "fixed":
		return appendBytes(dst, d.bytes(s.size), s)
	case "enum":
		if i := d.index(len(s.symbols)); !d.short {
			return cell.AppendListString(dst, []byte(s.symbols[i]))
		}
	case "union":
		if i := d.index(len(s.branches)); !d.short {
			return d.json(dst, s.branches[i])
		}
	case "array", "map", "record":
		return d.container(dst, s)
	}
	return append(dst, "null"...)
}

// index reads a number in [0, n).
func (d *decoder) index(n int) int64 {
	i := d.long()
	d.short = d.short || i < 0 || i >= int64(n)
	return i
}

func (d *decoder) container(dst []byte, s *schema) []byte {
	brackets := "{}"
	if s.kind == "array" {
		brackets = "[]"
	}
	dst = append(dst, brackets[0])
	for _, f := range s.fields {
		dst = append(d.json(append(cell.AppendListString(dst, []byte(f.name)), ':'), f.schema), ',')
	}
	if s.items != nil {
		d.blocks(func() {
			if s.kind == "map" {
				dst = append(cell.AppendListString(dst, d.sized()), ':')
			}
			dst = append(d.json(dst, s.items), ',')
		})
	}
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, brackets[1])
}

func appendLong(dst []byte, n int64, logical string) []byte {
	var t time.Time
	layout := time.RFC3339Nano
	unit, local := strings.CutPrefix(logical, "local-")
	if local {
		layout = "2006-01-02T15:04:05.999999999"
	}
	switch unit {
	case "date":
		t, layout = time.Unix(n*24*60*60, 0), time.DateOnly
	case "timestamp-millis":
		t = time.UnixMilli(n)
	case "timestamp-micros":
		t = time.UnixMicro(n)
	case "timestamp-nanos":
		t = time.Unix(0, n)
	default:
		return strconv.AppendInt(dst, n, 10)
	}
	return append(t.UTC().AppendFormat(append(dst, '"'), layout), '"')
}

func appendFloat(dst []byte, x float64, bits int) []byte {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return append(dst, "null"...)
	}
	return strconv.AppendFloat(dst, x, 'g', -1, bits)
}

func appendBytes(dst, b []byte, s *schema) []byte {
	if s.logical == "decimal" && s.scale >= 0 {
		number, ok := AppendDecimal(dst, b, s.scale)
		if ok {
			return number
		}
	}
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), b), '"')
}

// AppendDecimal appends the big-endian integer b times 10^-scale, unless it has hundreds of digits.
func AppendDecimal(dst, b []byte, scale int) (_ []byte, ok bool) {
	const longest = 64
	if len(b) > longest || scale > 3*longest || scale < -3*longest {
		return dst, false
	}
	n := decimal.Unscaled(b)
	if scale < 0 {
		return fmt.Appendf(dst, "%de%d", n, -scale), true
	}
	return decimal.AppendScaled(dst, n, scale), true
}

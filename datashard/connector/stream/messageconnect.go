package stream

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"parley/datashard/format/avro"
	"parley/datashard/format/jsonl"
)

// mayBeConnect is a quick test for the messages that fromConnect may change.
func mayBeConnect(text []byte) bool {
	return contains(text, `scale"`) || contains(text, `"op"`) || contains(text, `__`)
}

func contains(text []byte, part string) bool { return bytes.Contains(text, []byte(part)) }

// fromConnect returns a JSON message with the decimals of Kafka Connect and Debezium as numbers, and reports whether
// it is a row. Other messages keep their values, and malformed ones are left to the parser.
func fromConnect(text []byte) (row []byte, isRow bool) {
	root, err := jsonl.Check(append(slices.Clip(text), '\n'), nil)
	if err != nil {
		return text, true
	}
	event := root
	schema := root.Member("schema")
	wrapped := schema.Member("type").String() == "struct" && exists(root.Member("payload"))
	if wrapped {
		event = root.Member("payload")
	}
	switch {
	case isDelete(event):
		return nil, false
	case !contains(text, `scale"`) && !contains(text, unavailableValue):
		return text, true
	}
	return appendConnect(make([]byte, 0, len(text)), root, func(key string) jsonl.Cursor {
		if wrapped && key == "payload" {
			return schema
		}
		return jsonl.Cursor{}
	}), true
}

// unavailableValue is Debezium's placeholder for a large value that an update has not changed.
const unavailableValue = "__debezium_unavailable_value"

func exists(c jsonl.Cursor) bool { return c.Peek() != 0 && c.Peek() != 'n' }

// isDelete reports whether an event, which may be flattened, is a delete, a truncation or a logical decoding message.
func isDelete(event jsonl.Cursor) bool {
	op := event.Member("op").String()
	if op == "d" || op == "t" || op == "m" {
		before, source := event.Member("before"), event.Member("source")
		envelope := before.Peek() == '{' || exists(source.Member("connector")) || exists(source.Member("table"))
		return envelope && !exists(event.Member("after"))
	}
	return event.Member("__deleted").String() == "true" || event.Member("__op").String() == "d"
}

// appendConnect appends a value with its decimals converted. schemaOf returns the Connect schema of a member.
func appendConnect(dst []byte, value jsonl.Cursor, schemaOf func(key string) jsonl.Cursor) []byte {
	switch {
	case value.Peek() == '"' && value.String() == unavailableValue:
		return append(dst, "null"...)
	case value.Peek() != '{':
		return append(dst, value.Skip()...)
	}
	dst = append(dst, '{')
	for value.Enter(); value.More(); value.Skip() {
		key := value
		dst = append(append(dst, key.Skip()...), ':')
		schema := schemaOf(string(value.Key()))
		number := decimal(value, schema)
		dst = append(dst, number...)
		if number == nil {
			dst = appendConnect(dst, value, fieldSchemas(schema))
		}
		dst = append(dst, ',')
	}
	return append(bytes.TrimSuffix(dst, []byte{','}), '}')
}

// fieldSchemas returns a function that looks up a field's schema in the Kafka Connect schema of a struct. schema may be
// the zero Cursor, and all lookups then return that.
func fieldSchemas(schema jsonl.Cursor) func(key string) jsonl.Cursor {
	fields := schema.Member("fields")
	var byName map[string]jsonl.Cursor
	if fields.Peek() == '[' {
		byName = map[string]jsonl.Cursor{}
		for fields.Enter(); fields.More(); fields.Skip() {
			byName[fields.Member("field").String()] = fields
		}
	}
	return func(key string) jsonl.Cursor { return byName[key] }
}

// decimal returns the number of a Decimal of Connect or a VariableScaleDecimal of Debezium, and otherwise nil.
func decimal(value, schema jsonl.Cursor) []byte {
	scale := value.Member("scale")
	switch {
	case schema.Member("name").String() == "org.apache.kafka.connect.data.Decimal":
		scale = schema.Member("parameters").Member("scale")
	case exists(scale) && slices.Equal(keysOf(value), []string{"scale", "value"}):
		value = value.Member("value")
	default:
		return nil
	}
	digits, err := strconv.Atoi(scale.String())
	unscaled := unscaledBytes(value)
	if err != nil || unscaled == nil {
		return nil
	}
	number, _ := avro.AppendDecimal(nil, unscaled, digits)
	return number
}

func keysOf(object jsonl.Cursor) (keys []string) {
	for object.Enter(); object.More(); object.Skip() {
		keys = append(keys, string(object.Key()))
	}
	return keys
}

// unscaledBytes decodes a string in base64, and returns nil for any other value.
func unscaledBytes(value jsonl.Cursor) []byte {
	if value.Peek() != '"' {
		return nil
	}
	b, err := base64.StdEncoding.Strict().AppendDecode(nil, value.Text())
	if err != nil {
		return nil
	}
	return b
}

// encodedColumns returns the columns that look like base64-encoded decimals, judging by the first few hundred JSON
// lines. They cannot be decoded, since the scale is only in the Connect schema, which these messages lack.
func encodedColumns(lines []byte) (columns []string) {
	const sampled, fewest = 256, 8
	found := base64Columns{}
	seen := 0
	for line := range bytes.Lines(lines) {
		root, _ := jsonl.Check(line, nil) // a malformed line has no columns
		found.add("", root)
		seen++
		if seen > sampled {
			break
		}
	}
	for name, values := range found {
		slices.Sort(values)
		// Plain words and hexadecimal IDs can be valid base64 too, so require one of the characters + / =.
		if strings.ContainsAny(strings.Join(values, ""), "+/=") && len(slices.Compact(values)) >= fewest {
			columns = append(columns, name[1:])
		}
	}
	return columns
}

// base64Columns collects the values of columns that may be base64. A key is a dot and the column's name. The value is
// nil once the column has had any other kind of value.
type base64Columns map[string][]string

func (c base64Columns) add(name string, value jsonl.Cursor) {
	const longest = 12 // bytes; UUIDs and hashes have more
	values, known := c[name]
	switch {
	case value.Peek() == '{':
		for value.Enter(); value.More(); value.Skip() {
			key := string(value.Key())
			c.add(name+"."+key, value)
		}
	case !exists(value) || known && values == nil:
	default:
		c[name] = nil
		n := len(unscaledBytes(value))
		if n > 0 && n <= longest {
			c[name] = append(values, value.String())
		}
	}
}

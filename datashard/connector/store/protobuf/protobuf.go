// Package protobuf encodes and decodes Protocol Buffers messages field by field, for the Kudu, HBase
// and Kinesis readers. They refer to fields by number, so no generated types are needed.
package protobuf

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
)

// Message is an encoded message. Its methods return it with one field more.
type Message []byte

// Uint adds a number or a boolean.
func (m Message) Uint(field protowire.Number, x uint64) Message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), x)
}

// Fixed adds a number of the type fixed64.
func (m Message) Fixed(field protowire.Number, x uint64) Message {
	return protowire.AppendFixed64(protowire.AppendTag(m, field, protowire.Fixed64Type), x)
}

// Bytes adds bytes, a text or a message.
func (m Message) Bytes(field protowire.Number, x []byte) Message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), x)
}

// Text adds a text.
func (m Message) Text(field protowire.Number, x string) Message { return m.Bytes(field, []byte(x)) }

// Field is a field of a message that was read. Number is its value if it is one, else Bytes,
// which are part of the message.
type Field struct {
	Field  protowire.Number
	Number uint64
	Bytes  []byte
}

// Fields are those of a message, in its order.
type Fields []Field

// ErrDamaged says that bytes are no message.
var ErrDamaged = errors.New("the server sent a malformed message")

// Parse appends the fields of a message to dst.
func Parse(dst Fields, message []byte) (Fields, error) {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return dst, ErrDamaged
		}
		message = message[n:]
		f := Field{Field: number}
		switch kind {
		case protowire.VarintType:
			f.Number, n = protowire.ConsumeVarint(message)
		case protowire.Fixed64Type:
			f.Number, n = protowire.ConsumeFixed64(message)
		case protowire.BytesType:
			f.Bytes, n = protowire.ConsumeBytes(message)
		default:
			n = protowire.ConsumeFieldValue(number, kind, message)
		}
		if n < 0 {
			return dst, ErrDamaged
		}
		dst, message = append(dst, f), message[n:]
	}
	return dst, nil
}

// Has reports whether there is a field.
func (f Fields) Has(field protowire.Number) bool { return f.last(field).Field == field }

// Number returns the value of a field, 0 if it is not there.
func (f Fields) Number(field protowire.Number) uint64 { return f.last(field).Number }

// Bytes returns the value of a field, nil if it is not there.
func (f Fields) Bytes(field protowire.Number) []byte { return f.last(field).Bytes }

// last returns the last occurrence of a field, or the zero value.
func (f Fields) last(field protowire.Number) Field {
	for i := len(f) - 1; i >= 0; i-- {
		if f[i].Field == field {
			return f[i]
		}
	}
	return Field{}
}

// Messages returns the fields of all messages of a repeated field.
func (f Fields) Messages(field protowire.Number) (all []Fields, err error) {
	for i := range f {
		if f[i].Field != field {
			continue
		}
		m, err := Parse(nil, f[i].Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// Message returns the fields of a message in a field, none if it is not there.
func (f Fields) Message(field protowire.Number) (Fields, error) { return Parse(nil, f.Bytes(field)) }

package rpc

import (
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// dataField is the number of the field data in FramePart, GetRowsReply, PutRequest and FetchReply.
const dataField protowire.Number = 2

// codec is gRPC's codec for protobuf, except that it avoids copies of the large field in the messages of frame.go and
// rows.go. The bytes on the wire are ordinary protobuf, so the peer need not use it.
type codec struct{ encoding.CodecV2 }

var bufferedCodec = codec{encoding.GetCodecV2(protocodec.Name)}

// Marshal implements encoding.CodecV2.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	switch m := v.(type) {
	case encodedPart:
		return mem.BufferSlice(m), nil
	case *bufferedReply:
		return m.marshal()
	}
	return c.CodecV2.Marshal(v)
}

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(message mem.BufferSlice, v any) (err error) {
	switch m := v.(type) {
	case *incomingFrame:
		m.err = m.add(message)
	case *bufferedReply:
		m.Data, err = unmarshalBuffered(message, m.GetRowsReply, m.buffer)
	case *bufferedMessage:
		*m.data, err = unmarshalBuffered(message, m.Message, m.buffer)
	default:
		err = c.CodecV2.Unmarshal(message, v)
	}
	return err
}

package rpc

// This file carries wire.Frames in messages of the type parleyv1.FramePart. The generated code would copy each frame
// twice more on either side, and allocate it. The code here sends the same bytes from where the values are, and copies
// what arrives once, into the aligned buffer in which the values are then used.

import (
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"parley/internal/net/wire"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// partBytes bounds the data of a part that is sent. gRPC holds a message until all of it has arrived, so a large
	// frame in one part would take its memory twice. The usual frame, a megabyte of values with their headers, fits.
	partBytes = 1<<20 + 1<<16
	// maxPartHeader bounds what precedes the data in a part: two tags, and two varints of 32 bits.
	maxPartHeader = 2 * (1 + 5)

	remainingField protowire.Number = 1 // of FramePart
)

// frameStream sends and receives frames on a gRPC stream that uses bufferedCodec. One goroutine may send while another
// receives.
type frameStream struct {
	parts interface {
		SendMsg(m any) error
		RecvMsg(m any) error
	}
	hearing *Hearing // may be nil
	peer    string   // the address at which the other node listens; empty if it is unknown
}

// encodedPart is a FramePart in protobuf's encoding. gRPC frees its buffers.
type encodedPart mem.BufferSlice

// send sends a *wire.Frame. It may return before gRPC has read the frame's values. Their owners get them back
// afterwards, on one of gRPC's goroutines, or never if the connection breaks.
func (s *frameStream) send(m any) error {
	frame, ok := m.(*wire.Frame)
	if !ok {
		return notFrame(m)
	}
	segments, err := frame.Encode()
	if err != nil {
		return err
	}
	buffers := make(mem.BufferSlice, len(segments))
	for i, segment := range segments {
		buffers[i] = mem.NewBuffer(segment.Data, segmentOwner{segment.Home})
	}
	defer buffers.Free() // each part has references of its own

	index, offset := 0, 0 // of the first byte that no part has yet
	for remaining := frame.Size(); remaining > 0; {
		size := min(remaining, partBytes)
		remaining -= size
		part := encodedPart{partHeader(remaining, size)}
		for size > 0 {
			n := min(size, buffers[index].Len()-offset)
			if n > 0 {
				part = append(part, buffers[index].Slice(offset, offset+n))
			}
			size -= n
			offset += n
			if offset == buffers[index].Len() {
				index++
				offset = 0
			}
		}
		if err := s.parts.SendMsg(part); err != nil {
			return err
		}
	}
	return nil
}

// partHeader encodes a FramePart up to the first of its size bytes of data.
func partHeader(remaining, size int) mem.SliceBuffer {
	b := make([]byte, 0, maxPartHeader)
	if remaining > 0 {
		b = protowire.AppendTag(b, remainingField, protowire.VarintType)
		b = protowire.AppendVarint(b, uint64(remaining))
	}
	b = protowire.AppendTag(b, dataField, protowire.BytesType)
	return protowire.AppendVarint(b, uint64(size))
}

// segmentOwner is the mem.BufferPool to which gRPC returns a segment. gRPC takes no buffers from it.
type segmentOwner struct{ wire.BufferOwner }

func (segmentOwner) Get(n int) *[]byte { return wire.Buffers.Get(n) }

// receive receives the next frame into a *wire.Frame.
func (s *frameStream) receive(m any) error {
	frame, ok := m.(*wire.Frame)
	if !ok {
		return notFrame(m)
	}
	var in incomingFrame
	for {
		err := s.parts.RecvMsg(&in)
		switch {
		case err == nil:
			err = in.err
		case err == io.EOF && in.body != nil:
			err = param.Errorf(param.Corrupt, "the stream ended %d bytes before the end of a frame", in.remaining)
		}
		if err != nil {
			in.body.Release()
			return err
		}
		s.hearing.noteMessage(s.peer)
		if in.remaining == 0 {
			frame.Take(in.body)
			return nil
		}
	}
}

// incomingFrame collects the parts of a frame.
type incomingFrame struct {
	body      *wire.Body // nil before the first part
	remaining int        // bytes that the body lacks
	// err says why the last part is invalid. The codec does not return it, because gRPC would drop its kind.
	err error
}

// add appends the data of an encoded FramePart. It keeps no reference to the message, whose buffers gRPC reuses.
func (f *incomingFrame) add(message mem.BufferSlice) error {
	remaining, skip, ok := parsePartHeader(message)
	if !ok {
		var part parleyv1.FramePart
		if err := proto.Unmarshal(message.Materialize(), &part); err != nil {
			return param.Errorf(param.Invalid, "a message of %d bytes is not a FramePart: %w", message.Len(), err)
		}
		remaining = int(part.GetRemaining())
		message = mem.BufferSlice{mem.SliceBuffer(part.GetData())}
	}
	expected := message.Len() - skip + remaining
	if f.body == nil {
		body, err := wire.NewBody(expected)
		if err != nil {
			return err
		}
		f.body = body
	} else if expected != f.remaining {
		return param.Errorf(param.Corrupt, "a frame lacks %d bytes, but its next part says %d", f.remaining, expected)
	}
	f.remaining = remaining
	for _, buffer := range message {
		data := buffer.ReadOnlyData()
		n := min(skip, len(data))
		skip -= n
		f.body.Append(data[n:])
	}
	return nil
}

// parsePartHeader reads what partHeader has written, which is also what protobuf's libraries write, and returns its
// length. For the other encodings that protobuf allows, it returns zeros and false.
func parsePartHeader(message mem.BufferSlice) (remaining, length int, ok bool) {
	var start [maxPartHeader]byte
	b := start[:message.CopyTo(start[:])]
	// field consumes a tag and the varint after it, if the tag is the given one.
	field := func(number protowire.Number, kind protowire.Type) (value uint64, found bool) {
		if len(b) == length || uint64(b[length]) != protowire.EncodeTag(number, kind) {
			return 0, false
		}
		value, n := protowire.ConsumeVarint(b[length+1:])
		if n < 0 || value > wire.MaxMessage {
			return 0, false
		}
		length += 1 + n
		return value, true
	}
	following, _ := field(remainingField, protowire.VarintType)
	size, found := field(dataField, protowire.BytesType)
	if !found || length+int(size) != message.Len() {
		return 0, 0, false
	}
	return int(following), length, true
}

func notFrame(m any) error {
	return status.Errorf(codes.Internal, "%T is not a frame of pulls and pushes", m)
}

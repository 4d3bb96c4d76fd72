package duplex

import (
	"encoding/binary"
	"io"

	"parley/internal/param"
)

// Constants of HTTP/2 (RFC 9113).
const (
	preface          = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	frameHeaderBytes = 9

	frameData         = 0
	frameHeaders      = 1
	frameReset        = 3
	frameSettings     = 4
	framePush         = 5
	framePing         = 6
	frameGoAway       = 7
	frameWindow       = 8
	frameContinuation = 9

	flagEnd        = 1 // END_STREAM, or ACK for SETTINGS and PING
	flagEndHeaders = 4
	flagPadded     = 8
	flagPriority   = 32

	settingPush    = 2
	settingStreams = 3
	settingWindow  = 4
	settingFrame   = 5

	initialWindow    = 1<<16 - 1 // of both sides until they say otherwise
	initialFrameSize = 1 << 14
	maxWindow        = 1<<31 - 1

	refusedStream = 7

	// callStreamID is the only stream of a connection.
	callStreamID = 1
)

// settingOurs ("PW"), as the first setting of a connection, selects this package. HTTP/2 peers ignore unknown settings.
const settingOurs = 0x5057

func appendFrameHeader(b []byte, n int, kind, flags byte, stream uint32) []byte {
	b = append(b, byte(n>>16), byte(n>>8), byte(n), kind, flags)
	return binary.BigEndian.AppendUint32(b, stream)
}

func appendWindow(b []byte, stream uint32, n int) []byte {
	return binary.BigEndian.AppendUint32(appendFrameHeader(b, 4, frameWindow, 0, stream), uint32(n))
}

// appendHello appends the initial frames of either side.
func appendHello(b []byte) []byte {
	settings := [][2]uint32{{settingOurs, 1}, {settingPush, 0}, {settingStreams, 1}, {settingWindow, window}, {settingFrame, frameBytes}}
	b = appendFrameHeader(b, 6*len(settings), frameSettings, 0, 0)
	for _, x := range settings {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(b, uint16(x[0])), x[1])
	}
	return appendWindow(b, 0, window-initialWindow)
}

type frameHeader struct {
	size        int
	kind, flags byte
	stream      uint32
}

func (s *Stream) readFrameHeader() (frameHeader, error) {
	b := s.scratch[:]
	if _, err := io.ReadFull(s.in, b); err != nil {
		return frameHeader{}, connError(err)
	}
	f := frameHeader{int(b[0])<<16 | int(b[1])<<8 | int(b[2]), b[3], b[4], binary.BigEndian.Uint32(b[5:]) &^ (1 << 31)}
	if f.size > frameBytes {
		return f, param.Errorf(param.Invalid, "HTTP/2 frame of %d bytes exceeds the limit of %d", f.size, frameBytes)
	}
	return f, nil
}

// payload reads the payload of a frame other than DATA.
func (s *Stream) payload(f frameHeader) ([]byte, error) {
	if f.size > maxHeaderBytes {
		return nil, param.Errorf(param.Invalid, "%d bytes in an HTTP/2 frame of type %d exceed the limit of %d", f.size, f.kind, maxHeaderBytes)
	}
	b := make([]byte, f.size)
	if _, err := io.ReadFull(s.in, b); err != nil {
		return nil, connError(err)
	}
	return b, nil
}

// readFixedPayload reads a payload that has n bytes, or whole multiples of n.
func (s *Stream) readFixedPayload(f frameHeader, n int) ([]byte, error) {
	if f.size%n != 0 || f.size > n && f.kind != frameSettings {
		return nil, param.Errorf(param.Invalid, "HTTP/2 frame of type %d has the invalid length %d", f.kind, f.size)
	}
	return s.payload(f)
}

package duplex

import (
	"bytes"
	"encoding/base64"
	"io"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/http2/hpack"

	"parley/internal/param"
)

const (
	contentType = "application/grpc+parley"
	// callerHeader has the address at which the client's node listens.
	callerHeader = "parley-caller"
	// maxHeaderBytes bounds header blocks and control frames.
	maxHeaderBytes = 64 << 10
	// maxStatusText bounds the text of a status, so that all of it fits in a frame.
	maxStatusText = 2 << 10
)

// headerCodec holds the HPACK encoder and decoder of a connection (RFC 7541).
type headerCodec struct {
	encoded bytes.Buffer
	encoder *hpack.Encoder
	decoder *hpack.Decoder
}

func (h *headerCodec) init() {
	h.encoder = hpack.NewEncoder(&h.encoded)
	h.encoder.SetMaxDynamicTableSize(0) // no dynamic table, so the peer's limit on its size does not matter
	h.decoder = hpack.NewDecoder(4<<10, nil)
	h.decoder.SetMaxStringLength(maxHeaderBytes)
}

// encode encodes alternating names and values as a header block, valid until the next call.
func (h *headerCodec) encode(fields ...string) []byte {
	h.encoded.Reset()
	for i := 0; i < len(fields); i += 2 {
		_ = h.encoder.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]}) // cannot fail in memory
	}
	return h.encoded.Bytes()
}

func (h *headerCodec) request(authority, path, caller string) []byte {
	return h.encode(":method", "POST", ":scheme", "http", ":path", path, ":authority", authority,
		"content-type", contentType, "te", "trailers", callerHeader, caller)
}

func (h *headerCodec) response() []byte {
	return h.encode(":status", "200", "content-type", contentType)
}

func (h *headerCodec) trailers(end Status) []byte {
	text := end.Text[:min(len(end.Text), maxStatusText)]
	fields := []string{"grpc-status", strconv.Itoa(end.Code), "grpc-message", url.PathEscape(text)}
	if len(end.Details) > 0 && len(end.Details) <= 2*maxStatusText {
		fields = append(fields, "grpc-status-details-bin", base64.RawStdEncoding.EncodeToString(end.Details))
	}
	return h.encode(fields...)
}

// headers handles a HEADERS frame.
func (s *Stream) headers(f frameHeader) error {
	block, err := s.readHeaderBlock(f)
	if err != nil {
		return err
	}
	if s.server && s.headersSeen && f.stream != callStreamID {
		return s.queueControl(appendFrameHeader(nil, 4, frameReset, 0, f.stream), []byte{0, 0, 0, refusedStream})
	}
	if f.stream != callStreamID {
		return param.Errorf(param.Invalid, "unexpected HTTP/2 stream %d, expected %d", f.stream, callStreamID)
	}
	fields, err := s.hpack.decoder.DecodeFull(block)
	if err != nil {
		return param.Errorf(param.Invalid, "invalid HTTP/2 headers: %w", err)
	}
	values := map[string]string{}
	for _, x := range fields {
		values[x.Name] = x.Value
	}
	if s.server {
		return s.handleRequestHeaders(f, values)
	}
	return s.handleResponseHeaders(f, values)
}

// readHeaderBlock returns the header block of a frame and its CONTINUATION frames.
func (s *Stream) readHeaderBlock(f frameHeader) ([]byte, error) {
	all, err := s.payload(f)
	if err != nil {
		return nil, err
	}
	padding := 0
	if f.flags&flagPadded != 0 && len(all) > 0 {
		padding, all = int(all[0]), all[1:]
	}
	if f.flags&flagPriority != 0 {
		all = all[min(5, len(all)):]
	}
	all = all[:max(len(all)-padding, 0)]
	for f.flags&flagEndHeaders == 0 {
		if f, err = s.readFrameHeader(); err != nil {
			return nil, err
		}
		more, err := s.payload(f)
		if err != nil {
			return nil, err
		}
		if all = append(all, more...); f.kind != frameContinuation || len(all) > maxHeaderBytes {
			return nil, param.Errorf(param.Invalid, "HTTP/2 header block is unterminated or too large")
		}
	}
	return all, nil
}

// handleRequestHeaders handles a client's headers or trailers.
func (s *Stream) handleRequestHeaders(f frameHeader, heads map[string]string) error {
	if !s.headersSeen {
		s.headersSeen, s.path, s.caller = true, heads[":path"], heads[callerHeader]
		if s.path == "" || !strings.HasPrefix(heads["content-type"], "application/grpc") {
			return param.Errorf(param.Invalid, "request for %q has content type %q: expected gRPC", s.path, heads["content-type"])
		}
		block := s.hpack.response()
		if err := s.queueControl(appendFrameHeader(nil, len(block), frameHeaders, flagEndHeaders, callStreamID), block); err != nil {
			return err
		}
	}
	if f.flags&flagEnd != 0 {
		return s.handleEndStream(io.EOF)
	}
	return nil
}

// handleResponseHeaders handles a server's headers or trailers.
func (s *Stream) handleResponseHeaders(f frameHeader, heads map[string]string) error {
	if !s.headersSeen {
		s.headersSeen = true
		if heads[":status"] != "200" || !strings.HasPrefix(heads["content-type"], "application/grpc") {
			return param.Errorf(param.Retryable, "the server responded with HTTP status %.20q and content type %.50q: expected gRPC", heads[":status"], heads["content-type"])
		}
	}
	if f.flags&flagEnd == 0 {
		return nil
	}
	code, err := strconv.Atoi(heads["grpc-status"])
	if err != nil {
		return param.Errorf(param.Retryable, "the server ended the stream without a status")
	}
	if code == 0 {
		return s.handleEndStream(io.EOF)
	}
	text, err := url.PathUnescape(heads["grpc-message"])
	if err != nil {
		text = heads["grpc-message"]
	}
	details, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(heads["grpc-status-details-bin"], "=")) // the code suffices without details
	return s.handleEndStream(&Status{Code: code, Text: text, Details: details})
}

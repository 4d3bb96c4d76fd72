package message

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Reader reads messages. It allocates only for headers: the caller provides the memory for the values.
type Reader struct {
	from   *bufio.Reader
	text   []byte  // the last header
	unread []Array // the arrays of the current message whose values have not been read
}

// NewReader returns a Reader, which reads ahead.
func NewReader(r io.Reader) *Reader { return &Reader{from: bufio.NewReaderSize(r, bufferBytes)} }

// Wait returns when the next byte has arrived. It consumes nothing, so the Reader remains usable after a timeout.
func (r *Reader) Wait() error {
	_, err := r.from.Peek(1)
	return err
}

// Next skips the rest of the current message, and returns the header of the next one, whose arrays are within the limits.
// The error is io.EOF if the input ends between messages.
func (r *Reader) Next() (*Header, error) {
	if err := r.Skip(); err != nil {
		return nil, err
	}
	headerBytes, dataBytes, err := r.readPrefix()
	if err != nil {
		return nil, err
	}
	r.text = slices.Grow(r.text[:0], headerBytes)[:headerBytes]
	if _, err := io.ReadFull(r.from, r.text); err != nil {
		return nil, unexpected(err)
	}
	h := new(Header)
	if err := json.Unmarshal(r.text, h); err != nil {
		return nil, fmt.Errorf("%w: its header: %.200s", ErrMalformed, err.Error())
	}
	if err := checkArrays(h.Arrays, dataBytes); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	r.unread = h.Arrays
	return h, nil
}

func (r *Reader) readPrefix() (headerBytes int, dataBytes int64, err error) {
	var prefix [prefixBytes]byte
	// The magic is checked on its own, since text that was written in place of a message may be shorter than a prefix.
	if _, err := io.ReadFull(r.from, prefix[:4]); err != nil {
		return 0, 0, err
	}
	if string(prefix[:3]) != magic {
		return 0, 0, fmt.Errorf("%w: it begins with %q, and not with %q", ErrMalformed, string(prefix[:4]), magic)
	}
	if prefix[3] != Version {
		return 0, 0, fmt.Errorf("%w: it has version %d of the protocol, and this program has version %d",
			ErrMalformed, prefix[3], Version)
	}
	if _, err := io.ReadFull(r.from, prefix[4:]); err != nil {
		return 0, 0, unexpected(err)
	}
	header := binary.LittleEndian.Uint32(prefix[4:])
	data := binary.LittleEndian.Uint64(prefix[8:])
	if header > MaxHeaderBytes || data > MaxDataBytes {
		return 0, 0, fmt.Errorf("%w: a header of %d bytes or data of %d bytes is too long", ErrMalformed, header, data)
	}
	return int(header), int64(data), nil
}

func checkArrays(arrays []Array, dataBytes int64) error {
	if len(arrays) > MaxArrays {
		return fmt.Errorf("it has %d arrays, and may have %d", len(arrays), MaxArrays)
	}
	var total int64
	for i := range arrays {
		size, err := arrays[i].Bytes()
		if err != nil {
			return err
		}
		total += size
	}
	if total != dataBytes {
		return fmt.Errorf("it has %d bytes of data, and the shapes of its arrays need %d", dataBytes, total)
	}
	return nil
}

// Read reads the values of the message's next array, which must have the type and the length of into.
func Read[T Element](r *Reader, into []T) error {
	if len(r.unread) == 0 {
		return fmt.Errorf("%w: it has too few arrays", ErrMalformed)
	}
	array := &r.unread[0]
	size, _ := array.Bytes() // Next has checked it
	memory := bytesOf(into)
	if array.DType != dtypeOf[T]() || size != int64(len(memory)) {
		return fmt.Errorf("%w: it has the array %s in place of %d values of %s", ErrMalformed, array, len(into), dtypeOf[T]())
	}
	r.unread = r.unread[1:]
	_, err := io.ReadFull(r.from, memory)
	return unexpected(err)
}

// Skip discards the values of the current message that have not been read.
func (r *Reader) Skip() error {
	for ; len(r.unread) > 0; r.unread = r.unread[1:] {
		size, _ := r.unread[0].Bytes() // Next has checked it
		if _, err := r.from.Discard(int(size)); err != nil {
			return unexpected(err)
		}
	}
	return nil
}

// unexpected converts an error that has occurred within a message.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

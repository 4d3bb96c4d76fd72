package artifact

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"os"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// pieceBytes is how much is hashed and then written, while it is in the processor's cache.
const pieceBytes = 64 << 10

// Writer writes a safetensors file: its tensors are named at the start, their
// data follows in that order, in pieces of any size, so that parameter ranges
// stream through it as they arrive. The same tensors and values always give the
// same bytes. After an error a Writer only returns that error. One goroutine
// uses it at a time.
type Writer struct {
	dst  io.Writer
	file *os.File // the file behind dst, which Transposed needs; may be nil
	sum  hash.Hash
	// onFinal, unless it is nil, is told of each part of the file once that is written for good.
	onFinal func(extent)
	offset  int64 // the position in the file at which the next value belongs
	tensors []Tensor
	current int   // index into tensors
	left    int64 // elements that tensors[current] still lacks
	err     error
}

// NewWriter writes the header of the given tensors to dst. Float64 tensors come
// before float32 ones, names ascend within a type (bias before weights); any
// other order is rejected with param.Invalid.
func NewWriter(dst io.Writer, tensors []Tensor) (*Writer, error) {
	return newWriter(dst, tensors, nil)
}

// newWriter is NewWriter with the field onFinal, which is told of the header too.
func newWriter(dst io.Writer, tensors []Tensor, onFinal func(extent)) (*Writer, error) {
	if err := validateTensors(tensors); err != nil {
		return nil, err
	}
	w := &Writer{dst: dst, sum: sha256.New(), onFinal: onFinal, tensors: tensors, current: -1}
	w.next()
	return w, w.write(header(tensors))
}

// header returns the length and the JSON header, padded with spaces so that the
// data starts at a multiple of 8.
func header(tensors []Tensor) []byte {
	entries := make([]string, len(tensors))
	at := int64(0)
	for i, t := range tensors {
		shape := strings.ReplaceAll(fmt.Sprint(t.Shape), " ", ",")
		entries[i] = fmt.Sprintf(`"%s":{"dtype":"%s","shape":%s,"data_offsets":[%d,%d]}`, t.Name, t.DType, shape, at, at+t.Bytes())
		at += t.Bytes()
	}
	text := "{" + strings.Join(entries, ",") + "}"
	text += strings.Repeat(" ", (8-len(text)%8)%8)
	return append(binary.LittleEndian.AppendUint64(nil, uint64(len(text))), text...)
}

// fileBytes returns the size of the file of some tensors.
func fileBytes(tensors []Tensor) int64 {
	size := int64(len(header(tensors)))
	for _, t := range tensors {
		size += t.Bytes()
	}
	return size
}

// Float32 appends values to the tensor that is being written, which must be of
// type F32. A piece may end one tensor and begin the next.
func (w *Writer) Float32(values []float32) error {
	return w.append(buffer.View[byte](values), Float32)
}

// Uint32 appends values to the tensor that is being written, which must be of type U32.
func (w *Writer) Uint32(values []uint32) error { return w.append(buffer.View[byte](values), Uint32) }

// Float64 appends values to the tensor that is being written, which must be of type F64.
func (w *Writer) Float64(values []float64) error { return w.append(buffer.View[byte](values), Float64) }

// append writes the memory of values of a type. Hosts are little-endian, as the file is.
func (w *Writer) append(values []byte, kind DType) error {
	for size := int(kind.Size()); len(values) > 0 && w.err == nil; {
		if n := size * w.reserve(len(values)/size, kind); n > 0 {
			values, w.err = values[n:], w.write(values[:n])
		}
	}
	return w.err
}

// reserve returns how many of n values to write next, and counts them as written: no more than the current tensor still
// lacks, and no more than pieceBytes hold. After an error it returns 0.
func (w *Writer) reserve(n int, kind DType) int {
	switch {
	case w.current == len(w.tensors):
		w.err = param.Errorf(param.Invalid, "more values than the tensors hold")
	case w.tensors[w.current].DType != kind:
		w.err = param.Errorf(param.Invalid, "tensor %s was given %s values", w.tensors[w.current], kind)
	default:
		n := int(min(int64(n), w.left, pieceBytes/kind.Size()))
		w.left -= int64(n)
		if w.left == 0 {
			w.next()
		}
		return n
	}
	return 0
}

// next goes on to the next tensor that has elements.
func (w *Writer) next() {
	for w.left == 0 && w.current < len(w.tensors) {
		w.current++
		if w.current < len(w.tensors) {
			w.left = w.tensors[w.current].Elements()
		}
	}
}

func (w *Writer) write(p []byte) error {
	w.sum.Write(p)
	n, err := w.dst.Write(p)
	w.noteFinal(w.offset, int64(n))
	w.offset += int64(n)
	return err
}

func (w *Writer) noteFinal(start, bytes int64) {
	if w.onFinal != nil && bytes > 0 {
		w.onFinal(extent{start, start + bytes})
	}
}

// Close ends the file and returns its SHA-256 in hex. It is an error when a
// tensor lacks values. The underlying writer stays open.
func (w *Writer) Close() (string, error) {
	if w.err == nil && w.current < len(w.tensors) {
		w.err = param.Errorf(param.Invalid, "tensor %s lacks %d values", w.tensors[w.current], w.left)
	}
	if w.err != nil {
		return "", w.err
	}
	return hex.EncodeToString(w.sum.Sum(nil)), nil
}

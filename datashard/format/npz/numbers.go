package npz

import (
	"archive/zip"
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"parley/internal/linalg/buffer"
)

// npyHeader matches the dictionary that NumPy writes before the elements of an array, in the order of rows.
var npyHeader = regexp.MustCompile(`'descr': *'([^']*)', *'fortran_order': *False, *'shape': *\(([0-9, ]*)\)`)

// arrayReader reads the elements of an array in an archive, one after the other.
type arrayReader struct {
	name  string
	kind  string  // the type of the elements in NumPy's notation, such as <f4
	shape []int64 // empty for a scalar
	in    *bufio.Reader
	left  int64     // the elements that have not been decoded
	ready []float64 // those that have been decoded, but not returned
	chunk []float64 // the memory of ready
	err   error     // the first error of next
}

// openArray opens NAME.npy, and reads its header. The error is fs.ErrNotExist if there is no such array.
func openArray(z *zip.Reader, name string) (*arrayReader, error) {
	f, err := z.Open(name + ".npy")
	if err != nil {
		return nil, err
	}
	a := &arrayReader{name: name, in: bufio.NewReaderSize(f, bufferSize), left: 1}
	const prefix = len("\x93NUMPY") + 2 // with the version
	start, err := a.in.Peek(prefix + 4)
	if err != nil || !strings.HasPrefix(string(start), "\x93NUMPY") {
		return nil, cmp.Or(err, fmt.Errorf("%s is not an array of NumPy", name))
	}
	size := prefix + 2 + int(binary.LittleEndian.Uint16(start[prefix:]))
	if start[prefix-2] > 1 { // later versions have a length of four bytes
		size = prefix + 4 + int(binary.LittleEndian.Uint32(start[prefix:]))
	}
	header, err := a.in.Peek(size)
	found := npyHeader.FindSubmatch(header)
	if err != nil || found == nil {
		return nil, cmp.Or(err, fmt.Errorf("the header of %s is malformed", name))
	}
	a.kind = string(found[1])
	for digits := range strings.FieldsSeq(strings.ReplaceAll(string(found[2]), ",", " ")) {
		const most = 1 << 53
		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil || n > 0 && a.left > most/n {
			return nil, fmt.Errorf("the shape of %s is too large", name)
		}
		a.shape = append(a.shape, n)
		a.left *= n
	}
	_, err = a.in.Discard(size)
	return a, err
}

// elementTypes has the size and the decoder of each type of numbers.
var elementTypes = map[string]struct {
	bytes  int
	decode func(dst []float64, elements []byte)
}{
	"|b1": {1, decode[uint8]}, "|u1": {1, decode[uint8]}, "|i1": {1, decode[int8]},
	"<u2": {2, decode[uint16]}, "<i2": {2, decode[int16]},
	"<u4": {4, decode[uint32]}, "<i4": {4, decode[int32]}, "<f4": {4, decode[float32]},
	"<u8": {8, decode[uint64]}, "<i8": {8, decode[int64]}, "<f8": {8, decode[float64]},
}

func decode[T int8 | uint8 | int16 | uint16 | int32 | uint32 | int64 | uint64 | float32 | float64](dst []float64,
	elements []byte) {
	for i, x := range buffer.View[T](elements) {
		dst[i] = float64(x)
	}
}

// next returns the next element. After an error, which it keeps in a.err, it returns 0.
func (a *arrayReader) next() float64 {
	if len(a.ready) == 0 {
		if a.err = cmp.Or(a.err, a.fill()); a.err != nil {
			return 0
		}
	}
	x := a.ready[0]
	a.ready = a.ready[1:]
	return x
}

// fill decodes the next elements. After the last ones it reads on, so that the archive verifies its checksum.
func (a *arrayReader) fill() error {
	const chunkElements = 1 << 12
	t, known := elementTypes[a.kind]
	if !known {
		return fmt.Errorf("%s has the unsupported type %s", a.name, a.kind)
	}
	if a.left == 0 {
		return fmt.Errorf("%s is too short", a.name)
	}
	a.chunk = buffer.Resize(a.chunk, int(min(a.left, chunkElements)))
	elements := make([]byte, len(a.chunk)*t.bytes) // which is aligned, unlike the reader's buffer
	if _, err := io.ReadFull(a.in, elements); err != nil {
		return fmt.Errorf("%s: %w", a.name, err)
	}
	t.decode(a.chunk, elements)
	if a.left -= int64(len(a.chunk)); a.left == 0 {
		if _, err := a.in.ReadByte(); !errors.Is(err, io.EOF) {
			return fmt.Errorf("%s: %w", a.name, cmp.Or(err, errors.New("it is longer than its shape")))
		}
	}
	a.ready = a.chunk
	return nil
}

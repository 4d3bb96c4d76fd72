package idx

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// mostElements is how many elements are read at once.
const mostElements = 4096

// fileReader reads an idx file sequentially.
type fileReader struct {
	r     *bufio.Reader
	name  string
	at    int64 // offset of the next byte
	kind  elementType
	sizes []int64 // the size of each dimension
	buf   []byte
}

// open reads the header: two zeros, the type, the number of dimensions, and the
// size of each as four bytes, the highest first.
func open(r io.Reader, name string) (*fileReader, error) {
	f := &fileReader{r: bufio.NewReaderSize(r, 1<<16), name: name, buf: make([]byte, 8*mostElements)}
	magic, err := f.bytes(4)
	if err != nil {
		return nil, f.cut(err, "the header")
	}
	dimensions := int(magic[3])
	kind, known := elementTypes[magic[2]]
	if magic[0] != 0 || magic[1] != 0 || !known || dimensions < 1 || dimensions > 4 {
		return nil, param.Errorf(param.Invalid, "%s: %s", name, explainMagic(magic))
	}
	f.kind = kind
	header, err := f.bytes(4 * dimensions)
	if err != nil {
		return nil, f.cut(err, "the header")
	}
	for ; len(header) > 0; header = header[4:] {
		f.sizes = append(f.sizes, int64(binary.BigEndian.Uint32(header)))
	}
	return f, nil
}

// explainMagic describes a file whose first bytes are not an idx header, for an error message.
func explainMagic(magic []byte) string {
	switch {
	case bytes.HasPrefix(magic, []byte("\x1F\x8B")):
		return "is gzip data, not an idx file: its name must end in .gz"
	case bytes.Equal(magic, []byte("\x28\xB5\x2F\xFD")):
		return "is zstd data, not an idx file: its name must end in .zst"
	case magic[0] != 0 || magic[1] != 0:
		return fmt.Sprintf("is not an idx file: it begins with the bytes % X, not with 00 00: give a file such as train-images-idx3-ubyte", magic)
	case elementTypes[magic[2]].size == 0:
		return fmt.Sprintf("has the unknown idx element type %02X: give a file of type 08, 09, 0B, 0C, 0D or 0E", magic[2])
	}
	return fmt.Sprintf("has %d dimensions: give a file with 1 to 4", magic[3])
}

// columns returns the number of elements in a row: the product of all dimensions but the first.
func (f *fileReader) columns() (int64, error) {
	if len(f.sizes) == 1 {
		return 0, param.Errorf(param.Invalid, "%s: has one dimension, like a label file: give the image file, with 2 to 4 dimensions", f.name)
	}
	product := int64(1)
	for i, size := range f.sizes[1:] {
		if size == 0 {
			return 0, param.Errorf(param.Invalid, "%s: dimension %d has size 0: rows need at least one element", f.name, i+2)
		}
		if product *= size; product > maxColumns { // one factor is below 2^32, so nothing wraps around
			return 0, param.Errorf(param.Invalid, "%s: has rows of %s elements, more than the limit of %d", f.name, sizes(f.sizes[1:]), maxColumns)
		}
	}
	return product, nil
}

// sizes formats dimensions for messages, such as 28 x 28.
func sizes(sizes []int64) string { return strings.Join(buffer.Strings(sizes), " x ") }

// read returns up to n elements of a row, at least one, valid until the next
// call.
func (f *fileReader) read(n, row int64) ([]byte, error) {
	b, err := f.bytes(int(min(n, mostElements)) * f.kind.size)
	if err != nil {
		return nil, f.cut(err, fmt.Sprintf("row %d of %d", row, f.sizes[0]))
	}
	return b, nil
}

func (f *fileReader) bytes(n int) ([]byte, error) {
	got, err := io.ReadFull(f.r, f.buf[:n])
	f.at += int64(got)
	return f.buf[:n], err
}

// cut wraps a read error, and names the part of the file that was being read.
func (f *fileReader) cut(err error, part string) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return param.Errorf(param.Invalid, "%s: ends within %s, at byte %d: copy or download it again", f.name, part, f.at)
	}
	return fmt.Errorf("%s: at byte %d: %w", f.name, f.at, err)
}

// end returns an error if the file has data after its last element.
func (f *fileReader) end() error {
	_, err := f.bytes(1)
	switch {
	case err == io.EOF:
		return nil
	case err == nil:
		return param.Errorf(param.Invalid, "%s: has trailing bytes after its %s elements, from byte %d on: copy or download it again", f.name, sizes(f.sizes), f.at-1)
	}
	return f.cut(err, "the end")
}

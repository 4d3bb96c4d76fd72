package shardcache

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"parley/internal/rows/batch"
)

// errDamaged says that a file is not what writeFile writes for the shard.
var errDamaged = errors.New("corrupt cache file")

// writeFile writes a shard to a file, which is there whole or not at all.
func writeFile(path string, id shardIdentity, rows *batch.CSR) error {
	if err := createAtomically(path, func(f *os.File) error { return write(f, id, rows) }); err != nil {
		return fmt.Errorf("cache data shard %d: %w", id.shard, err)
	}
	return nil
}

// createAtomically creates a file that becomes visible only after write has written all of it.
func createAtomically(path string, write func(*os.File) error) error {
	temp, err := createTemp(path)
	if err != nil {
		return err
	}
	err = errors.Join(write(temp), temp.Close())
	if err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temp.Name()) // the error that counts is the first one
	}
	return err
}

// createTemp creates the temporary file for a path.
func createTemp(path string) (temp *os.File, err error) {
	dir, name := filepath.Split(path)
	err = retry(dir, func() (err error) {
		temp, err = os.CreateTemp(dir, "."+name+"-*"+temporary)
		return err
	})
	return temp, err
}

// retry calls create, and if dir does not exist, creates it and tries again. Other processes may evict the directory at
// any time, so it does this up to three times.
func retry(dir string, create func() error) error {
	for range 3 {
		if err := create(); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	return create()
}

// write writes the cache file of a shard. Large columns are written straight from the rows' memory; the buffer only
// combines the small pieces.
func write(f io.Writer, id shardIdentity, rows *batch.CSR) error {
	body := pieces(rows)
	crc := uint32(0)
	for _, p := range body {
		crc = crc32.Update(crc, castagnoli, p)
	}
	head, tail := layoutOf(rows).frame(id, int64(len(rows.Labels)), int64(len(rows.Columns)), crc)
	w := bufio.NewWriterSize(f, 16<<10)
	_, _ = w.Write(head) // a bufio.Writer keeps its first error for Flush
	for _, p := range body {
		_, _ = w.Write(p)
	}
	_, _ = w.Write(tail)
	return w.Flush()
}

var padding [alignment]byte

// pieces returns the columns of a body, each with its padding after it.
func pieces(c *batch.CSR) [][]byte {
	columns := [columnCount][]byte{
		labelColumn: bytesOf(c.Labels), weightColumn: bytesOf(c.Weights), exposureColumn: bytesOf(c.Exposure),
		offsetColumn: bytesOf(c.Offsets), columnColumn: bytesOf(c.Columns), valueColumn: bytesOf(c.Values),
	}
	all := make([][]byte, 0, 2*columnCount)
	for _, column := range columns {
		n := int64(len(column))
		all = append(all, column, padding[:padded(n)-n])
	}
	return all
}

// readFile sets dst to the rows of a shard. The error is errDamaged if the file
// differs in any byte from what writeFile wrote, and otherwise the file system's.
func readFile(dst *batch.RowBuffer, path string, id shardIdentity, rows int64) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() // only read
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return read(dst, f, info.Size(), id, rows)
}

// Append appends the cache file of a shard to dst, so that it can be sent to another node. The key is as in Cache.Get.
func Append(dst []byte, key string, shard uint64, rows *batch.CSR) []byte {
	file := bytes.NewBuffer(dst)
	file.Grow(int(fileSize(rows)))
	_ = write(file, shardIdentity{key, shard, rows.FirstRow}, rows) // writing to memory cannot fail
	return file.Bytes()
}

// Decode is Cache.Get for a file in memory. It returns nil unless that is what Append wrote for this very shard.
func Decode(dst *batch.RowBuffer, file []byte, key string, shard uint64, firstRow, rows int64) *batch.CSR {
	err := read(dst, bytes.NewReader(file), int64(len(file)), shardIdentity{key, shard, firstRow}, rows)
	if err != nil {
		return nil
	}
	return &dst.Rows
}

// read is readFile for an open file of the given size.
func read(dst *batch.RowBuffer, f io.ReaderAt, size int64, id shardIdentity, rows int64) error {
	head := make([]byte, min(size, maxHead))
	if err := readAt(f, head, 0); err != nil {
		return err
	}
	l := layoutOfHead(head)
	if l == nil || id.firstRow < 0 || rows < 0 || rows >= math.MaxInt32 {
		return errDamaged
	}
	nonzeros := binary.LittleEndian.Uint64(head[l.nonzeros:])
	if nonzeros > math.MaxInt32 || size != l.size(rows, int64(nonzeros)) {
		return errDamaged
	}
	return l.read(dst, f, head[:len(l.head)], id, rows, int64(nonzeros))
}

// maxHead is more than the head of any layout; it is read before the layout is
// known.
const maxHead = 2 << 10

// layoutOfHead returns the layout whose schema a file begins with, or nil.
func layoutOfHead(head []byte) *fileLayout {
	for _, layout := range layouts {
		if l := layout(); len(head) >= len(l.head) && bytes.Equal(head[:l.schema], l.head[:l.schema]) {
			return l
		}
	}
	return nil
}

// read reads what is after the head, the body into the memory of dst.
func (l *fileLayout) read(dst *batch.RowBuffer, f io.ReaderAt, head []byte, id shardIdentity, rows, nonzeros int64) error {
	body := dst.Room(int(l.numbers(rows, nonzeros)[bodyBytes] / 4))
	if err := readAt(f, bytesOf(body), int64(len(head))); err != nil {
		return err
	}
	tail := make([]byte, len(l.tail))
	if err := readAt(f, tail, int64(len(head)+4*len(body))); err != nil {
		return err
	}
	crc := crc32.Checksum(bytesOf(body), castagnoli)
	wantHead, wantTail := l.frame(id, rows, nonzeros, crc)
	if !bytes.Equal(head, wantHead) || !bytes.Equal(tail, wantTail) {
		return errDamaged
	}
	l.cut(&dst.Rows, body, rows, nonzeros)
	dst.Rows.FirstRow = id.firstRow
	if !ascend(dst.Rows.Offsets, int(rows), int(nonzeros)) {
		return errDamaged
	}
	return nil
}

// cut cuts a body into the columns of a CSR, which share its memory.
func (l *fileLayout) cut(c *batch.CSR, body []uint32, rows, nonzeros int64) {
	var columns [columnCount][]uint32
	numbers := l.numbers(rows, nonzeros)
	for i, length := range l.lengths(rows, nonzeros) {
		begin := numbers[beginNumber+i] / 4
		columns[i] = body[begin : begin+length : begin+length]
	}
	c.Reset()
	c.Labels, c.Offsets = floatsOf(columns[labelColumn]), columns[offsetColumn]
	c.Columns, c.Values = columns[columnColumn], floatsOf(columns[valueColumn])
	if l.weights {
		c.Weights = floatsOf(columns[weightColumn])
	}
	if l.exposure {
		c.Exposure = floatsOf(columns[exposureColumn])
	}
}

// readAt fills a buffer. A file that ends early is corrupt.
func readAt(f io.ReaderAt, buffer []byte, at int64) error {
	_, err := f.ReadAt(buffer, at)
	if errors.Is(err, io.EOF) {
		return errDamaged
	}
	return err
}

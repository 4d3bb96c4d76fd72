package shardcache

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync"

	"parley/internal/rows/batch"
)

// shardIdentity says which shard of which dataset a cache file holds.
type shardIdentity struct {
	key      string
	shard    uint64
	firstRow int64
}

// fileLayout is a template for the cache files of all shards that have the same optional columns. A file consists of a
// head and a tail of Arrow metadata around a body of column data. Heads and tails differ between files only in some
// fixed-size values at fixed offsets.
type fileLayout struct {
	weights, exposure bool
	schema            int // the length of the head's prefix that is the same in all files
	head, tail        []byte
	inHead, inTail    []numberSlot
	marks             [len(marks)]int // the offset in the head of each metadata value
	nonzeros          int             // the offset in the head of the number of nonzeros
}

// numberSlot locates an 8-byte little-endian number in the head or tail. at is its offset, and number its index in
// frameNumbers.
type numberSlot struct{ at, number int }

// The metadata keys of a cache file, and a placeholder for the value of each. The template is written with the
// placeholders, which are then searched for to find the offsets of the values. All values have fixed lengths.
var (
	metadataKeys = [...]string{"parley.dataset", "parley.shard", "parley.first_row", "parley.crc32c"}
	marks        = [...]string{mark('d', keyLength), mark('s', 20), mark('f', 20), mark('c', 8)}
)

func mark(c byte, length int) string { return string(bytes.Repeat([]byte{c}, length)) }

// layouts has the four layouts: without optional columns, with weights, with exposure, and with both. Each is built on
// first use, which takes milliseconds.
var layouts = func() (all [4]func() *fileLayout) {
	for i := range all {
		all[i] = sync.OnceValue(func() *fileLayout { return newLayout(i&1 != 0, i&2 != 0) })
	}
	return all
}()

func layoutOf(c *batch.CSR) *fileLayout {
	i := 0
	if c.Weights != nil {
		i |= 1
	}
	if c.Exposure != nil {
		i |= 2
	}
	return layouts[i]()
}

// newLayout derives a layout by comparing two example files that arrow-go writes. One would not suffice, because
// different numbers can coincide in it, such as the size of an unpadded column and the offset of the next. The sizes of
// the examples are chosen so that no two numbers coincide in both.
func newLayout(weights, exposure bool) *fileLayout {
	l := &fileLayout{weights: weights, exposure: exposure}
	even, odd := l.learn(1010, 30002), l.learn(2021, 70005)
	l.schema, l.head, l.tail = even.schema, even.head, even.tail
	l.inHead = patches(even.head, odd.head, even.numbers, odd.numbers)
	l.inTail = patches(even.tail, odd.tail, even.numbers, odd.numbers)
	for i, m := range marks {
		l.marks[i] = bytes.Index(l.head, []byte(m))
	}
	for _, p := range l.inHead {
		if p.number == nonzerosNumber {
			l.nonzeros = p.at
		}
	}
	return l
}

// exampleFile is the head and tail of a file that arrow-go has written, with the numbers that they contain.
type exampleFile struct {
	schema     int
	head, tail []byte
	numbers    frameNumbers
}

func (l *fileLayout) learn(rows, nonzeros int64) exampleFile {
	c := new(batch.CSR)
	l.cut(c, make([]uint32, l.numbers(rows, nonzeros)[bodyBytes]/4), rows, nonzeros)
	c.Offsets[rows] = uint32(nonzeros)
	file := arrowFile(c, marks)
	e := exampleFile{schema: messageEnd(file, len("ARROW1\x00\x00")), numbers: l.numbers(rows, nonzeros)}
	begin := messageEnd(file, e.schema)
	e.head, e.tail = file[:begin], file[begin+int(e.numbers[bodyBytes]):]
	return e
}

// messageEnd returns the offset at which the metadata of the Arrow message at begin ends. A message starts with four
// 0xff bytes and the length of its metadata.
func messageEnd(file []byte, begin int) int {
	return begin + 8 + int(binary.LittleEndian.Uint32(file[begin+4:]))
}

// patches finds the offsets at which the numbers ofA occur in a, and the corresponding numbers ofB in b. a and b are
// the heads or the tails of two example files. The numbers are aligned to 8 bytes.
func patches(a, b []byte, ofA, ofB frameNumbers) (found []numberSlot) {
	for at := 0; at+8 <= len(a); at += 8 {
		x, y := int64(binary.LittleEndian.Uint64(a[at:])), int64(binary.LittleEndian.Uint64(b[at:]))
		for i := range ofA {
			if x == ofA[i] && y == ofB[i] && x != 0 {
				found = append(found, numberSlot{at, i})
				break // an absent column has the same offset as the next one, so either will do
			}
		}
	}
	return found
}

// The columns of a body, in order, those that are absent being empty.
const (
	labelColumn = iota
	weightColumn
	exposureColumn
	offsetColumn
	columnColumn
	valueColumn
	columnCount
)

// frameNumbers are the lengths and offsets that vary between files of one layout.
type frameNumbers [beginNumber + columnCount + 1]int64

const (
	rowsNumber     = iota
	nonzerosNumber // also the elements of columns and values
	rowBytes       // the size of a column with one element per row
	offsetBytes
	nonzeroBytes
	beginNumber // the first of columnCount numbers: the offset of each column in the body

	bodyBytes = beginNumber + columnCount
)

func (l *fileLayout) numbers(rows, nonzeros int64) (n frameNumbers) {
	n[rowsNumber], n[nonzerosNumber] = rows, nonzeros
	n[rowBytes], n[offsetBytes], n[nonzeroBytes] = 4*rows, 4*(rows+1), 4*nonzeros
	end := int64(0)
	for i, length := range l.lengths(rows, nonzeros) {
		n[beginNumber+i] = end
		end += padded(4 * length)
	}
	n[bodyBytes] = end
	return n
}

// lengths returns the elements of each column of a body.
func (l *fileLayout) lengths(rows, nonzeros int64) [columnCount]int64 {
	lengths := [columnCount]int64{labelColumn: rows, offsetColumn: rows + 1, columnColumn: nonzeros, valueColumn: nonzeros}
	if l.weights {
		lengths[weightColumn] = rows
	}
	if l.exposure {
		lengths[exposureColumn] = rows
	}
	return lengths
}

// alignment is the multiple of bytes at which each column begins in the body.
const alignment = 8

func padded(n int64) int64 { return (n + alignment - 1) &^ (alignment - 1) }

// size returns the bytes of a file.
func (l *fileLayout) size(rows, nonzeros int64) int64 {
	return int64(len(l.head)+len(l.tail)) + l.numbers(rows, nonzeros)[bodyBytes]
}

func fileSize(c *batch.CSR) int64 {
	return layoutOf(c).size(int64(len(c.Labels)), int64(len(c.Columns)))
}

// frame returns the head and the tail of a shard's file. crc is the CRC32C of its body.
func (l *fileLayout) frame(id shardIdentity, rows, nonzeros int64, crc uint32) (head, tail []byte) {
	head, tail = bytes.Clone(l.head), bytes.Clone(l.tail)
	numbers := l.numbers(rows, nonzeros)
	set(head, l.inHead, numbers)
	set(tail, l.inTail, numbers)
	for i, value := range metadata(id, crc) {
		copy(head[l.marks[i]:], value)
	}
	return head, tail
}

func set(part []byte, places []numberSlot, numbers frameNumbers) {
	for _, p := range places {
		binary.LittleEndian.PutUint64(part[p.at:], uint64(numbers[p.number]))
	}
}

// metadata returns the values of the metadata.
func metadata(id shardIdentity, crc uint32) [len(marks)]string {
	return [...]string{id.key, fmt.Sprintf("%020d", id.shard), fmt.Sprintf("%020d", uint64(id.firstRow)),
		fmt.Sprintf("%08x", crc)}
}

// Package gunzip decompresses gzip files (RFC 1952) and the DEFLATE data in them (RFC 1951). datashard
// reads .gz files through its Reader.
//
// The libraries take their input a byte at a time and call memmove for every match. Data files have
// mostly short matches, so that is most of the time of a job. This decoder loads 64 bits at once, and
// copies matches as words. Only one goroutine at a time may use a Reader.
package gunzip

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/gzip"
)

// Reader reads the concatenated members of a gzip file. Zeros and line breaks may follow each: tapes fill up
// their last block, and scripts append a newline. The error for a truncated file is io.ErrUnexpectedEOF.
type Reader struct {
	inflater inflater
	crc      uint32 // of the member so far
	size     uint32
	unread   []byte
	err      error
}

// NewReader reads the header of the first member.
func NewReader(r io.Reader) (*Reader, error) {
	z := new(Reader)
	z.inflater.in = bufio.NewReader(r)
	return z, z.beginMember()
}

func (z *Reader) beginMember() error {
	z.crc, z.size = 0, 0
	z.inflater.reset()
	return skipHeader(z.inflater.in)
}

// Read implements io.Reader.
func (z *Reader) Read(p []byte) (int, error) {
	for len(z.unread) == 0 {
		if z.err != nil {
			return 0, z.err
		}
		if z.inflater.done() {
			z.err = z.endMember()
			continue
		}
		z.unread, z.err = z.inflater.next()
		z.crc, z.size = crc32.Update(z.crc, crc32.IEEETable, z.unread), z.size+uint32(len(z.unread))
	}
	n := copy(p, z.unread)
	z.unread = z.unread[n:]
	return n, nil
}

// endMember checks the trailer, and begins the next member. It returns io.EOF if there is none.
func (z *Reader) endMember() error {
	in := z.inflater.in
	z.inflater.align()
	trailer, err := z.inflater.peek()
	if err != nil {
		return err
	}
	if binary.LittleEndian.Uint32(trailer) != z.crc || binary.LittleEndian.Uint32(trailer[4:]) != z.size {
		return gzip.ErrChecksum
	}
	for z.inflater.skip(64); ; {
		c, err := in.ReadByte()
		if err != nil {
			return err
		}
		if c != 0 && c != '\n' && c != '\r' {
			_ = in.UnreadByte() // it follows a read
			return z.beginMember()
		}
	}
}

package compression

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
)

func openGzip(r io.Reader) (io.Reader, func(), error) {
	z := &gzipReader{in: bufio.NewReader(r)}
	return z, func() {}, z.beginMember()
}

// gzipReader reads the concatenated members of a gzip file (RFC 1952). The library inflates each member, but its
// gzip.Reader refuses two things that the gzip program accepts, so the headers and trailers are read here. One is a
// name or comment of 512 bytes or more. The other is zeros and line breaks after a member: tapes fill up their last
// block, and scripts append a newline. The error for a truncated file is io.ErrUnexpectedEOF.
type gzipReader struct {
	in       *bufio.Reader // the file; the inflater does not read it beyond the end of a member's data
	inflater io.Reader     // of the current member; nil before the first one
	crc      uint32        // of the member's output so far
	size     uint32        // of the member's output so far, in bytes modulo 2^32, as in the trailer
	err      error         // what ended the reading; io.EOF after the last member
}

// Read implements io.Reader.
func (z *gzipReader) Read(p []byte) (n int, _ error) {
	for n == 0 && len(p) > 0 && z.err == nil {
		n, z.err = z.inflater.Read(p)
		z.crc = crc32.Update(z.crc, crc32.IEEETable, p[:n])
		z.size += uint32(n)
		if z.err == io.EOF {
			z.err = z.endMember()
		}
	}
	return n, z.err
}

func (z *gzipReader) beginMember() error {
	if err := skipGzipHeader(z.in); err != nil {
		return err
	}
	z.crc = 0
	z.size = 0
	if used, ok := z.inflater.(flate.Resetter); ok {
		return used.Reset(z.in, nil)
	}
	z.inflater = flate.NewReader(z.in)
	return nil
}

// endMember checks the trailer, and begins the next member. It returns io.EOF if there is none.
func (z *gzipReader) endMember() error {
	var trailer [8]byte
	if _, err := io.ReadFull(z.in, trailer[:]); err != nil {
		return unexpectedEnd(err)
	}
	if binary.LittleEndian.Uint32(trailer[:]) != z.crc || binary.LittleEndian.Uint32(trailer[4:]) != z.size {
		return gzip.ErrChecksum
	}
	for {
		c, err := z.in.ReadByte()
		if err != nil {
			return err
		}
		if c != 0 && c != '\n' && c != '\r' {
			_ = z.in.UnreadByte() // it cannot fail after a read
			return z.beginMember()
		}
	}
}

// The flags of a gzip header, which say what follows its first ten bytes. Higher bits are reserved.
const (
	gzipHasCRC     = 2
	gzipHasExtra   = 4
	gzipHasName    = 8
	gzipHasComment = 16
)

// skipGzipHeader reads the header of a member. It returns io.EOF if the input is empty.
func skipGzipHeader(in io.Reader) (err error) {
	crc := crc32.NewIEEE()
	in = io.TeeReader(in, crc)
	next := func(n uint16) []byte { // returns zeros after an error
		field := make([]byte, n)
		if err == nil {
			_, err = io.ReadFull(in, field)
		}
		return field
	}
	fixed := next(10)
	flags := fixed[3]
	if err != nil {
		return err
	}
	if string(fixed[:3]) != "\x1f\x8b\x08" || flags >= 2*gzipHasComment {
		return gzip.ErrHeader
	}
	if flags&gzipHasExtra != 0 {
		next(binary.LittleEndian.Uint16(next(2)))
	}
	for _, text := range []byte{gzipHasName, gzipHasComment} { // each ends with a zero
		for more := flags&text != 0; more; {
			more = next(1)[0] != 0
		}
	}
	if flags&gzipHasCRC != 0 {
		want := uint16(crc.Sum32())
		got := binary.LittleEndian.Uint16(next(2))
		if err == nil && got != want {
			return gzip.ErrHeader
		}
	}
	return unexpectedEnd(err)
}

// unexpectedEnd converts io.EOF to io.ErrUnexpectedEOF, for reads after which the file must go on.
func unexpectedEnd(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

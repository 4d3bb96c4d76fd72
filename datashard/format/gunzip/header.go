package gunzip

import (
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/gzip"
)

// The flags of a header.
const hasCRC, hasExtra, hasName, hasComment = 2, 4, 8, 16

// skipHeader reads the header of a member. Unlike the libraries, it accepts names and comments of any length.
func skipHeader(in io.Reader) (err error) {
	crc := crc32.NewIEEE()
	in = io.TeeReader(in, crc)
	next := func(n uint16) []byte { // zeros after an error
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
	if string(fixed[:3]) != "\x1f\x8b\x08" || flags >= 2*hasComment {
		return gzip.ErrHeader
	}
	if flags&hasExtra != 0 {
		next(binary.LittleEndian.Uint16(next(2)))
	}
	for _, text := range []byte{hasName, hasComment} {
		for more := flags&text != 0; more; {
			more = next(1)[0] != 0
		}
	}
	if flags&hasCRC != 0 {
		want := uint16(crc.Sum32())
		got := binary.LittleEndian.Uint16(next(2))
		if err == nil && got != want {
			return gzip.ErrHeader
		}
	}
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

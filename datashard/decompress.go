package datashard

import (
	"bufio"
	"cmp"
	"compress/bzip2"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"parley/internal/param"
)

// compressionCodec is a compression format, chosen by a file's suffix.
type compressionCodec struct {
	name string
	// open starts reading; the reader may fail later too.
	open func(io.Reader) (io.Reader, func(), error)
	// magics are the possible signatures. Data without one is reported as another format, not as corrupt.
	magics []string
}

var codecs = map[string]*compressionCodec{
	".gz":  {name: "gzip", open: openGzip, magics: []string{"\x1F\x8B"}},
	".zst": {name: "zstd", open: openZstd, magics: []string{"\x28\xB5\x2F\xFD", "\x50\x2A\x4D\x18"}}, // a normal and a skippable frame
	".bz2": {name: "bzip2", open: openBzip2, magics: []string{"BZh"}},
}

// plainCopy is a codec that changes nothing. It copies uncompressed input without random access to the spool.
var plainCopy = &compressionCodec{name: "plain", open: func(r io.Reader) (io.Reader, func(), error) { return r, func() {}, nil }, magics: []string{""}}

// begins reports whether head matches one of the codec's signatures, or a prefix of one.
func (c *compressionCodec) begins(head []byte) bool {
	return slices.ContainsFunc(c.magics, func(magic string) bool {
		return strings.HasPrefix(magic, string(head[:min(len(head), len(magic))]))
	})
}

// unsupported lists the suffixes of archives and compression formats that cannot be read.
var unsupported = map[string]bool{
	".xz": true, ".lzma": true, ".lz4": true, ".lz": true, ".br": true, ".sz": true, ".snappy": true, ".z": true,
	".zip": true, ".7z": true, ".rar": true, ".tar": true, ".tgz": true, ".tbz2": true, ".txz": true, ".zstd": true,
}

// codecOf returns the compression that a file's suffix names, nil for none.
func codecOf(path string) (*compressionCodec, error) {
	suffix := strings.ToLower(filepath.Ext(path))
	if strings.HasSuffix(strings.ToLower(path), ".tar"+suffix) && suffix != "" {
		suffix = ".tar" + suffix
	}
	if unsupported[suffix] || strings.HasPrefix(suffix, ".tar") {
		return nil, param.Errorf(param.Invalid, "%s: cannot read %s files: decompress it, or recompress it as .gz, .zst or .bz2", path, suffix)
	}
	return codecs[suffix], nil
}

func openGzip(r io.Reader) (io.Reader, func(), error) {
	z := &gzipReader{in: bufio.NewReader(r)}
	return z, func() {}, z.beginMember()
}

// openZstd limits the window as the zstd program does, so that a header cannot ask for gigabytes.
func openZstd(r io.Reader) (io.Reader, func(), error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(128<<20))
	if err != nil {
		return nil, func() {}, err
	}
	return z, z.Close, nil
}

func openBzip2(r io.Reader) (io.Reader, func(), error) { return bzip2.NewReader(r), func() {}, nil }

// decompress reads all of a compressed file into the spool. It writes through watched, which may stop it with an error.
func decompress(ctx context.Context, c *compressionCodec, compressed io.Reader, to *spool, watched io.Writer) (*textFile, error) {
	source := bufio.NewReaderSize(readerWithContext(ctx, compressed), 256<<10)
	if c == plainCopy {
		c = cmp.Or(codecInside(peek(source)), c)
	}
	head, err := source.Peek(4)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, c.explain(to.path, err)
	case len(head) == 0:
		return nil, param.Errorf(param.Invalid, "%s: is empty, not %s data: copy or download it again", to.path, c.name)
	case !c.begins(head):
		return nil, param.Errorf(param.Invalid, "%s: is not %s data: correct the file's suffix", to.path, c.name)
	}
	_, err = c.copy(watched, source)
	if err == nil {
		err = to.flush()
	}
	if err == nil {
		return to.finish(), nil
	}
	to.discard()
	return nil, c.explain(to.path, err)
}

// explain rewords a decompression error for users.
func (c *compressionCodec) explain(path string, err error) error {
	switch {
	case errors.As(err, new(*spoolError)), param.KindOf(err) != param.Unknown,
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF):
		return param.Errorf(param.Invalid, "%s: the %s data is truncated: copy or download it again", path, c.name)
	case errors.Is(err, bzip2.StructuralError("deprecated randomized files")):
		return param.Errorf(param.Invalid, "%s: the bzip2 data has randomized blocks, which Spark and Hadoop write for repetitive text and Parley cannot read: decompress it with bunzip2, or write it with gzip", path)
	}
	return param.Errorf(param.Invalid, "%s: the %s data is corrupt: copy or download it again (%w)", path, c.name, err)
}

// contextReader is a reader that fails once its context is done.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

// readerWithContext returns a reader of r that fails once ctx is done.
func readerWithContext(ctx context.Context, r io.Reader) io.Reader { return &contextReader{ctx, r} }

func (c *contextReader) Read(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	return c.r.Read(p)
}

// Decompress copies the content of a file whose suffix is .gz, .zst or .bz2, and returns its size.
func Decompress(dst io.Writer, compressed io.Reader, suffix string) (int64, error) {
	return codecs[suffix].copy(dst, compressed)
}

func (c *compressionCodec) copy(dst io.Writer, compressed io.Reader) (int64, error) {
	r, release, err := c.open(compressed)
	defer release()
	if err != nil {
		return 0, err
	}
	return io.CopyBuffer(dst, struct{ io.Reader }{r}, make([]byte, 128<<10))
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

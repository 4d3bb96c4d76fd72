package compression

import (
	"bufio"
	"cmp"
	"compress/bzip2"
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"parley/datashard/rawfile"
	"parley/datashard/spool"
	"parley/internal/param"
	"parley/internal/storage/datafile"
)

// Codec is a compression format, chosen by a file's suffix.
type Codec struct {
	name string // for messages
	// Open starts reading; the reader may fail later too.
	Open func(io.Reader) (io.Reader, func(), error)
	// magics are the possible signatures. Data without one is reported as another format, not as corrupt.
	magics []string
}

var codecs = map[string]*Codec{
	".gz": {name: "gzip", Open: openGzip, magics: []string{"\x1F\x8B"}},
	// zstd data begins with a normal or a skippable frame.
	".zst": {name: "zstd", Open: openZstd, magics: []string{"\x28\xB5\x2F\xFD", "\x50\x2A\x4D\x18"}},
	".bz2": {name: "bzip2", Open: openBzip2, magics: []string{"BZh"}},
}

// Plain is a codec that changes nothing. It copies uncompressed input without random access to the spool.
var Plain = &Codec{
	name:   "plain",
	Open:   func(r io.Reader) (io.Reader, func(), error) { return r, func() {}, nil },
	magics: []string{""},
}

// begins reports whether head matches one of the codec's signatures, or a prefix of one.
func (c *Codec) begins(head []byte) bool {
	return slices.ContainsFunc(c.magics, func(magic string) bool {
		return strings.HasPrefix(magic, string(head[:min(len(head), len(magic))]))
	})
}

// unsupported lists the suffixes of archives and compression formats that cannot be read.
var unsupported = map[string]bool{
	".xz": true, ".lzma": true, ".lz4": true, ".lz": true, ".br": true, ".sz": true, ".snappy": true, ".z": true,
	".zip": true, ".7z": true, ".rar": true, ".tar": true, ".tgz": true, ".tbz2": true, ".txz": true, ".zstd": true,
}

// BySuffix returns the compression that a file's suffix names, nil for none.
func BySuffix(path string) (*Codec, error) {
	suffix := strings.ToLower(filepath.Ext(path))
	if strings.HasSuffix(strings.ToLower(path), ".tar"+suffix) && suffix != "" {
		suffix = ".tar" + suffix
	}
	if unsupported[suffix] || strings.HasPrefix(suffix, ".tar") {
		return nil, param.Errorf(param.Invalid, "%s: cannot read %s files: decompress it, or recompress it as .gz, "+
			".zst or .bz2", path, suffix)
	}
	return codecs[suffix], nil
}

func openGzip(r io.Reader) (io.Reader, func(), error) {
	z, err := gzip.NewReader(r)
	return z, func() {}, err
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

// Spool reads all of a compressed file into the spool. It writes through watched, which may stop it with an error.
func Spool(ctx context.Context, c *Codec, compressed io.Reader, to *spool.Spool,
	watched io.Writer) (*rawfile.File, error) {
	source := bufio.NewReaderSize(rawfile.WithContext(ctx, compressed), 256<<10)
	if c == Plain {
		c = cmp.Or(ByContent(Peek(source)), c)
	}
	head, err := source.Peek(4)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, c.Explain(to.Path, err)
	case len(head) == 0:
		return nil, param.Errorf(param.Invalid, "%s: is empty, not %s data: copy or download it again", to.Path, c.name)
	case !c.begins(head):
		return nil, param.Errorf(param.Invalid, "%s: is not %s data: correct the file's suffix", to.Path, c.name)
	}
	_, err = c.copy(watched, source)
	if err == nil {
		err = to.Flush()
	}
	if err == nil {
		return to.Finish(), nil
	}
	to.Discard()
	return nil, c.Explain(to.Path, err)
}

// Explain rewords a decompression error for users.
func (c *Codec) Explain(path string, err error) error {
	switch {
	case errors.As(err, new(*spool.DiskError)), param.KindOf(err) != param.Unknown,
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.Is(err, gzip.ErrHeader):
		return param.Errorf(param.Invalid, "%s: the gzip data is followed by other bytes, or has a header that is "+
			"corrupt or has over 511 bytes in a name or comment: decompress it with gzip -d, and compress it again", path)
	case errors.Is(err, io.ErrUnexpectedEOF) && c.name == "gzip": // fewer bytes than a header look like a cut one
		return param.Errorf(param.Invalid, "%s: the gzip data is truncated: copy or download it again; if gzip -t "+
			"accepts it, remove the few bytes after its end, such as a newline", path)
	case errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF):
		return param.Errorf(param.Invalid, "%s: the %s data is truncated: copy or download it again", path, c.name)
	case errors.Is(err, bzip2.StructuralError("deprecated randomized files")):
		return param.Errorf(param.Invalid, "%s: the bzip2 data has randomized blocks, which Spark and Hadoop write "+
			"for repetitive text and Parley cannot read: decompress it with bunzip2, or write it with gzip", path)
	}
	return param.Errorf(param.Invalid, "%s: the %s data is corrupt: copy or download it again (%w)", path, c.name, err)
}

// Decompress copies the content of a file whose suffix is .gz, .zst or .bz2, and returns its size.
func Decompress(dst io.Writer, compressed io.Reader, suffix string) (int64, error) {
	return codecs[suffix].copy(dst, compressed)
}

func (c *Codec) copy(dst io.Writer, compressed io.Reader) (int64, error) {
	r, release, err := c.Open(compressed)
	defer release()
	if err != nil {
		return 0, err
	}
	return io.CopyBuffer(dst, struct{ io.Reader }{r}, make([]byte, 128<<10))
}

// ByContent detects compression from a file's first bytes. It returns nil for none.
func ByContent(head []byte) *Codec {
	if t := datafile.TypeOf(head); t != nil {
		return codecs[t.Suffix]
	}
	return nil
}

// Peek returns the available first bytes. A later read reports any error.
func Peek(r *bufio.Reader) []byte {
	head, _ := r.Peek(datafile.HeadBytes)
	return head
}

// Hint names the compression of a file that lacks the matching suffix.
func Hint(head []byte) string {
	for _, suffix := range []string{".gz", ".zst", ".bz2"} {
		if len(head) >= 4 && codecs[suffix].begins(head) {
			return "; if it is compressed, its name must end in " + suffix
		}
	}
	return ""
}

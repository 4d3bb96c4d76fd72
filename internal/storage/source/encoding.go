package source

import (
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"

	"parley/internal/param"
)

// packedSuffixes are the extensions of compressed files. Their Content-Encoding is ignored: servers may set it for such
// a file although it is compressed only once.
var packedSuffixes = []string{".gz", ".tgz", ".zst", ".bz2"}

// isPacked reports whether an object's Content-Encoding must be decoded. Compressions other than gzip are rejected.
func isPacked(name, encoding string) (bool, error) {
	if slices.Contains(packedSuffixes, strings.ToLower(path.Ext(name))) {
		return false, nil
	}
	packed := false
	for word := range strings.SplitSeq(encoding, ",") {
		switch word = strings.ToLower(strings.TrimSpace(word)); word {
		case "gzip", "x-gzip":
			packed = true
		case "br", "deflate", "compress", "zstd":
			return false, param.Errorf(param.Invalid, "%s: the server sends it with an unsupported compression (Content-Encoding: %s): download it and give the file", name, word)
		} // others, such as identity and aws-chunked, change nothing
	}
	return packed, nil
}

// gzipStream decompresses a gzip stream. It starts on the first read, so that opening makes no
// request.
type gzipStream struct {
	io.ReadCloser
	name string
	z    *gzip.Reader
}

func (u *gzipStream) Read(p []byte) (n int, err error) {
	if u.z == nil {
		u.z, err = gzip.NewReader(u.ReadCloser)
	}
	if err == nil {
		n, err = u.z.Read(p)
	}
	if errors.Is(err, gzip.ErrHeader) || errors.Is(err, gzip.ErrChecksum) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) && u.z == nil {
		err = param.Errorf(param.Corrupt, "%s: the server says that it is compressed with gzip (Content-Encoding), but it is not, or it is corrupt: upload it again", u.name)
	}
	return n, err
}

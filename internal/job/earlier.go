package job

import (
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"strings"
)

// This file has the encoding of Data.Earlier, the description of the model that a warm start continues.

// MaxEarlier bounds Data.Earlier, so that a job and its manifests fit into one message.
const MaxEarlier = 20 << 20

// maxUnpackedEarlier bounds the text in Data.Earlier, in bytes.
const maxUnpackedEarlier = 1 << 30

// PackEarlier returns a text as a value for Data.Earlier, which is compressed and in base64.
func PackEarlier(text []byte) string {
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression) // the level is valid
	_, _ = w.Write(text)                                       // to memory
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes())
}

// ReadEarlier returns a reader of the text that PackEarlier was given.
func ReadEarlier(packed string) io.Reader {
	text := flate.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))
	return io.LimitReader(text, maxUnpackedEarlier)
}

// sameEarlier reports whether two values of Data.Earlier have the same text. The values themselves may still differ,
// since Go's compressor gives other bytes in some of its versions, as it does from 1.27 on.
func sameEarlier(a, b string) bool {
	if a == b {
		return true
	}
	hashA, hashB := sha256.New(), sha256.New()
	_, errA := io.Copy(hashA, ReadEarlier(a))
	_, errB := io.Copy(hashB, ReadEarlier(b))
	return errA == nil && errB == nil && bytes.Equal(hashA.Sum(nil), hashB.Sum(nil))
}

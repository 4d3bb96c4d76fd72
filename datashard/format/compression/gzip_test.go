package compression

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

// deflateSample returns data with literals of very different frequencies, which get long codes, and matches of all
// lengths and distances.
func deflateSample(r *rand.Rand, size int) (data []byte) {
	for len(data) < size {
		if r.IntN(3) > 0 || len(data) == 0 {
			data = append(data, byte(r.ExpFloat64()*12))
			continue
		}
		distance := 1 + r.IntN(min(len(data), 1<<r.IntN(16)))
		for range 3 + r.IntN(1<<r.IntN(10)) {
			data = append(data, data[len(data)-distance])
		}
	}
	return data[:size]
}

// gzipParts flushes after each part, which ends a block.
func gzipParts(level int, parts ...[]byte) []byte {
	var file bytes.Buffer
	w, _ := gzip.NewWriterLevel(&file, level)
	w.Name = "name"
	for _, part := range parts {
		_, _ = w.Write(part)
		_ = w.Flush()
	}
	_ = w.Close()
	return file.Bytes()
}

func gunzip(r io.Reader) ([]byte, error) {
	z, _, err := openGzip(r)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
}

func TestGzipRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, level := range []int{gzip.NoCompression, gzip.HuffmanOnly, 1, 6} {
		for _, size := range []int{0, 1, 40, 3000, 200_000} {
			data := deflateSample(r, size)
			file := gzipParts(level, data[:size/100], data[size/100:])
			file, want := slices.Concat(file, file), slices.Concat(data, data)
			for _, in := range []io.Reader{bytes.NewReader(file), iotest.OneByteReader(bytes.NewReader(file))} {
				if got, err := gunzip(in); err != nil || !bytes.Equal(got, want) {
					t.Errorf("level %d, twice %d bytes: got %d: %v", level, size, len(got), err)
				}
			}
		}
	}
}

// TestGzipTruncated cuts a file of two members at each byte. Only the end of the first is a valid end.
func TestGzipTruncated(t *testing.T) {
	data := deflateSample(rand.New(rand.NewPCG(2, 2)), 900)
	for _, level := range []int{gzip.NoCompression, 6} {
		first := gzipParts(level, data[:20], data[20:400])
		file := slices.Concat(first, gzipParts(level, data[400:]))
		for n := 1; n < len(file); n++ {
			got, err := gunzip(bytes.NewReader(file[:n]))
			if (err == nil) != (n == len(first)) || !bytes.HasPrefix(data, got) {
				t.Fatalf("level %d, %d of %d bytes: %v", level, n, len(file), err)
			}
		}
	}
}

func TestGzipErrorsSayWhatIsWrong(t *testing.T) {
	plain := gzipParts(6, []byte("rows"))
	long := slices.Concat(plain[:15], bytes.Repeat([]byte("c"), 9000), []byte{0}, plain[15:])
	long[3] |= 16 // the flag of a comment
	for want, file := range map[string][]byte{
		"over 511 bytes in a name or comment": long,
		"few bytes after its end":             slices.Concat(plain, []byte("\r\n")),
		"followed by other bytes":             slices.Concat(plain, make([]byte, 512), plain),
		"truncated":                           plain[:len(plain)-1],
	} {
		_, err := gunzip(bytes.NewReader(file))
		if err == nil || !strings.Contains(codecs[".gz"].Explain("a.gz", err).Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestGzipReadError(t *testing.T) {
	file, failure := gzipParts(6, deflateSample(rand.New(rand.NewPCG(3, 2)), 5000)), errors.New("failure")
	if _, err := gunzip(io.MultiReader(bytes.NewReader(file[:len(file)/2]), iotest.ErrReader(failure))); err != failure {
		t.Error(err)
	}
}

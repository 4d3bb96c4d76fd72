package compression

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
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
			file, want := slices.Concat(file, make([]byte, r.IntN(20)), file, make([]byte, r.IntN(2))), slices.Concat(data, data)
			for _, in := range []io.Reader{bytes.NewReader(file), iotest.OneByteReader(bytes.NewReader(file))} {
				if got, err := gunzip(in); err != nil || !bytes.Equal(got, want) {
					t.Errorf("level %d, twice %d bytes: got %d: %v", level, size, len(got), err)
				}
			}
		}
	}
}

func TestGzipTruncated(t *testing.T) {
	data := deflateSample(rand.New(rand.NewPCG(2, 2)), 900)
	for _, level := range []int{gzip.NoCompression, 6} {
		file := gzipParts(level, data[:20], data[20:])
		for n := 1; n < len(file); n++ {
			if got, err := gunzip(bytes.NewReader(file[:n])); !errors.Is(err, io.ErrUnexpectedEOF) || !bytes.HasPrefix(data, got) {
				t.Fatalf("level %d, %d of %d bytes: %v", level, n, len(file), err)
			}
		}
	}
}

func TestGzipLongCommentAndFinalNewline(t *testing.T) {
	plain := gzipParts(6, []byte("rows"))
	long := slices.Concat(plain[:15], bytes.Repeat([]byte("c"), 9000), []byte{0}, plain[15:])
	long[3] |= 16
	for _, file := range [][]byte{long, append(plain, "\r\n"...)} {
		if got, err := gunzip(bytes.NewReader(file)); err != nil || string(got) != "rows" {
			t.Errorf("%q, %v", got, err)
		}
	}
}

func TestGzipReadError(t *testing.T) {
	file, failure := gzipParts(6, deflateSample(rand.New(rand.NewPCG(3, 2)), 5000)), errors.New("failure")
	if _, err := gunzip(io.MultiReader(bytes.NewReader(file[:len(file)/2]), iotest.ErrReader(failure))); err != failure {
		t.Error(err)
	}
}

// agreesWithStandardGzip checks that a file is accepted exactly if the standard library accepts it, with the same data.
func agreesWithStandardGzip(t *testing.T, file []byte) {
	if len(file) > 3 && file[3] >= 1<<5 { // reserved flags, which it ignores
		return
	}
	var want []byte
	in := bufio.NewReader(bytes.NewReader(file))
	z, wantErr := gzip.NewReader(in)
	if wantErr == gzip.ErrHeader && len(file)-in.Buffered() > 512 { // it limits names
		return
	}
	if wantErr == nil {
		z.Multistream(false)
		want, wantErr = io.ReadAll(z)
	}
	if _, err := in.Peek(1); wantErr == nil && err == nil { // zeros and further members are for TestGzipRoundTrip
		return
	}
	if got, err := gunzip(bytes.NewReader(file)); (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
		t.Fatalf("%x: %d bytes and %v, want %d and %v", file, len(got), err, len(want), wantErr)
	}
}

func TestGzipCorrupt(t *testing.T) {
	data := deflateSample(rand.New(rand.NewPCG(4, 2)), 600)
	file := gzipParts(6, data[:20], data[20:])
	for bit := range 8 * len(file) {
		file[bit/8] ^= 1 << (bit % 8)
		agreesWithStandardGzip(t, file)
		file[bit/8] ^= 1 << (bit % 8)
	}
}

func FuzzGzip(f *testing.F) {
	r := rand.New(rand.NewPCG(5, 2))
	for _, level := range []int{gzip.NoCompression, gzip.HuffmanOnly, 6} {
		f.Add(gzipParts(level, deflateSample(r, 20), deflateSample(r, 500)))
	}
	f.Fuzz(agreesWithStandardGzip)
}

package gunzip

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"
)

// sample returns data with literals of very different frequencies, which get long codes, and matches of all
// lengths and distances.
func sample(r *rand.Rand, size int) (data []byte) {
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

// compress flushes after each part, which ends a block.
func compress(level int, parts ...[]byte) []byte {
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

func readAll(r io.Reader) ([]byte, error) {
	z, err := NewReader(r)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
}

func TestRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, level := range []int{gzip.NoCompression, gzip.HuffmanOnly, 1, 6} {
		for _, size := range []int{0, 1, 40, 3000, 3 * windowBytes} {
			data := sample(r, size)
			file := compress(level, data[:size/100], data[size/100:])
			file, want := slices.Concat(file, make([]byte, r.IntN(20)), file, make([]byte, r.IntN(2))), slices.Concat(data, data)
			for _, in := range []io.Reader{bytes.NewReader(file), iotest.OneByteReader(bytes.NewReader(file))} {
				if got, err := readAll(in); err != nil || !bytes.Equal(got, want) {
					t.Errorf("level %d, twice %d bytes: got %d: %v", level, size, len(got), err)
				}
			}
		}
	}
}

func TestTruncated(t *testing.T) {
	data := sample(rand.New(rand.NewPCG(2, 2)), 900)
	for _, level := range []int{gzip.NoCompression, 6} {
		file := compress(level, data[:20], data[20:])
		for n := 1; n < len(file); n++ {
			if got, err := readAll(bytes.NewReader(file[:n])); !errors.Is(err, io.ErrUnexpectedEOF) || !bytes.HasPrefix(data, got) {
				t.Fatalf("level %d, %d of %d bytes: %v", level, n, len(file), err)
			}
		}
	}
}

func TestLongCommentAndFinalNewline(t *testing.T) {
	plain := compress(6, []byte("rows"))
	long := slices.Concat(plain[:15], bytes.Repeat([]byte("c"), 9000), []byte{0}, plain[15:])
	long[3] |= 16
	for _, file := range [][]byte{long, append(plain, "\r\n"...)} {
		if got, err := readAll(bytes.NewReader(file)); err != nil || string(got) != "rows" {
			t.Errorf("%q, %v", got, err)
		}
	}
}

func TestReadError(t *testing.T) {
	file, failure := compress(6, sample(rand.New(rand.NewPCG(3, 2)), 5000)), errors.New("failure")
	if _, err := readAll(io.MultiReader(bytes.NewReader(file[:len(file)/2]), iotest.ErrReader(failure))); err != failure {
		t.Error(err)
	}
}

// agrees checks that a file is accepted exactly if the standard library accepts it, with the same data.
func agrees(t *testing.T, file []byte) {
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
	if _, err := in.Peek(1); wantErr == nil && err == nil { // zeros and further members are for TestRoundTrip
		return
	}
	if got, err := readAll(bytes.NewReader(file)); (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
		t.Fatalf("%x: %d bytes and %v, want %d and %v", file, len(got), err, len(want), wantErr)
	}
}

func TestCorrupt(t *testing.T) {
	data := sample(rand.New(rand.NewPCG(4, 2)), 600)
	file := compress(6, data[:20], data[20:])
	for bit := range 8 * len(file) {
		file[bit/8] ^= 1 << (bit % 8)
		agrees(t, file)
		file[bit/8] ^= 1 << (bit % 8)
	}
}

func FuzzReader(f *testing.F) {
	r := rand.New(rand.NewPCG(5, 2))
	for _, level := range []int{gzip.NoCompression, gzip.HuffmanOnly, 6} {
		f.Add(compress(level, sample(r, 20), sample(r, 500)))
	}
	f.Fuzz(agrees)
}

// BenchmarkReader reads rows of hexadecimal ids.
func BenchmarkReader(b *testing.B) {
	var text []byte
	ids := rand.NewZipf(rand.New(rand.NewPCG(6, 2)), 1.2, 1, 1<<20)
	for len(text) < 4<<20 {
		text = fmt.Appendf(text, "%08x\t", uint32(ids.Uint64()*0x9E3779B1))
	}
	file := compress(2, text)
	for _, name := range []string{"gunzip", "library"} {
		b.Run(name+"/4MiB", func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				var z io.Reader
				if z, _ = NewReader(bytes.NewReader(file)); name == "library" {
					z, _ = gzip.NewReader(bytes.NewReader(file))
				}
				_, _ = io.Copy(io.Discard, z)
			}
		})
	}
}

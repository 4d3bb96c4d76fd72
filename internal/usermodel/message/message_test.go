package message

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"parley/internal/testing/fuzztest"
)

// frame builds a message as docs/formats/model-process.md describes it.
func frame(header, data string) []byte {
	message := binary.LittleEndian.AppendUint32([]byte("PMP\x01"), uint32(len(header)))
	message = binary.LittleEndian.AppendUint64(message, uint64(len(data)))
	return append(message, header+data...)
}

var sample = frame(`{"type":"loss","seed":18446744073709551615,"rows":2,"arrays":[`+
	`{"name":"a","dtype":"float32","shape":[2,1]},{"name":"b","dtype":"int64","shape":[0]},`+
	`{"name":"c","dtype":"int64","shape":[]},{"name":"d","dtype":"float64","shape":[]}]}`,
	"\x00\x00\x80\x3f\x00\x00\x00\xc0"+"\xfe\xff\xff\xff\xff\xff\xff\xff"+"\x00\x00\x00\x00\x00\x00\xe0\x3f")

func TestWriterGivesTheDocumentedBytes(t *testing.T) {
	var body Body
	Add(&body, "a", []int64{2, 1}, []float32{1, -2})
	Add(&body, "b", []int64{0}, []int64(nil))
	Add(&body, "c", nil, []int64{-2})
	Add(&body, "d", nil, []float64{0.5})
	var got bytes.Buffer
	w := NewWriter(&got)
	if err := w.Write(Header{Type: Loss, Seed: math.MaxUint64, Rows: 2}, body); err != nil {
		t.Fatal(err)
	}
	Add(&body, "short", []int64{2}, []float32{1})
	if w.Write(Header{}, body) == nil {
		t.Error("an array that is too short is accepted")
	}
	if !bytes.Equal(got.Bytes(), sample) {
		t.Errorf("got  %q\nwant %q", got.Bytes(), sample)
	}
}

func TestReaderSkipsWhatIsNotRead(t *testing.T) {
	r := NewReader(iotest.OneByteReader(bytes.NewReader(slices.Repeat(sample, 2))))
	if _, err := r.Next(); err != nil {
		t.Fatal(err)
	}
	h, err := r.Next()
	if err != nil || h.Seed != math.MaxUint64 {
		t.Fatalf("got %v, %v", h, err)
	}
	a, c, d := make([]float32, 2), make([]int64, 1), make([]float64, 1)
	for _, err := range []error{Read(r, a[:1]), Read(r, c)} {
		if !errors.Is(err, ErrMalformed) {
			t.Errorf("a wrong length or type gives %v", err)
		}
	}
	if err := errors.Join(Read(r, a), Read(r, c[:0]), Read(r, c), Read(r, d)); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]any{[]float32{1, -2}, int64(-2), 0.5}, []any{a, c[0], d[0]}); diff != "" {
		t.Error(diff)
	}
	if err := Read(r, a); !errors.Is(err, ErrMalformed) {
		t.Errorf("a further array gives %v", err)
	}
	if _, err := r.Next(); err != io.EOF {
		t.Errorf("the end gives %v", err)
	}
}

func TestTruncatedMessageIsNoCleanEnd(t *testing.T) {
	for n := 1; n < len(sample); n++ {
		r := NewReader(bytes.NewReader(sample[:n]))
		_, err := r.Next()
		if err == nil {
			err = r.Skip()
		}
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes give %v", n, err)
		}
	}
}

func withArray(dtype, shape, data string) []byte {
	return frame(`{"arrays":[{"name":"a","dtype":"`+dtype+`","shape":`+shape+`}]}`, data)
}

// malformed has messages by a part of their error.
var malformed = map[string][]byte{
	`begins with "Trac"`: []byte("Traceback"),
	"version 2":          []byte("PMP\x02"),
	"header of 42949":    []byte("PMP\x01\xff\xff\xff\xff\x00\x00\x00\x00\x00\x00\x00\x00"),
	"data of 18446":      []byte("PMP\x01\x02\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff{}"),
	"its header":         frame(`{"rows":"two"}`, ""),
	"unknown dtype":      withArray("float16", "[1]", "12"),
	"[-1 -1], which":     withArray("float32", "[-1,-1]", "1234"),
	"too large":          withArray("float32", "[2147483648,2147483648]", ""),
	"9 dimensions":       withArray("float32", "[1,1,1,1,1,1,1,1,1]", "1234"),
	"arrays need 8":      withArray("float32", "[2]", "1234"),
}

func TestMalformedMessages(t *testing.T) {
	for want, message := range malformed {
		_, err := NewReader(bytes.NewReader(message)).Next()
		if !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add(sample)
	f.Add(frame(`{"module":{"arguments":[{"name":"x"}],"tensors":[{"name":"w","shape":[2],"role":"buffer"}]}}`, ""))
	for _, message := range malformed {
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		// An element of a list takes 3 bytes in JSON, and up to 64 in a slice that grows.
		fuzztest.Allocates(t, 4*MaxHeaderBytes+200*len(input), func() {
			r := NewReader(bytes.NewReader(input))
			for readAll(t, r, len(input)) == nil {
			}
		})
	})
}

// readAll reads a message, whose arrays must be readable with the lengths that their shapes give.
func readAll(t *testing.T, r *Reader, limit int) error {
	h, err := r.Next()
	if err != nil {
		return err
	}
	for _, array := range h.Arrays {
		size, err := array.Bytes()
		switch {
		case err != nil || size < 0:
			t.Fatalf("the array %s is accepted: %v", array, err)
		case size > int64(limit):
			return r.Skip()
		case array.DType == Float32:
			err = Read(r, make([]float32, size/4))
		case array.DType == Float64:
			err = Read(r, make([]float64, size/8))
		default:
			err = Read(r, make([]int64, size/8))
		}
		if errors.Is(err, ErrMalformed) {
			t.Fatal(err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

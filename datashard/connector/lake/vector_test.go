package lake_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"parley/datashard/connector/lake"
	"parley/internal/param"
	"parley/internal/testing/fuzztest"
)

// The cookies that begin a 32-bit Roaring bitmap without and with run containers.
const (
	plainCookie = 12346
	runsCookie  = 12347
)

func bitmapFile(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/roaring/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// readAsVector reads a serialized bitmap as an inline deletion vector.
func readAsVector(bitmap []byte) (*roaring64.Bitmap, error) {
	return lake.ReadVector(append([]byte{0xD1, 0xD3, 0x39, 0x64}, bitmap...), false)
}

// bitmapOf returns a 64-bit bitmap that holds one 32-bit bitmap, serialized as these words.
func bitmapOf(words ...uint16) []byte {
	data, _ := binary.Append(nil, binary.LittleEndian, append([]uint16{1, 0, 0, 0, 0, 0}, words...))
	return data
}

// runBitmap returns a bitmap with one container, which declares size values and repeats one run.
func runBitmap(size int, copies, first, more uint16) []byte {
	data, _ := binary.Append(append(bitmapOf(runsCookie, 0), 1), binary.LittleEndian, []uint16{0, uint16(size - 1), copies})
	run, _ := binary.Append(nil, binary.LittleEndian, []uint16{first, more})
	return append(data, bytes.Repeat(run, int(copies))...)
}

var invalidBitmaps = map[string][]byte{
	"a value twice":           bitmapOf(plainCookie, 0, 1, 0, 0, 1, 0, 0, 7, 7),
	"a container twice":       bitmapOf(plainCookie, 0, 2, 0, 5, 0, 5, 0, 0, 0, 0, 0, 7, 8),
	"a run beyond the end":    runBitmap(1, 1, 0xFFFF, 9),
	"the same run many times": runBitmap(1<<16, 0xFFFF, 0, 0xFFFF),
	"billions of buckets":     {0xFF, 0xFF, 0xFF, 0xFF, 0, 0, 0, 0},
}

// TestReadVector reads the bitmaps of testdata/roaring/generate.py: containers of all kinds.
func TestReadVector(t *testing.T) {
	sequence := func(from, to, step uint64) (values []uint64) {
		for n := from; n < to; n += step {
			values = append(values, n)
		}
		return values
	}
	run := sequence(400_000, 600_000, 1)
	for name, want := range map[string][]uint64{
		"runs.bin": run,
		"sets.bin": slices.Concat([]uint64{1, 70_000}, sequence(200_000, 300_000, 3), run, []uint64{1<<33 + 7}),
	} {
		got, err := readAsVector(bitmapFile(t, name))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if !slices.Equal(got.ToArray(), want) {
			t.Errorf("%s: got %d positions that differ from the %d written", name, got.GetCardinality(), len(want))
		}
	}
}

func TestInvalidVectors(t *testing.T) {
	for name, data := range invalidBitmaps {
		if _, err := readAsVector(data); param.KindOf(err) != param.Corrupt {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestDamagedVectors truncates and modifies a bitmap: it is rejected, or read as another valid one.
func TestDamagedVectors(t *testing.T) {
	whole := bitmapFile(t, "sets.bin")
	for n := range 400 {
		if _, err := readAsVector(whole[:n*len(whole)/400]); param.KindOf(err) != param.Corrupt {
			t.Errorf("the first %d bytes: %v", n*len(whole)/400, err)
		}
	}
	r, tries := rand.New(rand.NewPCG(1, 1)), 2000
	if testing.Short() {
		tries = 200
	}
	for range tries {
		changed := slices.Clone(whole)
		changed[r.IntN(60)] = byte(r.Uint32())
		if _, err := readAsVector(changed); err != nil && param.KindOf(err) != param.Corrupt {
			t.Error(err)
		}
	}
}

// FuzzReadVector checks that a bitmap takes memory in proportion to its bytes, and that its
// cardinality, its values and its lookups agree.
func FuzzReadVector(f *testing.F) {
	f.Add(bitmapFile(f, "runs.bin"))
	f.Add(bitmapFile(f, "sets.bin"))
	f.Add(bitmapOf(plainCookie, 0, 2, 0, 0, 1, 5, 0, 0, 0, 0, 0, 7, 8, 9))
	f.Add(runBitmap(100, 1, 60, 99))
	for _, data := range invalidBitmaps {
		f.Add(data[:min(len(data), 100)])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var got *roaring64.Bitmap
		var err error
		fuzztest.Allocates(t, 2<<20+16*len(data), func() { got, err = readAsVector(data) })
		if err != nil {
			if param.KindOf(err) != param.Corrupt {
				t.Fatal(err)
			}
			return
		}
		if got.GetCardinality() > 1<<16 { // the comparison would take most of the time
			return
		}
		values := got.ToArray()
		rebuilt := roaring64.BitmapOf(values...)
		if rebuilt.GetCardinality() != got.GetCardinality() {
			t.Errorf("%d values, but the cardinality is %d", rebuilt.GetCardinality(), got.GetCardinality())
		}
		for _, n := range values {
			if !got.Contains(n) || got.Contains(n+1) != rebuilt.Contains(n+1) {
				t.Fatalf("the lookup of %d or of its successor differs in a rebuilt bitmap", n)
			}
		}
	})
}

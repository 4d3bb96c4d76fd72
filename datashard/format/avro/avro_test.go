package avro

import (
	"math/rand/v2"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

var codecs = []string{"null", "deflate", "snappy", "zstandard"}

func file(t testing.TB, codec string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + codec + ".avro")
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// TestEach reads what testdata/generate.py has written.
func TestEach(t *testing.T) {
	var want []Record
	for i := range int64(5) {
		r := Record{0: i % 3, 3: -i * 1e12, 100: "data/ü" + string(rune('0'+i)) + ".parquet", 102: Record{1000: i}, 104: float64(i) / 4,
			131: string([]byte{byte(i), 0, 0, 255}), 135: nil, 140: nil, 141: i == 2}
		if i%2 == 1 {
			r[3] = nil
		}
		if i == 4 {
			r[102] = Record{1000: nil}
		}
		if i == 1 {
			r[140] = Record{1000: int64(7)}
		}
		if i > 0 {
			var ids []any
			for id := range i {
				ids = append(ids, id)
			}
			r[135] = ids
		}
		want = append(want, r)
	}
	for _, codec := range codecs {
		var got []Record
		err := Each(file(t, codec), func(id int) bool { return id != 108 }, func(r Record) error {
			got = append(got, r)
			return nil
		})
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v\n%s", codec, err, diff)
		}
	}
}

// TestDamaged cuts and changes files. None may take much time or memory, or end the process.
func TestDamaged(t *testing.T) {
	read := func(data []byte) error {
		return Each(data, func(int) bool { return true }, func(Record) error { return nil })
	}
	r, tries := rand.New(rand.NewPCG(1, 1)), 3000
	if testing.Short() {
		tries = 200
	}
	for _, codec := range codecs {
		whole := file(t, codec)
		if err := read(whole[:len(whole)-1]); param.KindOf(err) != param.Corrupt {
			t.Errorf("%s without its last byte: %v", codec, err)
		}
		for range tries {
			changed := append([]byte(nil), whole...)
			for range 1 + r.IntN(3) {
				changed[r.IntN(len(changed))] = byte(r.Uint32())
			}
			if err := read(changed); err != nil && param.KindOf(err) == param.Unknown {
				t.Errorf("%s: %v", codec, err)
			}
		}
	}
}

package artifact

import (
	"encoding/json"
	"slices"
	"testing"

	"parley/internal/job/kind"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// TestTransposed writes a matrix of one tile and of two, with tensors behind it, and reads it back in both orders.
func TestTransposed(t *testing.T) {
	const topics = 37
	for _, columns := range []int{21, tileValues/topics + 21} {
		layout := kind.Of("lsi").Layout(kind.ModelSizes{Columns: int64(columns), Components: topics})
		m := &Model{Kind: "lsi", Columns: int64(columns), Job: json.RawMessage("{}"), Tensors: TensorsOf(layout)}
		keys, tail := make([]float32, columns*topics), slices.Repeat([]float32{-1}, layout.Tail)
		for i := range keys {
			keys[i] = float32(i)
		}
		save := func(runs ...[]float32) (*Model, error) {
			return Save(t.TempDir(), m, nil, func(w *Writer) error {
				_ = w.Transposed(func(add func([]float32) error) (err error) { // the next call returns the error too
					for i := 0; i < len(runs) && err == nil; i++ {
						err = add(runs[i])
					}
					return err
				})
				return w.Float32(tail)
			}, false)
		}
		for _, wrong := range [][][]float32{{keys[:topics]}, {keys[:topics], keys}, {keys[:1], keys[1:]}} {
			if _, err := save(wrong...); param.KindOf(err) != param.Invalid {
				t.Errorf("too few, too many or partial columns: %v", err)
			}
		}
		saved, err := save(keys[:3*topics], nil, keys[3*topics:])
		if err == nil {
			_, err = Verify(saved.Dir())
		}
		if err != nil {
			t.Fatal(err)
		}
		file, err := saved.Params()
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		got, err := file.Float32("components")
		for i := range keys {
			if err != nil || got[i%topics*columns+i/topics] != keys[i] {
				t.Fatalf("%d columns: key %d is not in its place, error %v", columns, i, err)
			}
		}
		copied, err := saved.CopyColumns(t.TempDir())
		if err == nil {
			err = copied.Gather(got, buffer.Sequence[uint32](columns))
		}
		if err != nil || !slices.Equal(got, keys) || !slices.Equal(copied.Tail, tail) {
			t.Errorf("%d columns: the copy differs, error %v", columns, err)
		}
	}
}

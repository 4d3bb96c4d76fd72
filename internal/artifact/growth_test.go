package artifact

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"parley/internal/linalg/buffer"
)

// A reader gets the bytes of the finished files while Save still runs, although a transposed matrix is written with gaps.
// If the save fails, it gets a part of them, and does not wait for the rest.
func TestFollowGrowth(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot rename a directory with open files")
	}
	const rows, columns = 3, tileValues/3 + 500 // two tiles
	matrix := buffer.Map(buffer.Sequence[int](rows*columns), func(i int) float32 { return float32(i + 1) })
	for _, failure := range []error{nil, errors.New("a trainer was lost")} {
		model := &Model{Kind: "softmax", Job: json.RawMessage("{}"), Columns: columns,
			Tensors: []Tensor{{Name: "weights", DType: Float32, Shape: []int64{rows, columns}}}}
		growth := GrowthOf(model)
		got := map[string][]byte{}
		followed, hasUsers := make(chan error, 1), make(chan struct{})
		follow := func() {
			followed <- growth.Follow(t.Context(), 1, make([]byte, 1<<20), func(name string, _ int64, piece []byte) error {
				if name == "users" && got[name] == nil {
					close(hasUsers)
				}
				got[name] = append(got[name], piece...)
				return nil
			})
		}
		fill := func(w *Writer) error {
			if err := growth.Follow(t.Context(), 1<<30, nil, nil); err != nil { // it must not wait for a small model
				return err
			}
			go follow()
			return w.Transposed(func(add func([]float32) error) error { return add(matrix) })
		}
		users := TensorStream{"users", []Tensor{{Name: "users", DType: Float32, Shape: []int64{2}}}, func(w *Writer) error {
			err := w.Float32([]float32{1})
			<-hasUsers
			if err != nil || failure != nil {
				return errors.Join(err, failure)
			}
			return w.Float32([]float32{2})
		}}
		dir := t.TempDir()
		err := writeStreams(TensorStream{ParamsFile, model.Tensors, fill}, users)(model, dir)
		if followErr := <-followed; !errors.Is(err, failure) || followErr != nil {
			t.Fatalf("the save ends with %v, and the reader with %v", err, followErr)
		}
		for _, name := range []string{ParamsFile, "users"} {
			if want, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !bytes.Equal(got[name], want) {
				t.Errorf("after the error %v, the reader has %d bytes of %s, or others than its %d", failure,
					len(got[name]), name, len(want))
			}
		}
	}
}

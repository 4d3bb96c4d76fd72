package artifact

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"parley/internal/job/kind"
	"parley/internal/linalg/buffer"
	"parley/internal/process/panics"
)

// copyGrowth returns early with the files that Follow passes. It calls onPiece after each piece.
func copyGrowth(t *testing.T, g *Growth, early *EarlyFiles, onPiece func(FilePiece)) (*EarlyFiles, error) {
	return early.Add(t.TempDir(), func(create func(string) (io.WriteCloser, error)) error {
		files := map[string]io.WriteCloser{}
		err := g.Follow(t.Context(), 1, early.Hashes(), make([]byte, 10_000), func(p FilePiece) error {
			if files[p.Name] == nil {
				files[p.Name] = panics.Must(create(p.Name))
			}
			if p.Seek != 0 {
				panics.Must(files[p.Name].(io.Seeker).Seek(p.Seek, io.SeekCurrent))
			}
			panics.Must(files[p.Name].Write(p.Data))
			onPiece(p)
			return nil
		})
		for _, file := range files {
			err = errors.Join(err, file.Close())
		}
		return err
	})
}

// matrixModel returns a topic model, with distinct values for its matrix and zeros for the tensors behind that.
func matrixModel(t *testing.T, rows, columns int) (m *Model, matrix, tail []float32) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot rename a directory with open files")
	}
	layout := kind.Of("lsi").Layout(kind.ModelSizes{Columns: int64(columns), Components: rows})
	m = &Model{Kind: "lsi", Job: json.RawMessage("{}"), Columns: int64(columns), Tensors: TensorsOf(layout)}
	matrix = buffer.Map(buffer.Sequence[int](rows*columns), func(i int) float32 { return float32(i + 1) })
	return m, matrix, make([]float32, layout.Tail)
}

// A reader gets the first tile of a transposed matrix before the last one is written, and in the end the file itself. If
// the save fails, it does not wait for the rest.
func TestFollowTransposedMatrix(t *testing.T) {
	const rows, columns = 3, 2*streamedColumns + 500
	for _, failure := range []error{nil, errors.New("a server was lost")} {
		model, matrix, tail := matrixModel(t, rows, columns)
		growth := GrowthOf(model)
		hasTile := make(chan bool, rows*columns)
		var reader panics.WaitGroup
		var early *EarlyFiles
		reader.Go(func() {
			early = panics.Must(copyGrowth(t, growth, nil, func(p FilePiece) {
				if p.Seek > 0 {
					hasTile <- true
				}
			}))
		})
		saved, err := Save(t.TempDir(), model, nil, func(w *Writer) error {
			if err := growth.Follow(t.Context(), 1<<30, nil, nil, nil); err != nil { // it must not wait for a small model
				return err
			}
			_ = w.Transposed(func(add func([]float32) error) error { // the next call returns the error too
				err := add(matrix[:len(matrix)/2])
				<-hasTile
				return errors.Join(err, failure, add(matrix[len(matrix)/2:]))
			})
			return w.Float32(tail)
		}, false)
		reader.Wait()
		if !errors.Is(err, failure) {
			t.Fatalf("the save ends with %v", err)
		}
		if failure != nil {
			continue
		}
		got := panics.Must(os.ReadFile(filepath.Join(early.dir, ParamsFile)))
		want := panics.Must(os.ReadFile(filepath.Join(saved.Dir(), ParamsFile)))
		if !bytes.Equal(got, want) || !maps.Equal(early.Hashes(), saved.Files) {
			t.Errorf("the reader has %d bytes of %d, with the hashes %v, want %v", len(got), len(want), early.Hashes(), saved.Files)
		}
	}
}

// A reader gets the parameters of a model that is written ahead without waiting for its completion. The next one waits for
// the files of that, and gets only those.
func TestFollowSaveAhead(t *testing.T) {
	model, matrix, tail := matrixModel(t, 2, 5)
	growth := GrowthOf(model)
	var reader panics.WaitGroup
	var early *EarlyFiles
	fill := func(w *Writer) error { return errors.Join(w.Float32(matrix), w.Float32(tail)) }
	begun := make(chan bool, 100)
	users := TensorStream{"users", []Tensor{{Name: "users", DType: Float32, Shape: []int64{2}}}, func(w *Writer) error {
		<-begun
		return w.Float32([]float32{1, 2})
	}}
	saved, err := SaveAhead(t.TempDir(), model, nil, fill, false, func() (Completion, error) {
		early = panics.Must(copyGrowth(t, growth, nil, func(FilePiece) {}))
		reader.Go(func() { early = panics.Must(copyGrowth(t, growth, early, func(FilePiece) { begun <- true })) })
		return Completion{Model: model, Files: map[string][]byte{"objective": []byte("{}")}, Further: []TensorStream{users}}, nil
	})
	reader.Wait()
	if err == nil {
		_, err = Verify(saved.Dir())
	}
	if err != nil {
		t.Fatal(err)
	}
	want := maps.Clone(saved.Files)
	delete(want, "objective")
	if len(saved.Files) != 3 || !maps.Equal(early.Hashes(), want) {
		t.Errorf("the readers have the files %v of %v", early.Hashes(), saved.Files)
	}
}

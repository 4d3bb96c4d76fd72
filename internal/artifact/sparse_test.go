package artifact

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/job/kind"
	"parley/internal/param"
)

// factorModel has tensors of all layouts: by column, across the columns, and behind them.
func factorModel(columns int64) *Model {
	layout := kind.Of("fm").Layout(kind.ModelSizes{Columns: columns, Outputs: 3, Factors: 2})
	return &Model{Kind: "fm", Job: json.RawMessage(`{}`), Columns: columns, Labels: []float32{0, 1, 2}, Tensors: TensorsOf(layout)}
}

// saveColumns saves a sparse model in parts of 100 columns. Key k of column c is c+k+1.
func saveColumns(t *testing.T, m *Model, columns []uint32) *Model {
	t.Helper()
	l := m.Layout()
	saved, err := SaveSparse(t.TempDir(), m, nil, func(newBlock func() (string, error)) (blocks []Block, _ []float32, _ error) {
		for some := range slices.Chunk(columns, 200) {
			dir, _ := newBlock()
			w, err := NewBlockWriter(dir, l)
			if err != nil {
				t.Fatal(err)
			}
			w.most = 100
			for _, c := range some {
				err = errors.Join(err, w.Add(c, rowOf(c, l.Width)))
			}
			block, closed := w.Close()
			if blocks = append(blocks, block); err != nil || closed != nil {
				t.Fatal(err, closed)
			}
		}
		return blocks, append([]float32{7, 8, 9}, make([]float32, 6)...), nil
	})
	if err == nil {
		saved, err = Verify(saved.Dir())
	}
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func rowOf(column uint32, width int) (row []float32) {
	for k := range width {
		row = append(row, float32(column)+float32(k+1))
	}
	return row
}

func randomColumns(seed uint64, n int, below int64) (columns []uint32) {
	g := rand.New(rand.NewPCG(seed, 1))
	for range n {
		columns = append(columns, uint32(g.Int64N(1+g.Int64N(below)))) // unevenly spread
	}
	slices.Sort(columns)
	return slices.Compact(columns)
}

// saveDense saves what saveColumns does in the dense format.
func saveDense(t *testing.T, m *Model, columns []uint32) *Model {
	t.Helper()
	factors, weights := make([]float32, 6*m.Columns), make([]float32, 3*m.Columns)
	for _, c := range columns {
		row := rowOf(c, 9)
		copy(factors[6*c:], row[3:])
		for k, x := range row[:3] {
			weights[int64(k)*m.Columns+int64(c)] = x
		}
	}
	saved, err := Save(t.TempDir(), m, nil, func(w *Writer) error { return w.Float32(slices.Concat([]float32{7, 8, 9}, factors, weights)) }, false)
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func checkGather(t *testing.T, m *Model, stored, asked []uint32) {
	t.Helper()
	mapped, err := m.Map()
	if err != nil {
		t.Fatal(err)
	}
	defer mapped.Close()
	got := slices.Repeat([]float32{-1}, 9*len(asked))
	if err := mapped.Gather(got, asked); err != nil || !slices.Equal(mapped.Tail[:3], []float32{7, 8, 9}) {
		t.Fatalf("the tail is %v: %v", mapped.Tail, err)
	}
	for i, c := range asked {
		want := make([]float32, 9)
		if _, has := slices.BinarySearch(stored, c); has {
			want = rowOf(c, 9)
		}
		if !slices.Equal(got[9*i:9*i+9], want) {
			t.Fatalf("column %d has %v, want %v", c, got[9*i:9*i+9], want)
		}
	}
}

func TestSparseModelEqualsDense(t *testing.T) {
	for _, n := range []int{0, 1, 450} {
		columns := randomColumns(1, n, 50_000)
		sparse, dense := saveColumns(t, factorModel(50_000), columns), saveDense(t, factorModel(50_000), columns)
		if sparse.SHA256() != dense.SHA256() || sparse.Sparse.Parts != (len(columns)+99)/100 {
			t.Errorf("%d columns: %+v, and the dense hash is %s", n, sparse.Sparse, dense.SHA256())
		}
		got, err := sparse.Keys()
		if want, _ := dense.Keys(); err != nil || !slices.Equal(got, want) {
			t.Errorf("%d columns: other parameters: %v", n, err)
		}
		checkGather(t, sparse, columns, randomColumns(2, 5000, 50_000))
		checkGather(t, dense, columns, randomColumns(2, 5000, 50_000))
	}
}

func TestSparseModelOfAllIDs(t *testing.T) {
	columns := append(randomColumns(3, 450, param.MaxColumns-1), param.MaxColumns-1)
	m := saveColumns(t, factorModel(param.MaxColumns), columns)
	asked := slices.Concat(columns, randomColumns(4, 500, param.MaxColumns))
	slices.Sort(asked)
	checkGather(t, m, columns, slices.Compact(asked))
	if bytes, _ := m.Bytes(); bytes > 30_000 || m.FitsDense() || m.SHA256() != m.Files[ParamsFile] {
		t.Errorf("%d bytes with %+v", bytes, m.Sparse)
	}
	other := saveColumns(t, factorModel(param.MaxColumns), columns[1:])
	if other.SHA256() == m.SHA256() {
		t.Error("the hash does not cover the parts")
	}
	// A part of another model does not pass, even with its hash in model.json.
	edit(t, filepath.Join(m.Dir(), ModelFile), m.Files[PartFile(1)], other.Files[PartFile(1)])
	if err := os.Rename(filepath.Join(other.Dir(), PartFile(1)), filepath.Join(m.Dir(), PartFile(1))); err != nil {
		t.Fatal(err)
	}
	if _, err := Verify(m.Dir()); param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), "other parts") {
		t.Errorf("Verify: %v", err)
	}
}

func TestChangedMappedModelIsAnError(t *testing.T) {
	later := time.Now().Add(time.Hour)
	overwrite := func(path string, change func([]byte) []byte) error {
		text, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, change(text), 0o644)
		}
		if err == nil {
			err = os.Chtimes(path, later, later) // the clock of files may not have moved yet
		}
		return err
	}
	for name, c := range map[string]struct {
		change func(path string) error
		fails  bool
	}{
		"emptied":     {func(path string) error { return os.Truncate(path, 0) }, true},
		"truncated":   {func(path string) error { return os.Truncate(path, 1000) }, true},
		"overwritten": {func(path string) error { return overwrite(path, bytes.ToUpper) }, true},
		"one bit":     {func(path string) error { return overwrite(path, func(p []byte) []byte { p[len(p)-1] ^= 1; return p }) }, true},
		"the same":    {func(path string) error { return overwrite(path, slices.Clone) }, false},
		"deleted":     {os.Remove, false},
	} {
		columns := randomColumns(5, 300, 2000)
		for file, m := range map[string]*Model{PartFile(1): saveColumns(t, factorModel(2000), columns), ParamsFile: saveDense(t, factorModel(2000), columns)} {
			mapped, err := m.Map()
			if err == nil {
				err = c.change(filepath.Join(m.Dir(), file))
			}
			if err != nil {
				t.Fatal(err)
			}
			for range 2 {
				if err := mapped.Gather(make([]float32, 9*len(columns)), columns); (err != nil) != c.fails || c.fails && param.KindOf(err) != param.Corrupt {
					t.Errorf("%s %s: %v", file, name, err)
				}
			}
			mapped.Close()
		}
	}
}

package artifact

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"parley/internal/job/kind"
	"parley/internal/plan"
)

// Sparse describes a model that stores only the columns whose parameters are not all zero. These are in part files.
// ParamsFile has the SHA-256 of each part, and the tail: the parameters after the last column, such as the bias.
type Sparse struct {
	Columns int64 `json:"columns"` // the number of columns that are stored
	Parts   int   `json:"parts"`
	// DenseSHA256 is the hash that a dense parameter file with the same values would have. It is set only if the model
	// is small enough for such a file.
	DenseSHA256 string `json:"dense_sha256,omitempty"`
}

const (
	// partBytes bounds the data of a part.
	partBytes = 32 << 20
	// hashesTensor is the tensor of a sparse model's ParamsFile that has the SHA-256 of each part.
	hashesTensor = "sparse.sha256"
)

// FitsDense reports whether the model's parameters are, or could be, in a dense file.
func (m *Model) FitsDense() bool { return m.Sparse == nil || m.Layout().Keys() <= plan.MaxDenseKeys+1 }

// partPrefix begins the name of each part of a sparse model.
const partPrefix = "params-"

// PartFile returns the name of a part of a sparse model.
func PartFile(i int) string { return fmt.Sprintf(partPrefix+"%05d.safetensors", i) }

// partTensors returns the tensors of a part file that stores n columns of width parameters each.
func partTensors(n, width int64) []Tensor {
	return []Tensor{{"ids", Uint32, []int64{n}}, {"rows", Float32, []int64{n, width}}}
}

// sparseTensors returns the tensors in the ParamsFile of a sparse model: the tail, and the hashes of the part files.
func sparseTensors(l *kind.Layout, parts int) []Tensor {
	tensors := []Tensor{{hashesTensor, Uint32, []int64{int64(parts), sha256.Size / 4}}}
	for _, t := range l.Stored() {
		if t.Width == 0 {
			tensors = append(tensors, Tensor{t.Name, Float32, t.Shape})
		}
	}
	slices.SortFunc(tensors, compareTensors)
	return tensors
}

func (m *Model) validateSparse() error {
	s := m.Sparse
	switch {
	case s == nil:
		return nil
	case kind.Of(m.Kind).Name == "" || m.Layout().Width < 1:
		return fmt.Errorf("a model of kind %q has no columns to store", m.Kind)
	case s.Columns < 0 || s.Columns > m.Columns || m.Columns > plan.MaxColumns || s.Parts < 0 || s.Parts >= len(m.Files):
		return fmt.Errorf("%d of %d columns in %d parts do not fit the model's %d files", s.Columns, m.Columns, s.Parts, len(m.Files))
	}
	for i := range s.Parts {
		if m.Files[PartFile(i)] == "" {
			return fmt.Errorf("%s is not among the files", PartFile(i))
		}
	}
	return nil
}

// SaveSparse saves a model as Save does, but in the sparse format, and replaces an existing model. fill writes the
// columns in blocks, each to a directory from newBlock. It returns the blocks in column order, and the tail: the
// parameters that follow the last column.
func SaveSparse(output string, m *Model, files map[string][]byte, fill func(newBlock func() (string, error)) ([]Block, []float32, error)) (*Model, error) {
	return save(output, m, files, true, nil, func(saved *Model, dir string) error {
		scratch := filepath.Join(dir, blocksDir)
		defer os.RemoveAll(scratch)
		blocks, tail, err := fill(func() (string, error) {
			name := filepath.Join(scratch, tempPrefix+rand.Text()+tempSuffix)
			return name, os.MkdirAll(name, 0o755)
		})
		if err == nil {
			err = saved.adoptParts(dir, blocks)
		}
		if err != nil {
			return err
		}
		return saved.writeRoot(dir, tail)
	})
}

// adoptParts moves the parts of the blocks to the model's directory.
func (m *Model) adoptParts(dir string, blocks []Block) error {
	m.Sparse, m.Files = new(Sparse), map[string]string{}
	for _, b := range blocks {
		for i, sum := range b.SHA256 {
			name := PartFile(m.Sparse.Parts)
			if err := os.Rename(filepath.Join(b.Dir, PartFile(i)), filepath.Join(dir, name)); err != nil {
				return err
			}
			m.Files[name] = sum
			m.Sparse.Parts++
		}
		m.Sparse.Columns += b.Columns
	}
	return nil
}

// writeRoot writes the ParamsFile of a sparse model, which holds the tail and the hash of each part file. The part
// files must already be in dir. It also sets DenseSHA256, if the model is small enough.
func (m *Model) writeRoot(dir string, tail []float32) (err error) {
	layout := m.Layout()
	tensors := sparseTensors(layout, m.Sparse.Parts)
	fill := func(to *Writer) (err error) {
		for _, t := range tensors {
			if t.Name == hashesTensor {
				err = to.Uint32(m.partHashes())
			} else {
				err = to.Float32(tail[layout.Tensor(t.Name).First:][:t.Elements()])
			}
		}
		return err // a Writer keeps its first error
	}
	m.Files[ParamsFile], err = writeParams(filepath.Join(dir, ParamsFile), tensors, fill, nil)
	if err != nil || !m.FitsDense() {
		return err
	}
	written := *m
	written.dir = dir
	m.Sparse.DenseSHA256, err = written.denseSHA256()
	return err
}

// partHashes returns the hashes that model.json lists for the part files, as the 32-bit words of hashesTensor.
func (m *Model) partHashes() (words []uint32) {
	for i := range m.Sparse.Parts {
		sum, _ := hex.DecodeString(m.Files[PartFile(i)]) // a malformed one matches nothing
		for ; len(sum) >= 4; sum = sum[4:] {
			words = append(words, binary.LittleEndian.Uint32(sum))
		}
	}
	return words
}

func (m *Model) denseSHA256() (string, error) {
	sum := sha256.New()
	err := m.WriteDense(sum)
	return hex.EncodeToString(sum.Sum(nil)), err
}

package artifact

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/job/kind"
	"parley/internal/param"
)

// blocksDir is the subdirectory in which blocks are written while a sparse model is being saved.
const blocksDir = "blocks"

// Block describes the part files of a range of columns of a sparse model. Blocks are written independently, by any node
// that can access their directories.
type Block struct {
	Dir     string
	SHA256  []string // the hash of each part file
	Columns int64    // the number of columns that are stored
}

// BlockWriter writes a Block. It holds one part in memory.
type BlockWriter struct {
	block  Block
	layout *kind.Layout
	most   int   // the maximum number of columns in a part
	next   int64 // the smallest column that Add accepts next
	ids    []uint32
	rows   []float32
}

// NewBlockWriter returns a writer to a directory from SaveSparse. The error is param.NotOwner if this node does not see it.
func NewBlockWriter(dir string, l *kind.Layout) (*BlockWriter, error) {
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() || filepath.Base(filepath.Dir(dir)) != blocksDir || !strings.HasPrefix(filepath.Base(dir), tempPrefix) {
		return nil, param.Errorf(param.NotOwner, "%s is not a directory of a model that is being saved, on this node", dir)
	}
	return &BlockWriter{block: Block{Dir: dir}, layout: l, most: max(1, partBytes/4/(1+l.Width))}, nil
}

// IsZero reports whether all bits of some values are 0. A sparse model leaves such columns out.
func IsZero(values []float32) bool {
	return !slices.ContainsFunc(values, func(x float32) bool { return math.Float32bits(x) != 0 })
}

// Add appends a column with its parameters. Columns ascend from call to call.
func (w *BlockWriter) Add(column uint32, row []float32) error {
	if int64(column) < w.next || int64(column) >= w.layout.Columns {
		return param.Errorf(param.Invalid, "column %d is out of order or out of range", column)
	}
	w.next = int64(column) + 1
	if IsZero(row) {
		return nil
	}
	if n := len(w.ids); n == cap(w.ids) { // append would copy a large part many times
		more := min(max(1024, 3*n), w.most-n)
		w.ids, w.rows = slices.Grow(w.ids, more), slices.Grow(w.rows, more*len(row))
	}
	w.ids, w.rows = append(w.ids, column), append(w.rows, row...)
	if len(w.ids) < w.most {
		return nil
	}
	return w.flush()
}

func (w *BlockWriter) flush() error {
	b, n := &w.block, int64(len(w.ids))
	path := filepath.Join(b.Dir, PartFile(len(b.SHA256)))
	fill := func(to *Writer) error { return errors.Join(to.Uint32(w.ids), to.Float32(w.rows)) }
	sum, err := writeParams(path, partTensors(n, int64(w.layout.Width)), fill, nil)
	b.SHA256, b.Columns = append(b.SHA256, sum), b.Columns+n
	w.ids, w.rows = w.ids[:0], w.rows[:0]
	return err
}

// Close writes the last part.
func (w *BlockWriter) Close() (_ Block, err error) {
	if len(w.ids) > 0 {
		err = w.flush()
	}
	return w.block, err
}

package artifact

import (
	"io"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Writer.Transposed collects a tile of tileValues before it writes, but at least minTileColumns columns, since each
// row of a tile takes a system call.
const tileValues, minTileColumns = 1 << 22, 256

// A tile has at most streamedColumns, so that a reader of a Growth gets the first one soon. That reader waits for the
// whole matrix if the tiles are narrower, since their many short rows would be slow to send.
const streamedColumns = 1 << 13

// Transposed writes the next tensor, a matrix of type F32, in bounded memory. fill passes the matrix to add column by
// column, in runs of any number of whole columns. The Writer must be one that Save has made.
func (w *Writer) Transposed(fill func(add func(columns []float32) error) error) error {
	if w.err != nil {
		return w.err
	}
	if w.file == nil || !w.beginsMatrix() {
		w.err = param.Errorf(param.Invalid, "columns were given where no matrix of a file begins")
		return w.err
	}
	shape := w.tensors[w.current].Shape
	t := &transposer{to: w, start: w.offset, rows: int(shape[0]), columns: int(shape[1])}
	t.stride = min(t.columns, streamedColumns, max(minTileColumns, tileValues/t.rows))
	t.tile = make([]float32, t.rows*t.stride)
	w.err = fill(t.add)
	if w.err == nil {
		w.err = t.finish()
	}
	return w.err
}

func (w *Writer) beginsMatrix() bool {
	if w.current == len(w.tensors) {
		return false
	}
	t := w.tensors[w.current]
	return t.DType == Float32 && len(t.Shape) == 2 && w.left == t.Elements()
}

// transposer writes a row-major matrix whose values arrive by column. It collects a tile of adjacent columns, and writes
// each row of the tile to its place in the file. Asking the source for a few rows at a time would instead take many
// passes over it.
type transposer struct {
	to            *Writer
	start         int64 // the offset of the matrix in the file
	rows, columns int
	tile          []float32 // rows × stride
	stride        int
	written, held int // the columns in the file, and in the tile
}

func (t *transposer) add(columns []float32) error {
	if len(columns)%t.rows != 0 || t.written+t.held+len(columns)/t.rows > t.columns {
		return param.Errorf(param.Invalid, "%d more values do not fit a matrix of %d × %d", len(columns), t.rows, t.columns)
	}
	for len(columns) > 0 {
		if t.held == t.stride {
			if err := t.flush(); err != nil {
				return err
			}
		}
		n := min(len(columns)/t.rows, t.stride-t.held)
		transpose(t.tile[t.held:], t.stride, columns[:n*t.rows], t.rows)
		t.held, columns = t.held+n, columns[n*t.rows:]
	}
	return nil
}

func (t *transposer) flush() error {
	for row := range t.rows {
		values := buffer.View[byte](t.tile[row*t.stride:][:t.held])
		at := t.start + 4*int64(row*t.columns+t.written)
		if _, err := t.to.file.WriteAt(values, at); err != nil {
			return err
		}
		if t.stride == streamedColumns {
			t.to.noteFinal(at, int64(len(values)))
		}
	}
	t.written, t.held = t.written+t.held, 0
	return nil
}

// finish writes the last tile. The hash needs the bytes in order, so a matrix of several tiles is read back, which
// also moves the file's position to its end.
func (t *transposer) finish() error {
	w := t.to
	if missing := t.columns - t.written - t.held; missing > 0 {
		return param.Errorf(param.Invalid, "tensor %s lacks %d columns", w.tensors[w.current], missing)
	}
	if t.written == 0 {
		return w.Float32(t.tile)
	}
	if err := t.flush(); err != nil {
		return err
	}
	startWriteback(w.file)
	if t.stride != streamedColumns {
		w.noteFinal(t.start, 4*w.left)
	}
	_, err := io.CopyN(w.sum, w.file, 4*w.left)
	w.offset += 4 * w.left
	w.left = 0
	w.next()
	return err
}

// transpose sets dst[j*stride+i] = src[i*width+j]. It takes 16 rows of src at a time, which fill a cache line of dst.
func transpose(dst []float32, stride int, src []float32, width int) {
	const line = 16
	for first, rows := 0, len(src)/width; first < rows; first += line {
		some, n := src[first*width:], min(line, rows-first)
		for j := range width {
			to := dst[j*stride+first:][:n]
			for i := range to {
				to[i] = some[i*width+j]
			}
		}
	}
}

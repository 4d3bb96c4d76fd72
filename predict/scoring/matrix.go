package scoring

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"parley/datashard/format/npz"
	"parley/predict"
	"parley/predict/offline"
)

const float32Bytes = 4

// quietNaN fills the vector of a bad row in a matrix. It is spelled as bits, so that all processors write the same.
const quietNaN = 0x7FC00000

// encodeMatrix scores the rows of a chunk as rows of a NumPy matrix.
func (s *scorer) encodeMatrix(ctx context.Context, u offline.Unit) (c *chunk, err error) {
	c = &chunk{data: make([]byte, 0, u.Rows*int64(s.model.Dim)*float32Bytes)}
	var scores predict.Scores
	c.Notes, err = s.data.Read(ctx, u, func(b *offline.Batch) error {
		if err := s.model.Score(&scores, &b.Features, false); err != nil {
			return err
		}
		for row := range scores.Rows {
			if b.BadRow(row) == nil {
				c.data = appendFloat32s(c.data, scores.Vector(row))
				continue
			}
			for range s.model.Dim {
				c.data = binary.LittleEndian.AppendUint32(c.data, quietNaN)
			}
		}
		return nil
	})
	return c, err
}

// appendFloat32s appends the elements of a vector as little-endian float32.
func appendFloat32s(dst []byte, vector []float64) []byte {
	for _, x := range vector {
		dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(x)))
	}
	return dst
}

// matrixJoiner writes an .npy file. Its header has the number of rows, which is known before they are scored.
type matrixJoiner struct {
	w       io.Writer
	missing int64 // the bytes that the header has announced, less those added
}

func newMatrixJoiner(w io.Writer, chunks []offline.Unit, dim int) (*matrixJoiner, error) {
	var rows int64
	for _, u := range chunks {
		rows += u.Rows
	}
	_, err := w.Write(npz.Array{Kind: "<f4", Shape: npz.Shape(rows, int64(dim))}.Header())
	return &matrixJoiner{w: w, missing: rows * int64(dim) * float32Bytes}, err
}

func (j *matrixJoiner) Add(rows []byte) error {
	j.missing -= int64(len(rows))
	_, err := j.w.Write(rows)
	return err
}

func (j *matrixJoiner) Close() error {
	if j.missing != 0 {
		return fmt.Errorf("the vectors differ from the header of the matrix by %d bytes", j.missing)
	}
	return nil
}

package scoring

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"parley/datashard/format/npz"
	"parley/internal/usermodel"
	"parley/predict"
	"parley/predict/offline"
)

const float32Bytes = 4

// quietNaN fills the vector of a bad row in a matrix. It is spelled as bits, so that all processors write the same.
const quietNaN = 0x7FC00000

// rowShape returns the shape of a row in a NumPy array: that of a vector, or of the only output of a user's model.
func rowShape(model *predict.Scorer) []int64 {
	if model.Output == predict.Named {
		return model.Outputs[0].Shape
	}
	return []int64{int64(model.Dim)}
}

// encodeMatrix scores the rows of a chunk as rows of a NumPy matrix.
func (s *scorer) encodeMatrix(ctx context.Context, u offline.Unit) (c *chunk, err error) {
	width := usermodel.Elements(rowShape(s.model.Scorer))
	c = &chunk{data: make([]byte, 0, u.Rows*int64(width)*float32Bytes)}
	var scores predict.Scores
	var scored offline.Notes
	c.Notes, err = s.data.Read(ctx, u, func(b *offline.Batch) error {
		if err := s.model.ScoreContext(ctx, &scores, &b.Features, false); err != nil {
			return err
		}
		noteNotFinite(&scored, b, &scores)
		for row := range scores.Rows {
			switch {
			case b.BadRow(row) != nil:
				for range width {
					c.data = binary.LittleEndian.AppendUint32(c.data, quietNaN)
				}
			case s.model.Output == predict.Named:
				c.data = appendFloat32s(c.data, scores.Values(0, row))
			default:
				c.data = appendFloat32s(c.data, scores.Vector(row))
			}
		}
		return nil
	})
	c.Notes.Add(scored)
	return c, err
}

// appendFloat32s appends the elements of a vector as little-endian float32.
func appendFloat32s[T float32 | float64](dst []byte, vector []T) []byte {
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

func newMatrixJoiner(w io.Writer, chunks []offline.Unit, rowShape []int64) (*matrixJoiner, error) {
	var rows int64
	for _, u := range chunks {
		rows += u.Rows
	}
	shape := append([]int64{rows}, rowShape...)
	_, err := w.Write(npz.Array{Kind: "<f4", Shape: npz.Shape(shape...)}.Header())
	return &matrixJoiner{w: w, missing: rows * int64(usermodel.Elements(rowShape)) * float32Bytes}, err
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

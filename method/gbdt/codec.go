package gbdt

import (
	"encoding/binary"
	"math"

	"parley/internal/param"
	"parley/internal/stats"
)

// Words returns the tensor trees of a model file.
func (f *Forest) Words() []float32 {
	c := stats.NewEncoder(nil)
	f.code(c)
	data := append(c.Encoded(), 0, 0, 0)
	words := make([]float32, len(data)/4)
	for i := range words {
		words[i] = math.Float32frombits(binary.LittleEndian.Uint32(data[4*i:]))
	}
	return words
}

// Decode is the inverse of Words. The error is param.Corrupt.
func Decode(words []float32) (*Forest, error) {
	var data []byte
	for _, w := range words {
		data = binary.LittleEndian.AppendUint32(data, math.Float32bits(w))
	}
	f, c := new(Forest), stats.NewDecoder(data)
	f.code(c)
	if c.Failed() {
		return nil, param.Errorf(param.Corrupt, "the trees are damaged")
	}
	return f, nil
}

func (f *Forest) code(c *stats.Codec) {
	stats.CodeInts(c, &f.Outputs)
	stats.CodeList(c, &f.Features, func(x *Feature) {
		stats.CodeInts(c, &x.First, &x.End)
		x.Numeric = c.Flag(x.Numeric)
	})
	stats.CodeList(c, &f.Trees, func(t *Tree) {
		stats.CodeList(c, (*[]Node)(t), func(n *Node) {
			stats.CodeInts(c, &n.Left, &n.Right, &n.Feature)
			stats.CodeInts(c, &n.Rows)
			n.MissingLeft = c.Flag(n.MissingLeft)
			stats.CodeList(c, &n.Categories, func(x *uint32) { stats.CodeInts(c, x) })
			for _, x := range []*float32{&n.Threshold, &n.Gain, &n.Value} {
				*x = float32(c.Float(float64(*x)))
			}
		})
	})
}

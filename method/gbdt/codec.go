package gbdt

import (
	"encoding/binary"
	"math"

	"parley/internal/linalg"
	"parley/internal/numeric/stats"
	"parley/internal/param"
)

// wordBytes is the number of bytes that are stored in each float32 of the tensor. They form a 24-bit integer, which a
// float32 holds exactly. Raw bytes could spell a NaN, which tools that copy or check tensors may alter or reject.
const wordBytes = 3

// maxLeaves is the limit of model.leaves.
const maxLeaves = 4096

// Words encodes the forest as the model file's tensor named "trees". docs/formats/model.md describes the format.
// The result has the capacity for a bias of each output, which follow it in a model's parameters.
func (f *Forest) Words() []float32 {
	c := stats.NewEncoder(make([]byte, 0, f.usualBytes()))
	f.code(c)
	data := append(c.Encoded(), 1, 0, 0) // the 1 marks the end of the data, and the zeros pad the last word
	words := make([]float32, len(data)/wordBytes, len(data)/wordBytes+f.Outputs)
	for i := range words {
		b := data[wordBytes*i:]
		words[i] = float32(int(b[0]) | int(b[1])<<8 | int(b[2])<<16)
	}
	return words
}

// usualBytes returns a size that the encoded forest rarely exceeds. Statistics can take many megabytes, which a growing
// buffer would copy several times.
func (f *Forest) usualBytes() int {
	const leafBytes = 64 // for a leaf and a split, with a few categories
	bytes := leafBytes * f.Leaves()
	for _, s := range f.Statistics {
		bytes += binary.MaxVarintLen32 * len(s.Values)
	}
	return bytes
}

// Decode is the inverse of Words. It checks every invariant that Forest, Feature and Node document, and returns a
// param.Corrupt error if one is violated.
func Decode(words []float32) (*Forest, error) {
	data := make([]byte, 0, wordBytes*len(words))
	for i, word := range words {
		n := int32(word) & (1<<(8*wordBytes) - 1)
		if float32(n) != word {
			return nil, damaged("word %d is %v", i, word)
		}
		data = append(data, byte(n), byte(n>>8), byte(n>>16))
	}
	end := len(data) - 1
	for end > len(data)-wordBytes && end > 0 && data[end] == 0 {
		end--
	}
	f, c := new(Forest), stats.NewDecoder(data[:max(end, 0)])
	f.code(c)
	if !c.Complete() || data[end] != 1 {
		return nil, damaged("they are truncated, or have a number out of range")
	}
	for i, t := range f.Trees {
		if !t.isConnected() || !t.sumRows() {
			return nil, damaged("the nodes of tree %d do not fit together", i)
		}
	}
	return f, nil
}

func damaged(format string, values ...any) error {
	return param.Errorf(param.Corrupt, "the trees are damaged: "+format, values...)
}

func (f *Forest) code(c *stats.Codec) {
	codeInt(c, &f.Outputs, 1, math.MaxInt32)
	var next int64
	var feature int32
	stats.CodeList(c, &f.Features, func(x *Feature) {
		codeInt(c, &x.First, next, math.MaxUint32)
		codeInt(c, &x.End, int64(x.First)+1, math.MaxUint32)
		f.codeType(c, x, feature)
		next, feature = int64(x.End), feature+1
	})
	stats.CodeList(c, &f.Trees, func(t *Tree) {
		size := len(*t)
		codeInt(c, &size, 1, 2*maxLeaves-1)
		if c.Decoding() {
			*t = make(Tree, size)
		}
		for i := range *t {
			f.codeNode(c, &(*t)[i], int64(size))
		}
	})
	c.Require(f.Outputs > 0 && len(f.Trees)%f.Outputs == 0)
}

// codeType codes whether a feature is numeric, and its statistics. One integer says both: it is 1 for a numeric feature,
// and otherwise twice the number of statistics.
func (f *Forest) codeType(c *stats.Codec, x *Feature, feature int32) {
	first, end := f.StatisticsOf(feature)
	n := 2*(end-first) + linalg.OneIf(x.Numeric)
	codeInt(c, &n, 0, math.MaxInt32)
	if c.Decoding() {
		x.Numeric = n == 1
	}
	c.Require(n%2 == 0 || x.Numeric && x.End-x.First <= 2)
	for i := first; i < first+n/2 && !c.Failed(); i++ {
		if c.Decoding() {
			f.Statistics = append(f.Statistics, Statistic{Feature: feature})
		}
		c.FiniteFloats(&f.Statistics[i].Values)
		c.Require(len(f.Statistics[i].Values) == int(x.End-x.First)+1)
	}
}

func (f *Forest) codeNode(c *stats.Codec, n *Node, nodes int64) {
	codeInt(c, &n.Left, 0, nodes-1)
	if n.IsLeaf() {
		codeInt(c, &n.Rows, 1, math.MaxUint32)
		codeFloat(c, &n.Value)
		return
	}
	codeInt(c, &n.Right, 0, nodes-1)
	codeInt(c, &n.Feature, 0, int64(len(f.Features))-1)
	codeFloat(c, &n.Gain)
	if c.Failed() {
		return
	}
	feature := f.Features[n.Feature]
	if feature.Numeric {
		codeFloat(c, &n.Threshold)
		codeFlag(c, &n.MissingLeft)
		return
	}
	if first, end := f.StatisticsOf(n.Feature); first < end {
		own := max(0, int(n.Statistic)-first) // 0 for a list of categories
		codeInt(c, &own, 0, int64(end-first))
		if own > 0 {
			if c.Decoding() {
				n.Statistic = int32(first + own)
			}
			codeFloat(c, &n.Threshold)
			return
		}
	}
	var next int64
	stats.CodeList(c, &n.Categories, func(category *uint32) {
		codeInt(c, category, next, int64(feature.End-feature.First)-1)
		next = int64(*category) + 1
	})
}

// codeInt encodes or decodes an integer in [least, most], stored as its distance from least. If decoding fails, *x is
// left unchanged.
func codeInt[T int | int32 | uint32](c *stats.Codec, x *T, least, most int64) {
	n := least + c.Count(int64(*x)-least)
	c.Require(n <= most)
	if c.Decoding() && !c.Failed() {
		*x = T(n)
	}
}

func codeFloat(c *stats.Codec, x *float32) {
	bits := math.Float32bits(*x)
	codeInt(c, &bits, 0, math.MaxUint32)
	if c.Decoding() {
		*x = math.Float32frombits(bits)
		c.Require(math.Abs(float64(*x)) <= math.MaxFloat32)
	}
}

func codeFlag(c *stats.Codec, x *bool) {
	flag := c.Flag(*x)
	if c.Decoding() {
		*x = flag
	}
}

// isConnected reports whether each node but the root has one parent, which precedes it.
func (t Tree) isConnected() bool {
	reached := make([]bool, len(t))
	reached[0] = true
	for i := range t {
		n := &t[i]
		if !reached[i] {
			return false
		}
		if n.IsLeaf() {
			continue
		}
		if n.Left == n.Right || reached[n.Left] || reached[n.Right] {
			return false
		}
		reached[n.Left], reached[n.Right] = true, true
	}
	return true
}

// sumRows sets each split's Rows to the sum of its children's, since only leaves store theirs. It returns false if a
// sum overflows.
func (t Tree) sumRows() bool {
	for i := len(t) - 1; i >= 0; i-- {
		if n := &t[i]; !n.IsLeaf() {
			n.Rows = t[n.Left].Rows + t[n.Right].Rows
			if n.Rows < t[n.Left].Rows {
				return false
			}
		}
	}
	return true
}

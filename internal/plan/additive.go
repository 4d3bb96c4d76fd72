package plan

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/param"
)

// AdditiveBlock is a run of an additive model's keys that its solver treats together, so a range has whole blocks.
type AdditiveBlock struct {
	param.Span
	Term int // whose effects the keys are; -1 for the weights of columns, and for the biases
}

// AdditiveBlocks divides the keys of an additive model. A term is one block, unless none of its axes has an order: its
// effects are then as independent as weights, and there can be very many.
func AdditiveBlocks(b *basis.Basis, outputs int) (blocks []AdditiveBlock) {
	const blockKeys, leastColumns = 1 << 12, 64
	width, next := param.Key(outputs), param.Key(0)
	add := func(term, columns int, whole bool) {
		end, step := next+param.Key(columns)*width, max(leastColumns, blockKeys/width)*width
		if whole {
			step = end - next
		}
		for ; next < end; next = min(end, next+step) {
			blocks = append(blocks, AdditiveBlock{param.Span{Lo: next, Hi: min(end, next+step)}, term})
		}
	}
	add(-1, int(b.Columns), false)
	for i, t := range b.Terms {
		add(i, b.Size(&t), slices.ContainsFunc(t.Axes, func(axis int) bool { return b.Axes[axis].Chain() > 0 }))
	}
	add(-1, 1, true)
	return blocks
}

// additiveCutter divides the keys of an additive model into ranges.
type additiveCutter struct {
	basis   *basis.Basis
	outputs int       // the keys of a column
	keys    param.Key // of the whole model
	rows    int64     // of the training data
}

func newAdditiveCutter(p *Plan) additiveCutter {
	return additiveCutter{basis: p.Job.Model.Basis, outputs: p.Width, keys: p.Keys, rows: p.Train.Rows}
}

// cut divides the keys of an additive model into n ranges with about equal traffic, or into all its blocks if
// these are fewer.
func (c additiveCutter) cut(n int) (ranges []Range) {
	blocks := AdditiveBlocks(c.basis, c.outputs)
	costs := buffer.Map(blocks, func(b AdditiveBlock) int64 { return int64(b.Len()) * c.pulledShare(b.Lo, int64(n)) })
	for left := min(n, len(blocks)); left > 0; left-- {
		end, room := 1, linalg.Sum(costs)/int64(left)-costs[0]
		for ; end <= len(blocks)-left && costs[end] < 2*room; end++ {
			room -= costs[end]
		}
		ranges = append(ranges, Range{Span: param.Span{Lo: blocks[0].Lo, Hi: blocks[end-1].Hi}, Width: 1, Dense: true})
		blocks, costs = blocks[end:], costs[end:]
	}
	return ranges
}

// pulledShare estimates how many thousandths of n trainers pull and push a key of an additive model. All have the
// effects and the columns of small features. A column of a large feature is in few rows, and so on few trainers.
func (c additiveCutter) pulledShare(key param.Key, n int64) int64 {
	const all, skew = 1000, 2
	groups, column := c.basis.Groups, uint32(key/param.Key(c.outputs))
	at := sort.Search(len(groups), func(i int) bool { return groups[i].End > column })
	if at == len(groups) {
		return all
	}
	rows, columns := max(1, c.rows), int64(groups[at].End-groups[at].First)
	fits := all * 2 * int64(c.keys) / (n * rangeKeys) // with this share, a range still fits into a message
	return max(all/8, fits, all*rows/(rows+skew*columns*(n-1)))
}

// Start returns the initial weights of an additive model or of a user's model, and nil for others.
func (m *Manifest) Start() SparseWeights {
	switch {
	case m.Additive != nil:
		return m.Additive.Start
	case m.Probe != nil:
		return m.Probe.Start
	}
	return nil
}

// WithoutStart returns the manifest without the weights of Start. It is m itself if that has none.
func (m *Manifest) WithoutStart() *Manifest {
	if m.Start() == nil {
		return m
	}
	without := *m
	if m.Additive != nil {
		without.Additive = new(*m.Additive)
		without.Additive.Start = nil
	} else {
		without.Probe = new(*m.Probe)
		without.Probe.Start = nil
	}
	return &without
}

// SparseWeights are the weights of some ascending keys. Each entry has the number of keys that were skipped before it as
// a varint, and then the four bytes of its weight.
type SparseWeights []byte

// WeightEncoder builds SparseWeights. Its zero value has none.
type WeightEncoder struct {
	Weights SparseWeights
	next    param.Key
}

// Add appends the weight of a key, which must be above all earlier ones.
func (e *WeightEncoder) Add(key param.Key, weight float32) {
	e.Weights = binary.AppendUvarint(e.Weights, uint64(key-e.next))
	e.Weights = binary.LittleEndian.AppendUint32(e.Weights, math.Float32bits(weight))
	e.next = key + 1
}

// each visits the entries in order, and reports whether all were well formed.
func (w SparseWeights) each(visit func(key param.Key, weight float32)) bool {
	for key := param.Key(0); len(w) > 0; key++ {
		skipped, n := binary.Uvarint(w)
		if n <= 0 || len(w) < n+4 {
			return false
		}
		key += param.Key(skipped)
		visit(key, math.Float32frombits(binary.LittleEndian.Uint32(w[n:])))
		w = w[n+4:]
	}
	return true
}

// Within returns the weights of the keys in some spans. Malformed weights are returned whole, for Decode to reject.
func (w SparseWeights) Within(spans []param.Span) SparseWeights {
	var e WeightEncoder
	wellFormed := w.each(func(key param.Key, weight float32) {
		if slices.ContainsFunc(spans, func(s param.Span) bool { return s.Lo <= key && key < s.Hi }) {
			e.Add(key, weight)
		}
	})
	if !wellFormed {
		return w
	}
	return e.Weights
}

// Decode returns the entries in a span, with their keys counted from its first. The error is param.Invalid.
func (w SparseWeights) Decode(span param.Span) (offsets []uint32, weights []float32, err error) {
	wellFormed := w.each(func(key param.Key, weight float32) {
		if span.Lo <= key && key < span.Hi {
			offsets, weights = append(offsets, uint32(key-span.Lo)), append(weights, weight)
		}
	})
	if !wellFormed {
		return nil, nil, param.Errorf(param.Invalid, "the weights that training starts from are malformed")
	}
	return offsets, weights, nil
}

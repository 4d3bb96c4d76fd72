package corpus

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/artifact"
	"parley/internal/linalg"
	"parley/internal/linalg/topk"
	"parley/predict"
)

// The vector of a removed document stays in its block, which older snapshots may still search, until the block is
// repacked: its other vectors are then copied to a new one. These shares of all documents bound what that costs.
const (
	// unusedShare is how many slots may be unused before blocks are repacked.
	unusedShare = 1.0 / 32
	// repackedShare is how many vectors one snapshot may copy, since both copies are in memory until it is served.
	repackedShare = 1.0 / 16
)

// blockBuilder collects the blocks of a snapshot's index.
type blockBuilder struct {
	onDisk bool // new blocks keep all but the 8-bit codes of their vectors in temporary files
	// convert appends a vector in the form in which it is indexed, and reports whether it has one.
	convert   func(dst []float32, vector []float64) ([]float32, bool)
	parts     []topk.Part
	documents int // the number that have a vector

	// These are the documents that wait for the next block.
	rows    []uint32
	vectors topk.CompactBuilder

	converted []float32 // scratch
}

// newBlockBuilder returns a builder for so many documents. If these would take over half of the memory limit, only the
// third that every search scans stays in memory.
func newBlockBuilder(dim int, documents int64) *blockBuilder {
	const bytesPerElement = 3
	limit := predict.MemoryLimit()
	return &blockBuilder{
		onDisk:  limit > 0 && bytesPerElement*int64(dim)*documents > limit/2,
		convert: appendUnit,
		vectors: topk.CompactBuilder{Dim: dim},
	}
}

// add adds the vector of a document, unless convert refuses it.
func (b *blockBuilder) add(row uint32, vector []float64) {
	var ok bool
	if b.converted, ok = b.convert(b.converted[:0], vector); ok {
		b.documents++
		b.vectors.Add(b.converted)
		b.endVector(row)
	}
}

// appendUnit appends a vector at unit length, and reports whether that is possible.
func appendUnit(dst []float32, vector []float64) (_ []float32, ok bool) {
	norm := math.Sqrt(linalg.Dot(vector, vector))
	if !(norm > 0) || math.IsInf(norm, 0) {
		return dst, false
	}
	for _, x := range vector {
		dst = append(dst, predict.UnitElement(x, norm))
	}
	return dst, true
}

// endVector notes whose vector was added last, and makes a block when there are enough.
func (b *blockBuilder) endVector(row uint32) {
	b.rows = append(b.rows, row)
	if len(b.rows) == topk.BlockSize(b.vectors.Dim) {
		b.flush()
	}
}

func (b *blockBuilder) flush() {
	if len(b.rows) == 0 {
		return
	}
	var store topk.Store
	if b.onDisk {
		store = (&artifact.DiskCopies{Random: true}).Keep
	}
	b.parts = append(b.parts, topk.Part{Block: b.vectors.Finish(store), Items: slices.Clone(b.rows)})
	b.rows = b.rows[:0]
}

// finish returns all blocks.
func (b *blockBuilder) finish() []topk.Part {
	b.flush()
	return b.parts
}

// usedPart is a block with the number of its vectors whose documents still exist.
type usedPart struct {
	topk.Part
	used int
}

func (p usedPart) slots() int { return topk.Slots(len(p.Items)) }

// reuse takes over the blocks of an earlier snapshot. moved has the new row for each old one, or topk.None. If too many
// slots are unused, it repacks the emptiest blocks.
func (b *blockBuilder) reuse(old []topk.Part, moved []uint32) {
	var parts []usedPart
	var used, slots int
	for _, part := range old {
		p := renumber(part, moved)
		if p.used > 0 {
			parts = append(parts, p)
			used += p.used
			slots += p.slots()
		}
	}
	b.documents += used
	slices.SortStableFunc(parts, func(p, q usedPart) int { return cmp.Compare(p.used*q.slots(), q.used*p.slots()) })
	budget := max(int(repackedShare*float64(used)), topk.BlockSize(b.vectors.Dim))
	for _, p := range parts {
		if float64(slots-used) > unusedShare*float64(used) && p.used <= budget {
			b.repack(p.Part)
			budget -= p.used
			slots -= p.slots() - p.used
		} else {
			b.parts = append(b.parts, p.Part)
		}
	}
}

// renumber returns a block with the new rows of its documents.
func renumber(old topk.Part, moved []uint32) usedPart {
	p := usedPart{Part: topk.Part{Block: old.Block, Items: slices.Clone(old.Items)}}
	for i, row := range p.Items {
		if row != topk.None {
			p.Items[i] = moved[row]
		}
		if p.Items[i] != topk.None {
			p.used++
		}
	}
	return p
}

// repack copies the vectors of a block that are in use.
func (b *blockBuilder) repack(p topk.Part) {
	for i, row := range p.Items {
		if row != topk.None {
			b.vectors.Copy(p.Block, i)
			b.endVector(row)
		}
	}
}

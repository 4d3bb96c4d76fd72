package custom

import (
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// modelBatch is some rows as a model process gets them: an array for each input, with the ids renumbered so that they
// index only the batch's rows of the tables. Its zero value is empty, and it reuses its memory.
type modelBatch struct {
	rows   int
	inputs []modelprocess.Input // by Encoding.Inputs
	// tableRows lists for each dictionary the rows of its tables that the batch uses, in ascending order. The renumbered
	// ids are positions in these lists. Each begins with usermodel.PaddingRow, so that 0 keeps its meaning.
	tableRows [][]uint32

	absent   []bool // by Encoding.Inputs: the rows lack this optional input
	starts   []uint32
	ids      []batch.Block // by dictionary; only Index and Columns are used
	renumber batch.Builder
}

// set fills the batch with the rows whose words begin at the given positions. A single row is repeated, which keeps its
// mean loss and its outputs: BatchNorm refuses a single row, and squeeze() would drop its dimension.
func (b *modelBatch) set(e *usermodel.Encoding, words []float32, starts []uint32) {
	b.starts = append(b.starts[:0], starts...)
	if len(starts) == 1 {
		b.starts = append(b.starts, starts[0])
	}
	b.rows = len(b.starts)
	b.inputs = buffer.Resize(b.inputs, len(e.Inputs))
	b.ids = buffer.Resize(b.ids, len(e.Dictionaries))
	for i := range b.ids {
		b.ids[i].Index = append(b.ids[i].Index[:0], usermodel.PaddingRow)
	}
	at := 0
	b.absent = buffer.Resize(b.absent, len(e.Inputs))
	for i := range e.Inputs {
		// Rows are read together, so all lack the same inputs.
		if b.absent[i] = isAbsent(&e.Inputs[i], words[at+int(starts[0]):]); !b.absent[i] {
			b.readInput(&b.inputs[i], &e.Inputs[i], words[at:])
		}
		at += e.Inputs[i].Words()
	}
	b.renumberIDs(e)
}

// isAbsent reports whether the words of an input in a row say that the row lacks it.
func isAbsent(in *usermodel.Input, words []float32) bool {
	isValue := func(word float32) bool { return math.Float32bits(word) != usermodel.AbsentWord }
	return in.Optional && !slices.ContainsFunc(words[:in.Words()], isValue)
}

// readInput copies the values of an input, whose first word in each row is at b.starts. Ids go to b.ids.
func (b *modelBatch) readInput(dst *modelprocess.Input, in *usermodel.Input, words []float32) {
	dst.Name, dst.Shape = in.Name, append(dst.Shape[:0], int64(b.rows))
	if in.Length > 0 {
		dst.Shape = append(dst.Shape, int64(in.Length))
	}
	n := in.Elements()
	switch in.Type {
	case usermodel.Float:
		dst.Floats = gatherWords(dst.Floats[:0], words, b.starts, n)
	case usermodel.ID:
		ids := &b.ids[in.Dictionary]
		ids.Index = gatherWords(ids.Index, buffer.View[uint32](words), b.starts, n)
	case usermodel.Integer:
		dst.Integers = buffer.Resize(dst.Integers, b.rows*n)
		for row, start := range b.starts {
			for j := range n {
				dst.Integers[row*n+j] = integerOf(words[int(start)+2*j:])
			}
		}
	}
}

// integerOf returns the integer in the first two words.
func integerOf(words []float32) int64 {
	return int64(uint64(math.Float32bits(words[1]))<<32 | uint64(math.Float32bits(words[0])))
}

// gatherWords appends n words from each of the starts.
func gatherWords[T float32 | uint32](dst, words []T, starts []uint32, n int) []T {
	dst = slices.Grow(dst, len(starts)*n)
	for _, start := range starts {
		if n == 1 { // most inputs are single values, for which a call of copy would be most of the work
			dst = append(dst, words[start])
		} else {
			dst = append(dst, words[start:][:n]...)
		}
	}
	return dst
}

// renumberIDs sets tableRows, and gives the inputs with ids their positions in these.
func (b *modelBatch) renumberIDs(e *usermodel.Encoding) {
	b.tableRows = buffer.Resize(b.tableRows, len(e.Dictionaries))
	for d := range e.Dictionaries {
		ids := &b.ids[d]
		b.renumber.Number(ids, uint32(usermodel.FirstIDRow+e.Dictionaries[d].IDs))
		b.tableRows[d] = ids.Columns
		positions := ids.Index[1:] // after the padding that set has added
		for i := range e.Inputs {
			if in := &e.Inputs[i]; in.Type == usermodel.ID && in.Dictionary == d && !b.absent[i] {
				dst := buffer.Resize(b.inputs[i].Integers, b.rows*in.Elements())
				for j := range dst {
					dst[j] = int64(positions[j])
				}
				b.inputs[i].Integers, positions = dst, positions[len(dst):]
			}
		}
	}
}

// request returns a request for the loss or the gradients of the batch, which still lacks its tables and tensors.
func (b *modelBatch) request(task modelprocess.Task, seed uint64) *modelprocess.Request {
	return &modelprocess.Request{Task: task, Rows: b.rows, Seed: seed, Inputs: b.inputs}
}

// withMissingNumbers returns the inputs that have NaN in the batch.
func (b *modelBatch) withMissingNumbers(e *usermodel.Encoding) (inputs []usermodel.Input) {
	for i, in := range b.inputs {
		if slices.ContainsFunc(in.Floats, func(x float32) bool { return x != x }) {
			inputs = append(inputs, e.Inputs[i])
		}
	}
	return inputs
}

package predict

import (
	"slices"

	"parley/internal/rows/batch"
)

// sharedFields has the cells that all rows of a batch get, as its first row has got them.
type sharedFields struct {
	lists     map[int]wordRange // by input: the lists of a user's model
	cells     []sharedCell
	text      []byte // of the cells
	isReading bool
}

// wordRange is a part of a row of a user's model.
type wordRange struct{ first, end uint32 }

// sharedCell has the arguments of a call of setInput.
type sharedCell struct {
	Cell
	input int
	exact bool
}

// listWords returns sharedFields.lists.
func listWords(s *Schema) map[int]wordRange {
	if !s.hasArrays {
		return nil
	}
	lists := map[int]wordRange{}
	var words wordRange
	for _, in := range s.transform.Encoding().Inputs {
		words = wordRange{words.end, words.end + uint32(in.Words())}
		if i, ok := s.index[in.Name]; ok && s.Inputs[i].Type == listType && !(s.excludes && i == len(s.Inputs)-1) {
			lists[i] = words
		}
	}
	return lists
}

// SetShared calls set, which gives the current row the fields that all rows share. The caller must do so for all rows.
// With named fields, set is called only for the first row of each batch, and lists are encoded only there.
func (r *RowEncoder) SetShared(set func()) {
	shared := &r.fields.shared
	switch {
	case r.schema.events != nil || r.schema.Sparse:
		set()
	case r.count == r.first:
		shared.reset()
		shared.isReading = true
		set()
		shared.isReading = false
	default:
		for _, c := range shared.cells {
			r.setInput(c.input, &c.Cell, c.exact)
		}
	}
}

func (s *sharedFields) reset() {
	s.cells = s.cells[:0]
	s.text = s.text[:0]
	s.isReading = false
}

// note keeps a shared cell.
func (s *sharedFields) note(input int, c Cell, exact bool) {
	if _, isList := s.lists[input]; isList && exact { // a row may override a field in another case
		c = Cell{Missing: true}
	}
	s.text = append(s.text, c.Text...)
	c.Text = slices.Clip(s.text[len(s.text)-len(c.Text):])
	s.cells = append(s.cells, sharedCell{c, input, exact})
}

// copyLists gives all rows the shared lists of the first. No row is bad.
func (s *sharedFields) copyLists(rows *batch.CSR) {
	for _, c := range s.cells {
		words, isList := s.lists[c.input]
		for row := 1; isList && c.exact && row < rows.Rows(); row++ {
			copy(rows.Values[rows.Offsets[row]+words.first:], rows.Values[words.first:words.end])
		}
	}
}

package artifact

import "bytes"

// Names are the lines of a vocabulary file. A name takes 4 bytes besides its text, where a slice would take 24. A nil
// Names is empty. It is immutable.
type Names struct {
	text   []byte
	starts []uint32 // of each line, and of the one that would follow the last
}

// NamesIn returns the lines of a vocabulary file, and refers to its text. That is below 4 GiB, as Model.Read ensures.
func NamesIn(text []byte) *Names {
	n := &Names{text, make([]uint32, 1, bytes.Count(text, []byte("\n"))+2)}
	for i, c := range text {
		if c == '\n' {
			n.starts = append(n.starts, uint32(i+1))
		}
	}
	if int(n.starts[n.Len()]) < len(text) { // the last line has no break
		n.starts = append(n.starts, uint32(len(text)+1))
	}
	return n
}

// Len returns the number of names.
func (n *Names) Len() int {
	if n == nil {
		return 0
	}
	return len(n.starts) - 1
}

// At returns the name of a column. The caller must not change it.
func (n *Names) At(column int) []byte { return n.text[n.starts[column] : n.starts[column+1]-1] }

// List returns all names, or nil if there are none. The caller must not change them.
func (n *Names) List() [][]byte {
	if n == nil {
		return nil
	}
	return lines(n.text)
}

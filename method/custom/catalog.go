package custom

// This file collects the items among which those of held-out rows are ranked.

import (
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/trainer"
)

// catalog has the distinct items of some rows, in the order of their first rows. An item is the words that a
// row has for the arguments of the item method.
type catalog struct {
	words   []float32         // item by item
	numbers map[string]uint32 // by the bytes of the words
}

// find returns the number of an item, if the catalog has it.
func (c *catalog) find(item []float32) (number uint32, ok bool) {
	number, ok = c.numbers[string(buffer.View[byte](item))]
	return number, ok
}

// catalogCache keeps the catalog of a plan from one evaluation to the next.
type catalogCache struct {
	mu      sync.Mutex // held while the rows are read
	catalog *catalog
}

func (c *catalogCache) get(of methodWords, training trainer.RowScanner) (_ *catalog, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.catalog == nil {
		c.catalog, err = newCatalog(of, training)
	}
	return c.catalog, err
}

func newCatalog(of methodWords, rows trainer.RowScanner) (*catalog, error) {
	all := &catalog{numbers: map[string]uint32{}}
	var item []float32
	err := rows(func(row []float32) {
		item = of.gather(item[:0], row)
		if _, ok := all.find(item); !ok {
			all.numbers[string(buffer.View[byte](item))] = uint32(len(all.numbers))
			all.words = append(all.words, item...)
		}
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// methodWords says which words of a row a method reads.
type methodWords struct {
	method    *usermodel.Method
	positions []int
	width     int // of a whole row
}

func wordsOf(e *usermodel.Encoding, m *usermodel.Method) methodWords {
	w := methodWords{method: m}
	for _, in := range e.Inputs {
		for k := 0; m.Reads(in.Name) && k < in.Words(); k++ {
			w.positions = append(w.positions, w.width+k)
		}
		w.width += in.Words()
	}
	return w
}

// gather appends the method's words of a row.
func (w methodWords) gather(dst, row []float32) []float32 {
	for _, at := range w.positions {
		dst = append(dst, row[at])
	}
	return dst
}

// rows is the inverse of gather, for any number of rows. The other words are 0, and so need no rows of their tables.
func (w methodWords) rows(gathered []float32) *batch.CSR {
	n := len(gathered) / len(w.positions)
	rows := &batch.CSR{Labels: make([]float32, n), Offsets: make([]uint32, n+1), Values: make([]float32, n*w.width)}
	for i := range n {
		rows.Offsets[i+1] = uint32((i + 1) * w.width)
		for k, at := range w.positions {
			rows.Values[i*w.width+at] = gathered[i*len(w.positions)+k]
		}
	}
	return rows
}

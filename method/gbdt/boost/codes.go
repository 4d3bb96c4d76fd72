package boost

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/trainer"
)

// codes are the binned features of a block's rows. The one-byte columns are stored row by row, which suits building
// histograms.
type codes struct {
	words    []uint64
	rowBytes int
	slots    []slot      // those of the rowFormat
	books    []codebook  // for each bundle
	wide     [][]uint16  // the two-byte columns
	sparse   *sparseRows // nil unless most codes are the usual ones of their columns
	// Partitioning rows by a split reads a whole cache line of words for one byte. So the columns that splits read most
	// get a copy, as far as the memory allows.
	narrow      []narrowColumn
	memoryLimit int64
}

type narrowColumn struct {
	codes []uint8 // nil unless the column is copied
	reads int     // how many of its codes have been read from words
}

// storeByRow writes one byte of each row, for the rows from first on.
func storeByRow[T uint8 | uint32](to *codes, at, first int, values []T) {
	dst, stride := buffer.View[uint8](to.words)[first*to.rowBytes+at:], to.rowBytes
	for i, code := range values {
		dst[i*stride] = uint8(code)
	}
}

func narrowTo[T uint8 | uint16](dst []T, values []uint32) {
	dst = dst[:len(values)]
	for i, x := range values {
		dst[i] = T(x)
	}
}

// column returns a one-byte column, in which at least the listed rows have their codes. It may use the scratch. The
// column is copied as soon as reading it from the words has cost as much as the copy does.
func (k *block) column(c *codes, column int, rows []uint16, s *scratch) []uint8 {
	own, dst := &c.narrow[column], s.column[:]
	if own.codes != nil {
		return own.codes
	}
	own.reads += len(rows)
	if own.reads >= k.rows && trainer.PinMemory(k, k.rows, 0, c.memoryLimit) {
		own.codes = make([]uint8, k.rows)
		dst, rows = own.codes, allRows[:k.rows]
	}
	x := c.slots[column]
	for some := range slices.Chunk(rows, chunkRows) {
		prefetch(c.words[x.at/wordColumns:], some, c.rowBytes/wordColumns)
		if x.bundle < 0 {
			pickBytes(dst, buffer.View[uint8](c.words)[x.at:], some, c.rowBytes)
		} else {
			members := buffer.View[uint8](c.books[x.bundle].combinations)[x.member:]
			pickMembers(dst, members, buffer.View[uint16](c.words)[x.at/2:], some, c.rowBytes/2)
		}
	}
	return dst
}

// pickBytes is not inlined, since only a short loop lets the processor wait for many cache lines at once.
//
//go:noinline
func pickBytes(dst, src []uint8, rows []uint16, stride int) {
	for _, row := range rows {
		dst[row] = src[int(row)*stride]
	}
}

// pickMembers is like pickBytes for a column of a bundle, which has every eighth byte of members.
//
//go:noinline
func pickMembers(dst, members []uint8, src, rows []uint16, stride int) {
	for _, row := range rows {
		dst[row] = members[src[int(row)*stride]/(binBytes/wordColumns)]
	}
}

package hals

import (
	"runtime"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/topicmath"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// documents is what a worker keeps between the rounds of a pass. It follows from the rows and from H, so a worker that
// has moved computes it again. Whatever grows with the rows is in trainer.CacheMemory, and is empty with one chunk.
type documents struct {
	// nonzeros lists the documents that have terms of each chunk but the first, which is taken from the rows as they are
	// solved. An entry is a document's number, a count n, n rows of the chunk's table, and the bits of n values.
	nonzeros [][]uint32
	// vectors has a padded vector for each document: first its X·Hᵀ over those chunks, and then its weighted row of W.
	vectors []float32
	exact   []float64 // the same X·Hᵀ in the stage exact

	solved int       // the pass to which W and the following fields belong, or -1
	sums   []float32 // encoded
	rows   int64
	loss   float64
}

// allocate returns n zeros that are valid while d is reachable.
func allocate[T uint32 | float32 | float64](c *trainer.Config, d *documents, n, size int) ([]T, error) {
	memory, _, err := trainer.CacheMemory(c, d, n*size, 0, "the terms and topic weights of the documents")
	return buffer.View[T](memory), err
}

// newDocuments sorts a worker's nonzeros by chunk, so that the time of a pass does not grow with the number of chunks.
func (w *workers) newDocuments(a trainer.Assignment) (*documents, error) {
	d := &documents{solved: -1, sums: w.zeroSums()}
	if w.ChunkCount == 1 {
		return d, nil
	}
	sizes, total := make([]int, w.ChunkCount), 0
	count, err := w.eachEntry(a, func(chunk int, _ uint32, terms *sparseRow) {
		sizes[chunk] += 2 + 2*len(terms.index)
		total += 2 + 2*len(terms.index)
	})
	if err != nil {
		return nil, err
	}
	memory, err := allocate[uint32](w.config, d, total+int(count)*topicmath.Padded(w.topics()), 4)
	if err != nil {
		return nil, err
	}
	for _, size := range sizes {
		d.nonzeros, memory = append(d.nonzeros, memory[:0:size]), memory[size:]
	}
	d.vectors = buffer.View[float32](memory)
	_, err = w.eachEntry(a, func(chunk int, document uint32, terms *sparseRow) {
		list := append(d.nonzeros[chunk], document, uint32(len(terms.index)))
		d.nonzeros[chunk] = append(append(list, terms.index...), buffer.View[uint32](terms.values)...)
	})
	return d, err
}

// eachEntry visits the entries of documents.nonzeros, and returns the number of documents.
func (w *workers) eachEntry(a trainer.Assignment, visit func(chunk int, document uint32, terms *sparseRow)) (count uint32, err error) {
	parts := make([]sparseRow, w.ChunkCount)
	err = w.EachShard(a, func(rows *batch.CSR, trains func(i int) bool) {
		for i := range rows.Rows() {
			if !trains(i) {
				continue
			}
			index, values, _ := rows.Known(i, int(w.Plan.Train.Columns))
			w.split(parts, sparseRow{index, values})
			for chunk := 1; chunk < w.ChunkCount; chunk++ {
				if len(parts[chunk].index) > 0 {
					visit(chunk, count, &parts[chunk])
				}
			}
			count++
		}
	})
	return count, err
}

// sparseRow has some nonzeros of a document.
type sparseRow struct {
	index  []uint32
	values []float32
}

// split sets parts to a document's nonzeros in the first len(parts) chunks, indexed by the rows of their tables.
func (m Method) split(parts []sparseRow, all sparseRow) {
	if m.ChunkCount == 1 {
		parts[0] = all
		return
	}
	for i, part := range parts {
		parts[i] = sparseRow{part.index[:0], part.values[:0]}
	}
	for i, term := range all.index {
		if chunk, row := m.locate(term); chunk < len(parts) {
			part := &parts[chunk]
			part.index, part.values = append(part.index, row), append(part.values, all.values[i])
		}
	}
}

// each visits the documents that have terms of a chunk other than the first.
func (d *documents) each(chunk int, visit func(document int, terms sparseRow)) {
	for list := d.nonzeros[chunk]; len(list) > 0; {
		n := int(list[1])
		visit(int(list[0]), sparseRow{list[2:][:n], buffer.View[float32](list[2+n:][:n])})
		list = list[2+2*n:]
	}
	runtime.KeepAlive(d)
}

// vectorOf returns a document's part of documents.vectors or exact, or nil if these are empty.
func vectorOf[T any](vectors []T, document, topics int) []T {
	if len(vectors) == 0 {
		return nil
	}
	return vectors[document*topicmath.Padded(topics):][:topicmath.Padded(topics)]
}

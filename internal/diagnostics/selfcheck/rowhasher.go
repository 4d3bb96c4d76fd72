package selfcheck

import (
	"hash/crc32"
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
)

// RowHasher returns the function that hashes rows for the sketch of a model's training rows, which OfHoldout has made.
// t and columns describe the model's features, and t may be nil. The function leaves out rows of weight 0, and is safe
// for concurrent use.
func RowHasher(t *feature.Transform, columns int64) func(*batch.CSR) []uint32 {
	if e := t.Encoding(); e != nil {
		return func(rows *batch.CSR) []uint32 { return wordHashes(rows, t, e) }
	}
	names := columnNames(t, columns)
	return func(rows *batch.CSR) []uint32 { return rowHashes(rows, names) }
}

// wordHashes is rowHashes for the rows of a user's model. An id counts by its text, since a warm start renumbers them.
func wordHashes(rows *batch.CSR, t *feature.Transform, e *usermodel.Encoding) (hashes []uint32) {
	names := make([]uint64, len(e.Inputs))
	for i, in := range e.Inputs {
		names[i] = linalg.Mix(uint64(crc32.ChecksumIEEE([]byte(in.Name))))
	}
	for row := range rows.Rows() {
		if batch.Weight(rows.Weights, row) <= 0 {
			continue
		}
		var hash uint64
		words := rows.Values[rows.Offsets[row]:]
		for i := range e.Inputs {
			in := &e.Inputs[i]
			for k, word := range words[:in.Words()] {
				if bits := math.Float32bits(word); in.Type == usermodel.ID && isKnownID(bits) {
					word = math.Float32frombits(crc32.ChecksumIEEE(t.IDAt(in.Dictionary, bits)))
				}
				hash += cellHash(names[i]+uint64(k), word)
			}
			words = words[in.Words():]
		}
		hashes = append(hashes, uint32(hash))
	}
	return hashes
}

func isKnownID(word uint32) bool { return word >= usermodel.FirstIDRow && word != usermodel.AbsentWord }

// columnNames returns the hash of each column's name, which unlike its number survives a warm start. Columns are left
// to their numbers if they have no names, or so many that this would take long.
func columnNames(t *feature.Transform, columns int64) (names []uint64) {
	if t != nil && columns <= 1<<20 {
		names = make([]uint64, 0, columns)
		t.Layout().EachName(func(name []byte) { names = append(names, uint64(crc32.ChecksumIEEE(name))) })
	}
	return names
}

// rowHashes returns a hash of the label and the features of each row that has a weight.
func rowHashes(rows *batch.CSR, names []uint64) []uint32 {
	const spanRows = 4096
	spans := make([][]uint32, 1+rows.Rows()/spanRows)
	parallel.Spans(rows.Rows(), spanRows, len(rows.Values), func(lo, hi int) {
		var hashes []uint32
		for row := lo; row < hi; row++ {
			hash := linalg.Mix(uint64(math.Float32bits(rows.Labels[row])))
			for at := rows.Offsets[row]; at < rows.Offsets[row+1]; at++ {
				name := uint64(rows.Columns[at])
				if name < uint64(len(names)) {
					name = names[name]
				}
				hash += cellHash(name, rows.Values[at])
			}
			if batch.Weight(rows.Weights, row) > 0 {
				hashes = append(hashes, uint32(hash))
			}
		}
		spans[lo/spanRows] = hashes
	})
	return slices.Concat(spans...)
}

func cellHash(column uint64, value float32) uint64 {
	return linalg.Mix(column ^ uint64(math.Float32bits(value))<<32)
}

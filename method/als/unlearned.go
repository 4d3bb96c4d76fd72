package als

import (
	"encoding/binary"
	"path/filepath"
	"slices"

	"parley/internal/artifact"
	"parley/internal/linalg"
)

// ItemSummary describes the item factors of a saved model.
type ItemSummary struct {
	SumSquares float64 // of all factors
	// Unlearned counts the items whose factors are all 0, although some user has had them. That happens if all their
	// events were held out. An item whose rows all have the weight 0 has no events, and is not counted.
	Unlearned int
}

// SummarizeItems reads a saved model in pieces, so it takes only a byte of memory for each item.
func SummarizeItems(stored *artifact.Model) (ItemSummary, error) {
	sum, zero, err := scanFactors(stored)
	if err != nil || !slices.Contains(zero, true) {
		return ItemSummary{SumSquares: sum}, err
	}
	users, err := artifact.OpenTensors(filepath.Join(stored.Dir(), usersFile))
	if err != nil {
		return ItemSummary{}, err
	}
	defer users.Close() // the error does not matter, since the file was only read
	counter := &seenCounter{wanted: zero}
	for _, tensor := range users.Tensors() {
		if tensor.Name == "seen" {
			err = users.CopyData(counter, tensor)
		}
	}
	return ItemSummary{SumSquares: sum, Unlearned: counter.found}, err
}

// scanFactors returns the sum of the squares of the item factors, and for each item whether they are all 0.
func scanFactors(stored *artifact.Model) (sum float64, zero []bool, err error) {
	const pieceItems = 1024
	file, err := stored.Params()
	if err != nil {
		return 0, nil, err
	}
	defer file.Close() // the error does not matter, since the file was only read
	items := int(stored.Columns)
	rank := stored.Sizes().Factors
	piece := make([]float32, pieceItems*rank)
	for len(zero) < items {
		piece = piece[:min(pieceItems, items-len(zero))*rank]
		if err := file.ReadFloat32(piece, "factors", int64(len(zero)*rank)); err != nil {
			return 0, nil, err
		}
		for factors := range slices.Chunk(piece, rank) {
			squares := linalg.SumSquares(factors)
			sum += squares
			zero = append(zero, squares == 0)
		}
	}
	return sum, zero, nil
}

// seenCounter counts how many of some items occur in the tensor seen, which is written to it in whole elements.
type seenCounter struct {
	wanted []bool // by item; an item is removed when it is found
	found  int
}

func (c *seenCounter) Write(data []byte) (int, error) {
	for element := range slices.Chunk(data, 4) {
		item := int(binary.LittleEndian.Uint32(element))
		if item < len(c.wanted) && c.wanted[item] {
			c.wanted[item] = false
			c.found++
		}
	}
	return len(data), nil
}

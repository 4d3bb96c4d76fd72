package datashard

import (
	"math"
	"slices"
	"strconv"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// A cell of a csv file can hold a vector, such as [0.1, 0.2]. Its elements become columns that all have the position
// of that cell, and rowParser.splitVectors takes it apart.

// vectorInCells returns the length of the vector as which a column of text is read, or 0. It is that of the model,
// or else that of the first file in which the column has vectors.
func (hr *headReader) vectorInCells(name string, measured []*fileHeader) int {
	length := hr.policy.model().VectorLength(name)
	first := slices.IndexFunc(measured, func(f *fileHeader) bool { return f.Lengths[name] > 0 })
	if length == 0 && first >= 0 && hr.policy.wantsVector(name) {
		return measured[first].Lengths[name]
	}
	return length
}

// withElements returns the header with the elements in place of each column that is read as a vector. measured are the
// headers of the dataset that have Lengths.
func (hr *headReader) withElements(h *fileHeader, measured []*fileHeader) *fileHeader {
	e := *h
	e.Names, e.Positions, e.Unpacked.Vectors, e.Unpacked.Kinds = nil, nil, map[string]int{}, map[string]string{}
	for i, name := range h.Names {
		length := hr.vectorInCells(name, measured)
		if length == 0 || slices.ContainsFunc(h.Names, func(n string) bool { return table.VectorOf(n) == name }) {
			e.Names, e.Positions = append(e.Names, name), append(e.Positions, h.Positions.of(i))
			continue
		}
		for k := range length {
			e.Names, e.Positions = append(e.Names, table.Element(name, k)), append(e.Positions, h.Positions.of(i))
			e.Unpacked.Vectors[name], e.Unpacked.Kinds[table.Element(name, k)] = length, string(cell.AsNumber)
		}
	}
	if len(e.Unpacked.Vectors) == 0 || !hr.stored.quotes {
		return h
	}
	return &e
}

// splitVectors gives the elements of vectors in a batch of csv cells their numbers, in place of the text of the whole
// vector. name gives the name of a column, and lengths has that of each vector. declare also sets Column.Declared.
func splitVectors(b *table.Batch, name func(column int) string, lengths map[string]int, declare bool) {
	var vectors []float64 // row by row
	last, declared := "", table.Undeclared
	for i := range b.Columns {
		c, vector := &b.Columns[i], table.VectorOf(name(i))
		if lengths[vector] == 0 {
			continue
		}
		if vector != last {
			last, vectors = vector, parseVectors(b, c, vector, lengths[vector])
			if declare {
				declared = declaredByVectors(c, b.Rows)
			}
		}
		c.Declared = declared
		element, _ := strconv.Atoi(name(i)[len(vector)+1:]) // VectorOf has found the digits
		c.Kind, c.Numbers = table.Number, buffer.Resize(c.Numbers, b.Rows)
		for row := range c.Numbers {
			c.Numbers[row] = vectors[row*lengths[vector]+element]
			c.Missing[row] = math.IsNaN(c.Numbers[row])
		}
	}
}

// parseVectors returns the vectors of a column one after another. The elements of missing and bad ones are NaN.
func parseVectors(b *table.Batch, c *table.Column, name string, length int) []float64 {
	all := slices.Repeat([]float64{math.NaN()}, b.Rows*length)
	for row := range b.Rows {
		vector, err := cell.AppendVector(all[row*length:][:0:length], c.Cell(row))
		if err != nil {
			b.Bad.Mark(row, "number", table.WhyNoVector(name, err))
		} else if len(vector) > 0 && len(vector) != length {
			b.Bad.Mark(row, table.BadLength, table.WhyBadLength(name, len(vector), length))
		}
	}
	return all
}

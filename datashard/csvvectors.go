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
func (l *Listing) vectorInCells(name string, measured []*fileLayout) int {
	length := l.model().VectorLength(name)
	first := slices.IndexFunc(measured, func(f *fileLayout) bool { return f.Lengths[name] > 0 })
	if length == 0 && first >= 0 && l.wantsVector(name) {
		return measured[first].Lengths[name]
	}
	return length
}

// withElements returns the header with the elements in place of each column that is read as a vector. measured are the
// layouts of the dataset that have Lengths.
func (l *Listing) withElements(h *fileHeader, measured []*fileLayout) *fileHeader {
	e := *h
	e.Names, e.Positions, e.Unpacked.Vectors, e.Unpacked.Kinds = nil, nil, map[string]int{}, map[string]string{}
	for i, name := range h.Names {
		length := l.vectorInCells(name, measured)
		if length == 0 || slices.ContainsFunc(h.Names, func(n string) bool { return table.VectorOf(n) == name }) {
			e.Names, e.Positions = append(e.Names, name), append(e.Positions, h.Positions.of(i))
			continue
		}
		for k := range length {
			e.Names, e.Positions = append(e.Names, table.Element(name, k)), append(e.Positions, h.Positions.of(i))
			e.Unpacked.Vectors[name], e.Unpacked.Kinds[table.Element(name, k)] = length, string(cell.AsNumber)
		}
	}
	if len(e.Unpacked.Vectors) == 0 || !l.stored.quotes {
		return h
	}
	return &e
}

// splitVectors gives the wanted elements of vectors their numbers, in place of the text of the whole vector.
func (r *rowParser) splitVectors(want []int, lengths map[string]int) {
	var vectors []float64 // row by row
	last, declared := "", table.Undeclared
	for i, column := range want {
		c, vector := &r.table.Columns[i], table.VectorOf(r.names[column])
		if lengths[vector] == 0 {
			continue
		}
		if vector != last {
			last, vectors = vector, r.parseVectors(c, vector, lengths[vector])
			declared = r.declaredByVectors(c)
		}
		c.Declared = declared
		element, _ := strconv.Atoi(r.names[column][len(vector)+1:]) // VectorOf has found the digits
		c.Kind, c.Numbers = table.Number, buffer.Resize(c.Numbers, r.table.Rows)
		for row := range c.Numbers {
			c.Numbers[row] = vectors[row*lengths[vector]+element]
			c.Missing[row] = math.IsNaN(c.Numbers[row])
		}
	}
}

// parseVectors returns the vectors of a column one after another. The elements of missing and bad ones are NaN.
func (r *rowParser) parseVectors(c *table.Column, name string, length int) []float64 {
	all := slices.Repeat([]float64{math.NaN()}, r.table.Rows*length)
	for row := range r.table.Rows {
		vector, err := cell.AppendVector(all[row*length:][:0:length], c.Cell(row))
		if err != nil {
			r.table.Bad.Mark(row, "number", table.WhyNoVector(name, err))
		} else if len(vector) > 0 && len(vector) != length {
			r.table.Bad.Mark(row, table.BadLength, table.WhyBadLength(name, len(vector), length))
		}
	}
	return all
}

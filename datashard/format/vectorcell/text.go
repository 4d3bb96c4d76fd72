package vectorcell

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// A cell of a csv file can hold a vector, such as [0.1, 0.2]. Its elements become columns that all have the position
// of that cell, and Split takes it apart.

// Split gives the elements of vectors in a batch of csv cells their numbers, in place of the text of the whole
// vector. name gives the name of a column, and lengths has that of each vector. declare also sets Column.Declared.
func Split(b *table.Batch, name func(column int) string, lengths map[string]int, declare bool) {
	var vectors []float64 // row by row
	last := ""
	declared := table.Undeclared
	for i := range b.Columns {
		c := &b.Columns[i]
		vector := table.VectorOf(name(i))
		if lengths[vector] == 0 {
			continue
		}
		if vector != last {
			last = vector
			vectors = parseVectors(b, c, vector, lengths[vector])
			if declare {
				declared = declaredByVectors(c, b.Rows)
			}
		}
		c.Declared = declared
		element, _ := strconv.Atoi(name(i)[len(vector)+1:]) // VectorOf has found the digits
		c.Kind = table.Number
		c.Numbers = buffer.Resize(c.Numbers, b.Rows)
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

// declaredByVectors says how the numbers in a csv column of vectors are written, which their float64 no longer shows.
func declaredByVectors(c *table.Column, rows int) table.Declared {
	declared := table.Undeclared
	for row := range rows {
		switch text := c.Cell(row); {
		case c.IsMissing(row) || !bytes.ContainsAny(text, "0123456789"):
		case bytes.ContainsAny(text, ".eEfF"): // f is for inf
			return table.Floats
		default:
			declared = table.Integers
		}
	}
	return declared
}

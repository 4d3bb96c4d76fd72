package onnx

import (
	"math"
	"slices"

	"parley/internal/feature"
)

// slot holds the rows' values in a run of consecutive model columns, in one of two forms. In a dense slot, value is a
// matrix [rows, columns]. In a one-hot slot, position says which column each row has, and value is its value there, or
// "" for 1. The positions after the last column stand for the patterns of averages, and a final one has no effect.
type slot struct {
	first, columns  int
	value, position string
	averages        feature.Averages
	moved           []int // the columns that count as 0, since other slots have them
}

func (s *slot) has(column int) bool { return s.first <= column && column < s.first+s.columns }

// parameters selects a vector for each column.
type parameters struct {
	width int
	of    func(column int) []float32
}

// table returns a matrix with the parameter vector of each position, or of each column of a dense slot. The vector of a
// pattern of averages is that of the columns that it covers, reduced with combine and multiplied by the pattern's
// share.
func (s *slot) table(p parameters, combine func(total, x float64) float64) message {
	var rows []float32
	for i := range s.columns {
		rows = append(rows, p.of(s.first+i)...)
		if slices.Contains(s.moved, s.first+i) {
			clear(rows[i*p.width:])
		}
	}
	for _, pattern := range s.averages.Patterns() {
		share := float64(s.averages.Share(pattern))
		for k := range p.width {
			total := 0.0
			for _, cell := range s.averages.Cells[pattern] {
				total = combine(total, float64(rows[int(cell)*p.width+k]))
			}
			rows = append(rows, float32(total*share))
		}
	}
	if s.position != "" {
		rows = append(rows, make([]float32, p.width)...)
	}
	return tensor(rows, int64(len(rows)/p.width), int64(p.width))
}

func sum(a, b float64) float64 { return a + b }

func rootSumOfSquares(a, b float64) float64 { return math.Sqrt(float64(a*a) + float64(b*b)) }

// times returns the matrix product of a slot and its table, as doubles.
func (g *graph) times(s slot, table message) string {
	switch {
	case s.position == "" && s.columns > 1:
		return g.op("MatMul", s.value, g.cast(table, doubleType))
	case s.position == "":
		return g.op("Mul", s.value, g.cast(table, doubleType))
	}
	rows := g.cast(g.op("Flatten", g.op("Gather", table, s.position)), doubleType)
	if s.value == "" {
		return rows
	}
	return g.op("Mul", s.value, rows)
}

// column returns the rows' values in one column of a slot.
func (g *graph) column(s slot, column int) string {
	if s.position == "" {
		return g.opWith("Gather", intAttribute("axis", 1), s.value, vector([]int64{int64(column - s.first)}))
	}
	unit := make([]float32, s.columns)
	unit[column-s.first] = 1
	return g.times(s, s.table(parameters{1, func(c int) []float32 { return unit[c-s.first:][:1] }}, sum))
}

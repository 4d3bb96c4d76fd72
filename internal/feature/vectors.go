package feature

import "parley/internal/rows/table"

// VectorRule describes an input that is a vector. Each of its elements is a column, and a feature of its own.
type VectorRule struct {
	Length int `json:"length"`
	// Whole says that the job names the vector itself or infers it, so that reports and exports show it as one feature.
	Whole bool `json:"whole,omitempty"`
}

// VectorLength returns the length that a vector must have, or 0 if the model has none of that name. t may be nil.
func (t *Transform) VectorLength(name string) int {
	if t == nil {
		return 0
	}
	return t.def.Config.Vectors[name].Length
}

// WholeVector returns the vector as which reports show an input column, or "". t may be nil.
func (t *Transform) WholeVector(column string) string {
	if t == nil {
		return ""
	}
	return t.def.Config.WholeVector(column)
}

// WholeVector returns the vector that a column is an element of, if the job names that vector itself, or else "".
func (r *Config) WholeVector(column string) string {
	if vector := table.VectorOf(column); r.Vectors[vector].Whole {
		return vector
	}
	return ""
}

// VectorColumns returns the name of the whole vector to which each of some columns of the model belongs. l may be nil.
func (l *Layout) VectorColumns() map[uint32]string {
	vectors := map[uint32]string{}
	for _, s := range l.Spans() {
		for column, vector := s.First, l.def.Config.WholeVector(s.Column); vector != "" && column < s.End; column++ {
			vectors[column] = vector
		}
	}
	return vectors
}

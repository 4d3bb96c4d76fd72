package custom

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
)

// Batch is some rows of the data, with the current parameters. It and its slices are valid only during the call that gets
// it. Its methods panic for a name that the batch does not have, which fails the job with the caller's file and line.
type Batch struct {
	Rows int
	// Training says that gradients are wanted, and that dropout and the like apply.
	Training bool
	// Rand is seeded from the job, the round and the worker, so that a batch that is computed again gives the same bits.
	Rand *rand.Rand

	columns map[string]*column
	tables  map[string]*Array
	tensors map[string]*Array
}

// column is an input or a label. Its memory is reused by the next batch.
type column struct {
	present   bool
	length    int
	isInteger bool
	floats    []float32 // of integers, it is empty until Floats converts them
	integers  []int64
}

// Has reports whether the batch has a column. It lacks the labels in prediction, and optional columns that the data lacks.
func (b *Batch) Has(name string) bool { return b.columns[name] != nil && b.columns[name].present }

// Length returns the number of values that each row has in a column of vectors or lists, or 0 for single values.
func (b *Batch) Length(name string) int { return b.column(name).length }

// Floats returns a column of numbers or vectors, row after row. Missing numbers are NaN. Integers are converted.
func (b *Batch) Floats(name string) []float32 {
	c := b.column(name)
	if c.isInteger && len(c.floats) == 0 {
		for _, n := range c.integers {
			c.floats = append(c.floats, float32(n))
		}
	}
	return c.floats
}

// Integers returns a column of integers, ids or lists of them, row after row. Lists are padded on the left with 0.
//
// The ids of a column in model.tables are rows of [Batch.Table]. They are renumbered for each batch, so they may only be
// looked up, or compared with 0 or with each other.
func (b *Batch) Integers(name string) []int64 {
	c := b.column(name)
	if !c.isInteger {
		panic(fmt.Sprintf("the column %q has numbers and not integers: use Floats, or name it in model.tables if it has ids", name))
	}
	return c.integers
}

func (b *Batch) column(name string) *column {
	c := find(b.columns, "column", name)
	if !c.present {
		panic(fmt.Sprintf("this batch has no column %q: prediction has no labels, and an optional column needs Has", name))
	}
	return c
}

// Table returns the rows of a table that the batch uses, as a matrix. Row 0 is that of padding and missing ids.
func (b *Batch) Table(name string) *Array { return find(b.tables, "table", name) }

// Tensor returns a dense tensor.
func (b *Batch) Tensor(name string) *Array { return find(b.tensors, "tensor", name) }

func find[T any](all map[string]*T, kind, name string) *T {
	found := all[name]
	if found == nil {
		panic(fmt.Sprintf("the model's description has no %s %q: it has %q", kind, name, slices.Sorted(maps.Keys(all))))
	}
	return found
}

// Array is a table or a tensor during one batch.
type Array struct {
	Shape []int
	// Values are in row-major order. Only changes of a buffer in training have an effect.
	Values []float32
	// Gradient is like Values, and starts at zero. It is empty outside training, and for buffers and frozen tensors.
	Gradient []float32
}

// Row returns the values of a row of a matrix.
func (a *Array) Row(i int64) []float32 { return a.row(a.Values, i) }

// GradientRow returns the gradient of a row of a matrix. Add to it, since an id may occur several times in a batch.
func (a *Array) GradientRow(i int64) []float32 { return a.row(a.Gradient, i) }

func (a *Array) row(values []float32, i int64) []float32 {
	if len(a.Shape) == 0 || i < 0 || i >= int64(a.Shape[0]) {
		panic(fmt.Sprintf("an array of the shape %v has no row %d: a table's rows are the ids of its columns in model.tables",
			a.Shape, i))
	}
	width := int64(len(values) / a.Shape[0])
	return values[i*width : (i+1)*width : (i+1)*width]
}

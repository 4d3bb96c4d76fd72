package graph

import (
	"fmt"
	"slices"

	"gorgonia.org/gorgonia"
	"gorgonia.org/tensor"

	"parley/custom"
)

// Graph gives a Network the nodes from which it builds. Like those of [custom.Batch], its methods panic for unknown names.
type Graph struct {
	Expr     *gorgonia.ExprGraph
	Rows     int  // of the batches that the graph computes
	Training bool // says that dropout and the like apply

	batch   *custom.Batch // gives the shapes while the graph is built
	leaves  []*leaf       // in the order of their creation, which is that in which they draw random numbers
	named   map[string]*gorgonia.Node
	updates map[string]*gorgonia.Node
}

// leaf is a node whose values come from the batch.
type leaf struct {
	node *gorgonia.Node
	fill func(b *custom.Batch, values []float32)
	// addGradient adds the node's gradient to that of its table or parameter. It is nil for other leaves.
	addGradient func(b *custom.Batch, gradient []float32)
}

func newGraph(b *custom.Batch) *Graph {
	return &Graph{
		Expr:     gorgonia.NewGraph(),
		Rows:     b.Rows,
		Training: b.Training,
		batch:    b,
		named:    map[string]*gorgonia.Node{},
		updates:  map[string]*gorgonia.Node{},
	}
}

// add returns the node of a new leaf, or that of an earlier one with the name.
func (g *Graph) add(name string, shape []int, l leaf) *gorgonia.Node {
	if node := g.named[name]; node != nil {
		return node
	}
	if len(shape) == 0 {
		l.node = gorgonia.NewScalar(g.Expr, tensor.Float32, gorgonia.WithName(name))
	} else {
		l.node = gorgonia.NewTensor(g.Expr, tensor.Float32, len(shape), gorgonia.WithShape(shape...), gorgonia.WithName(name))
	}
	g.leaves = append(g.leaves, &l)
	g.named[name] = l.node
	return l.node
}

// shapeOf returns the shape of a column, followed by further dimensions.
func (g *Graph) shapeOf(column string, further ...int) []int {
	shape := []int{g.Rows}
	if length := g.batch.Length(column); length > 0 {
		shape = append(shape, length)
	}
	return append(shape, further...)
}

// Has reports whether the batches have an optional column.
func (g *Graph) Has(column string) bool { return g.batch.Has(column) }

// Column returns a column of numbers as a vector with the shape (rows), or one of vectors as a matrix (rows, length).
func (g *Graph) Column(name string) *gorgonia.Node {
	fill := func(b *custom.Batch, values []float32) { copy(values, b.Floats(name)) }
	return g.add("column "+name, g.shapeOf(name), leaf{fill: fill})
}

// OneHot returns a column of integers from 0 to classes-1 as a matrix (rows, classes), with a single 1 in each row.
func (g *Graph) OneHot(column string, classes int) *gorgonia.Node {
	fill := func(b *custom.Batch, values []float32) {
		for row, class := range b.Integers(column) {
			if class < 0 || class >= int64(classes) {
				panic(fmt.Sprintf("the column %q has the value %d, but OneHot was given the classes 0 to %d", column, class, classes-1))
			}
			values[row*classes+int(class)] = 1
		}
	}
	return g.add(fmt.Sprintf("%d classes of %s", classes, column), g.shapeOf(column, classes), leaf{fill: fill})
}

// Tensor returns a parameter, a buffer or a frozen tensor, with the shape of its description.
func (g *Graph) Tensor(name string) *gorgonia.Node {
	l := leaf{fill: func(b *custom.Batch, values []float32) { copy(values, b.Tensor(name).Values) }}
	if len(g.batch.Tensor(name).Gradient) > 0 {
		l.addGradient = func(b *custom.Batch, gradient []float32) { addScaled(b.Tensor(name).Gradient, 1, gradient) }
	}
	return g.add("tensor "+name, g.batch.Tensor(name).Shape, l)
}

// Lookup returns the rows of a table for the ids of a column. Its shape is (rows, width), or (rows, length, width) for
// a column of lists.
func (g *Graph) Lookup(table, column string) *gorgonia.Node {
	width := g.batch.Table(table).Shape[1]
	each := func(b *custom.Batch, visit func(at int, id int64, weight float32)) {
		for i, id := range b.Integers(column) {
			visit(i*width, id, 1)
		}
	}
	return g.gather(fmt.Sprintf("rows of %q for %q", table, column), table, g.shapeOf(column, width), each)
}

// Mean returns the mean of a table's rows for each list of ids in a column, as a matrix (rows, width). It leaves out the
// padding, and is 0 for an empty list.
func (g *Graph) Mean(table, column string) *gorgonia.Node {
	width := g.batch.Table(table).Shape[1]
	length := max(1, g.batch.Length(column))
	each := func(b *custom.Batch, visit func(at int, id int64, weight float32)) {
		for row := range b.Rows {
			ids := b.Integers(column)[row*length : (row+1)*length]
			count := 0
			for _, id := range ids {
				count += int(min(id, 1))
			}
			for _, id := range ids {
				if id != 0 {
					visit(row*width, id, 1/float32(count))
				}
			}
		}
	}
	return g.gather(fmt.Sprintf("mean of %q for %q", table, column), table, []int{g.Rows, width}, each)
}

// terms visits the rows of a table that are summed into a node, each with its position in the node and its weight.
type terms func(b *custom.Batch, visit func(at int, id int64, weight float32))

// gather adds a leaf of table rows. They are gathered outside the graph, whose shapes must not depend on the number of
// distinct ids in a batch.
func (g *Graph) gather(name, table string, shape []int, each terms) *gorgonia.Node {
	width := shape[len(shape)-1]
	return g.add(name, shape, leaf{
		fill: func(b *custom.Batch, values []float32) {
			rows := b.Table(table)
			each(b, func(at int, id int64, weight float32) { addScaled(values[at:], weight, rows.Row(id)) })
		},
		addGradient: func(b *custom.Batch, gradient []float32) {
			rows := b.Table(table)
			each(b, func(at int, id int64, weight float32) { addScaled(rows.GradientRow(id), weight, gradient[at:at+width]) })
		},
	})
}

// Feed returns a node without a gradient, whose values fill computes for each batch. They start at 0. It serves for masks,
// noise from b.Rand, and whatever else is easier in Go than in a graph.
func (g *Graph) Feed(fill func(b *custom.Batch, values []float32), shape ...int) *gorgonia.Node {
	return g.add(fmt.Sprintf("feed %d", len(g.leaves)), slices.Clone(shape), leaf{fill: fill})
}

// Update makes a node the new value of a buffer after each training batch. It does nothing outside training.
func (g *Graph) Update(buffer string, value *gorgonia.Node) {
	old := g.batch.Tensor(buffer)
	if size(value) != len(old.Values) || len(old.Gradient) > 0 {
		panic(fmt.Sprintf("Update needs a tensor with the role Buffer and a node of its shape, and has got %q of the shape %v "+
			"and a node of the shape %v", buffer, old.Shape, value.Shape()))
	}
	if g.Training {
		g.updates[buffer] = value
	}
}

func addScaled(to []float32, factor float32, values []float32) {
	for i, v := range values {
		to[i] += float32(factor * v) // the conversion keeps processors from fusing the operations
	}
}

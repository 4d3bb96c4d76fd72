package onnx

import (
	"fmt"
	"math"
	"math/bits"
	"slices"

	"parley/internal/linalg/buffer"
)

// op adds a node unless the graph has an equal one, and returns the name of its output. An operand is the name of a
// value, or a constant: a tensor, a float64, or an int.
func (g *graph) op(op string, operands ...any) string { return g.opWith(op, nil, operands...) }

// opWith is op with attributes.
func (g *graph) opWith(op string, attributes message, operands ...any) string {
	inputs := buffer.Map(operands, g.nameOf)
	definition := fmt.Sprintf("%s%q%s", op, inputs, attributes)
	return g.once(op, definition, func(name string) { g.node(op, name, attributes, inputs...) })
}

func (g *graph) nameOf(operand any) string {
	switch x := operand.(type) {
	case int:
		return g.nameOf(tensor([]int64{int64(x)}))
	case float64:
		return g.nameOf(tensor([]float64{x}))
	case message:
		return g.once("constant", string(x), func(name string) { g.addConstant(name, x) })
	}
	return operand.(string)
}

// once returns the name of a value, and calls add if it is new.
func (g *graph) once(prefix, definition string, add func(name string)) string {
	if g.known[definition] == "" {
		g.known[definition] = g.unique(fmt.Sprint(prefix, len(g.known)))
		add(g.known[definition])
	}
	return g.known[definition]
}

// unique appends underscores to a name until no input has it.
func (g *graph) unique(name string) string {
	for g.inputNames[name] {
		name += "_"
	}
	return name
}

func (g *graph) cast(x any, dataType int64) string {
	return g.opWith("Cast", intAttribute("to", dataType), x)
}

// round rounds doubles to the precision of float32.
func (g *graph) round(x string) string { return g.cast(g.cast(x, floatType), doubleType) }

// fold combines values from left to right with a binary operator.
func (g *graph) fold(op string, values []string) string {
	result := values[0]
	for _, x := range values[1:] {
		result = g.op(op, result, x)
	}
	return result
}

// search returns how many of some ascending edges are at most x, and 0 for NaN. It is an unrolled binary search.
func (g *graph) search(x string, edges []float64) string {
	padded := slices.Repeat([]float64{math.NaN()}, 1<<bits.Len(uint(max(1, len(edges)))))
	copy(padded[1:], edges)
	table, count := g.nameOf(vector(padded)), g.nameOf(0)
	for step := len(padded) / 2; step > 0; step /= 2 {
		next := g.op("Add", count, step)
		count = g.op("Where", g.op("GreaterOrEqual", x, g.op("Gather", table, next)), next, count)
	}
	return count
}

// lookUp returns the value of x in a dictionary whose keys are an attribute, or the value absent.
func (g *graph) lookUp(x string, keys message, values []int64, absent int) string {
	attributes := slices.Concat(keys, intsAttribute("values_int64s", values), intAttribute("default_int64", int64(absent)))
	return g.opWith("LabelEncoder", attributes, x)
}

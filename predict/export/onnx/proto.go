package onnx

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"parley/internal/artifact"
)

// The numbers of fields and enumerations in this file are those of onnx.proto3.
const (
	irVersion, opset  = 8, 13
	mlDomain, mlOpset = "ai.onnx.ml", 2

	floatType, int64Type, stringType, doubleType = 1, 7, 8, 11 // TensorProto.DataType
	oneInt, manyFloats, manyInts, manyStrings    = 2, 6, 7, 8  // AttributeProto.AttributeType
)

// message is an encoded Protocol Buffers message, or some of its fields. Its methods append a field.
type message []byte

func (m message) number(field protowire.Number, v int64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), uint64(v))
}

func (m message) field(field protowire.Number, content []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), content)
}

func (m message) text(field protowire.Number, texts ...string) message {
	for _, s := range texts {
		m = m.field(field, []byte(s))
	}
	return m
}

// element is the type of a tensor's elements.
type element interface {
	float32 | float64 | int64 | string
}

// tensor returns a TensorProto without a name. Without a shape it is a scalar.
func tensor[T element](values []T, shape ...int64) (t message) {
	for _, n := range shape {
		t = t.number(1, n)
	}
	switch values := any(values).(type) {
	case []string:
		return t.number(2, stringType).text(6, values...)
	case []float32:
		t = t.number(2, floatType)
	case []float64:
		t = t.number(2, doubleType)
	case []int64:
		t = t.number(2, int64Type)
	}
	data, _ := binary.Append(nil, binary.LittleEndian, values) // it never fails for numbers
	return t.field(9, data)
}

func vector[T element](values []T) message { return tensor(values, int64(len(values))) }

// intAttribute returns an attribute as a field of a NodeProto, and so do the three functions below.
func intAttribute(name string, value int64) message {
	return message{}.field(5, message{}.text(1, name).number(3, value).number(20, oneInt))
}

func intsAttribute(name string, values []int64) message {
	a := message{}.text(1, name)
	for _, v := range values {
		a = a.number(8, v)
	}
	return message{}.field(5, a.number(20, manyInts))
}

func floatsAttribute(name string, values []float32) message {
	packed, _ := binary.Append(nil, binary.LittleEndian, values) // it never fails for numbers
	return message{}.field(5, message{}.text(1, name).field(7, packed).number(20, manyFloats))
}

func stringsAttribute(name string, values []string) message {
	return message{}.field(5, message{}.text(1, name).text(9, values...).number(20, manyStrings))
}

// matrixInfo returns the ValueInfoProto of a tensor [rows, columns], of any number of rows.
func matrixInfo(name string, dataType, columns int64) message {
	shape := message{}.field(1, message{}.text(2, "rows")).field(1, message{}.number(1, columns))
	tensorType := message{}.number(1, dataType).field(2, shape)
	return message{}.text(1, name).field(2, message{}.field(1, tensorType))
}

// graph builds a GraphProto.
type graph struct {
	nodes, constants, inputs, outputs message

	inputNames map[string]bool
	known      map[string]string // the names of intermediate values, by their definitions
	usesML     bool              // some node is of mlDomain
}

func (g *graph) addInput(name string, dataType, columns int64, description string) {
	g.inputs = g.inputs.field(11, matrixInfo(name, dataType, columns).text(3, description))
	g.inputNames[name] = true
}

func (g *graph) addOutput(name string, dataType int64, columns int) {
	g.outputs = g.outputs.field(12, matrixInfo(name, dataType, int64(columns)))
}

func (g *graph) addConstant(name string, tensor message) {
	g.constants = g.constants.field(5, tensor.text(8, name))
}

// node adds a node and returns the name of its output, which is its own.
func (g *graph) node(op, name string, attributes message, inputs ...string) string {
	g.several(op, name, []string{name}, attributes, inputs...)
	return name
}

// several adds a node with several outputs.
func (g *graph) several(op, name string, outputs []string, attributes message, inputs ...string) {
	n := message{}.text(1, inputs...).text(2, outputs...).text(3, name).text(4, op)
	if op == "LabelEncoder" || op == "TreeEnsembleRegressor" {
		n, g.usesML = n.text(7, mlDomain), true
	}
	g.nodes = g.nodes.field(1, append(n, attributes...))
}

// encode returns the ModelProto of the graph.
func (g *graph) encode(m *artifact.Model) message {
	model := message{}.number(1, irVersion).text(2, "parley").text(3, m.Parley)
	model = model.field(7, slices.Concat(g.nodes.text(2, "parley"), g.constants, g.inputs, g.outputs))
	model = model.field(8, message{}.text(1, "").number(2, opset))
	if g.usesML {
		model = model.field(8, message{}.text(1, mlDomain).number(2, mlOpset))
	}
	if len(m.Labels) > 0 {
		model = model.field(14, message{}.text(1, "labels").text(2, strings.Join(m.Classes(), "\n")))
		list, _ := json.Marshal(m.Classes()) // of strings; unlike the lines, it can have a class with a line break
		model = model.field(14, message{}.text(1, "labels_json").text(2, string(list)))
	}
	if m.Threshold != nil {
		model = model.field(14, message{}.text(1, "threshold").text(2, fmt.Sprint(*m.Threshold)))
	}
	return model
}

// Package message reads and writes the messages between Parley and a model process (docs/formats/model-process.md).
// A message is a Header, which lists some arrays, followed by the values of those.
//
// Package modelprocess is Parley's side of the exchange, and the public package custom is that of a model in Go. Neither
// a Reader nor a Writer is safe for concurrent use.
package message

import (
	"encoding/json"
	"errors"
	"fmt"
	"unsafe"

	"parley/internal/usermodel"
)

// Version is the version of the protocol. It is the last byte of a message's magic.
const Version = 1

// The file descriptors of a model process. Its standard streams are left to what it prints.
const (
	RequestFD = 3
	ReplyFD   = 4
)

// The limits of a message. Those of names and ranks are also the limits of a saved model.
const (
	MaxHeaderBytes = 2 << 20
	MaxDataBytes   = 16 << 30
	MaxArrays      = 16384
	MaxRank        = 8
	MaxNameBytes   = 256 // without the prefix
)

const (
	magic       = "PMP"
	prefixBytes = 16 // the magic, the version, and the lengths of the header and the data
	// bufferBytes gathers the many small arrays of a batch into few system calls, and still fits a core's cache. Larger
	// arrays pass the buffer by.
	bufferBytes = 256 << 10
)

// ErrMalformed is wrapped by the errors for bytes that are not a valid message.
var ErrMalformed = errors.New("malformed message")

// Type says what a message asks for or answers.
type Type string

// The requests, which Parley sends.
const (
	Start     Type = "start"     // make the model and describe it
	Initial   Type = "initial"   // send the values of all tensors
	Gradients Type = "gradients" // compute a batch's loss and gradients, in training mode
	Loss      Type = "loss"      // compute a batch's loss, in evaluation mode
	Inspect   Type = "inspect"   // check on a batch that a PyTorch module would train as in PyTorch
	Outputs   Type = "outputs"   // compute a batch's outputs, in evaluation mode
	Method    Type = "method"    // name the columns of a method of a PyTorch module
	Trace     Type = "graph"     // record what a PyTorch module computes for Outputs
)

// The replies. A model process sends one for each request.
const (
	Result Type = "result"
	Error  Type = "error"
)

// The name of an array is one of these prefixes and the name that the model uses, or else it is LossName.
const (
	InputPrefix    = "input/"
	TablePrefix    = "table/"
	TensorPrefix   = "tensor/"
	OutputPrefix   = "output/"
	ReportedPrefix = "reported/"
	ConstantPrefix = "constant/"
	LossName       = "loss"
)

// Header is the JSON part of a message.
type Header struct {
	Type Type `json:"type"`
	// Seed is that of the model's initial values in Start, and that of its random numbers in a batch.
	Seed uint64 `json:"seed,omitempty"`
	Rows int    `json:"rows,omitempty"` // of a batch

	// Inspection is set in Inspect.
	Inspection *Inspection `json:"inspection,omitempty"`

	// Method is set in Method, whose Result has Arguments. In Outputs it is called in place of forward.
	Method    string               `json:"method,omitempty"`
	Arguments []usermodel.Argument `json:"arguments,omitempty"`

	// One of Graph and Untraceable is the Result of Trace. The latter completes "since the module ...".
	Graph       *Graph `json:"graph,omitempty"`
	Untraceable string `json:"untraceable,omitempty"`

	// Tables and Columns are those that the job names, in Start.
	Tables  []string `json:"tables,omitempty"`
	Columns []string `json:"columns,omitempty"`
	// Torch is set in Start for Parley's own Python program.
	Torch *Torch `json:"torch,omitempty"`

	// Module and Runtime are the Result of Start.
	Module  *usermodel.Module `json:"module,omitempty"`
	Runtime string            `json:"runtime,omitempty"`

	// Nondeterministic is set in the Result of a batch once the model has used an operation whose results vary.
	Nondeterministic string `json:"nondeterministic,omitempty"`

	// Round is set in Load, and Step in Step. NotFinite is the Result of Step, and Room is in that of Store.
	Round     *Round    `json:"round,omitempty"`
	Step      *StepInfo `json:"step,omitempty"`
	NotFinite string    `json:"not_finite,omitempty"`
	Room      int64     `json:"room,omitempty"`

	Error  string  `json:"error,omitempty"` // the text of an Error
	Full   bool    `json:"full,omitempty"`  // its cause is that the GPU has no memory left
	Arrays []Array `json:"arrays,omitempty"`
}

// Inspection has the settings of a job on which it depends whether a module trains as in PyTorch.
type Inspection struct {
	Single    bool `json:"single"`    // the job has one worker, which takes the optimizer's steps
	Penalizes bool `json:"penalizes"` // it has model.weight_decay or model.l2
	// Targets has the kind of each output in model.targets.
	Targets map[string]string `json:"targets,omitempty"`
}

// Torch says where a PyTorch module is defined.
type Torch struct {
	File string `json:"file"` // relative to the working directory
	Name string `json:"name"`
	// Args are the keyword arguments with which Name is called.
	Args map[string]json.RawMessage `json:"args,omitempty"`
	// Parents is the number of directories above the working directory that are a part of the private copy.
	Parents int `json:"parents,omitempty"`
	// Tables is model.tables, and Read has the columns that data.read makes numbers.
	Tables map[string][]string `json:"tables,omitempty"`
	Read   []string            `json:"read,omitempty"`
	// Methods are those of model.retrieval, whose columns are among the model's arguments.
	Methods []string `json:"methods,omitempty"`
	// Earlier says that the job is of a release up to 0.7.0, and that the module must be described as it was then.
	Earlier bool `json:"earlier,omitempty"`
	// Paths has the user's own path of each file in the working directory, for tracebacks.
	Paths map[string]string `json:"paths,omitempty"`
	// Device and Precision are the job keys of these names.
	Device    string `json:"device,omitempty"`
	Precision string `json:"precision,omitempty"`
}

// DType is the type of the elements of an Array.
type DType string

// The types of elements. All are little-endian.
const (
	Float32 DType = "float32"
	Float64 DType = "float64"
	Int32   DType = "int32"
	Int64   DType = "int64"
)

// Array describes values in row-major order.
type Array struct {
	Name  string  `json:"name"`
	DType DType   `json:"dtype"`
	Shape []int64 `json:"shape"` // empty for a scalar
}

// String returns the name, the type and the shape.
func (a Array) String() string { return fmt.Sprintf("%.300q (%s %v)", a.Name, a.DType, a.Shape) }

// Bytes returns the size of the array's values, or an error if the array exceeds a limit.
func (a *Array) Bytes() (int64, error) {
	var size int64
	switch a.DType {
	case Float32, Int32:
		size = 4
	case Float64, Int64:
		size = 8
	default:
		return 0, fmt.Errorf("array %.64q has the unknown dtype %.16q", a.Name, a.DType)
	}
	if len(a.Shape) > MaxRank {
		return 0, fmt.Errorf("array %.64q has %d dimensions, and may have %d", a.Name, len(a.Shape), MaxRank)
	}
	for _, length := range a.Shape {
		if length < 0 || length > MaxDataBytes/max(size, 1) {
			return 0, fmt.Errorf("array %.64q has the shape %v, which is negative or too large", a.Name, a.Shape)
		}
		size *= length
	}
	return size, nil
}

// Element is a Go type that a DType stands for.
type Element interface {
	float32 | float64 | int32 | int64
}

// bytesOf returns the memory of values. Parley runs only on little-endian processors.
func bytesOf[T Element](values []T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(values))), len(values)*int(unsafe.Sizeof(T(0))))
}

func dtypeOf[T Element]() DType {
	switch any(T(0)).(type) {
	case float32:
		return Float32
	case float64:
		return Float64
	case int32:
		return Int32
	}
	return Int64
}

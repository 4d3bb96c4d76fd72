// Package graph computes the outputs of a PyTorch module in this process, from the steps that the module's process has
// recorded for one shape of batches. A server so saves the call of Python, which costs more than a small batch does.
//
// Compile checks a recorded graph and returns a Program. Package custom runs that, and compares it with the module. The
// results differ from PyTorch's by rounding. A Program is safe for concurrent use.
package graph

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
	"parley/internal/usermodel/modelprocess"
)

const (
	// mostValues bounds a buffer, and the memory of a run. PyTorch is faster for batches of that size.
	mostValues = 1 << 23
	// exactIntegers bounds the integers that a float32 holds exactly.
	exactIntegers = 1 << 24
)

// ErrTooLarge says that a batch of the graph's shape needs too much memory. Smaller ones may not.
var ErrTooLarge = errors.New("the graph is too large")

// Program computes a graph.
type Program struct {
	slots   []slot // by message.Graph.Buffers
	steps   []step
	outputs []message.GraphOutput
	values  int // the memory of a run
}

// slot says where the values of a buffer are.
type slot struct {
	length       int
	constant     []float32
	input, table int // the position in a request, or -1
	offset       int // in the memory of a run, unless it is a constant or a table
}

func (s *slot) isWritable() bool { return s.constant == nil && s.table < 0 }

// step computes an operation on the buffers of a run, and reports whether the result is that of PyTorch.
type step func(r *run) bool

// run is the memory for one batch.
type run struct {
	memory  []float32
	buffers [][]float32
	scratch [mostOperands][]float32
}

var runs = sync.Pool{New: func() any { return new(run) }}

// Compile returns the program for requests with the same inputs and number of rows as the one that was traced. It keeps
// the constants of the trace.
func Compile(t *modelprocess.Trace, traced *modelprocess.Request, tables []usermodel.Table) (*Program, error) {
	p := &Program{outputs: t.Graph.Outputs}
	for _, b := range t.Graph.Buffers {
		s, err := slotOf(b, t.Constants[b.Source], traced, tables)
		if err != nil {
			return nil, err
		}
		p.slots = append(p.slots, s)
	}
	for i, s := range t.Graph.Steps {
		compiled, err := p.compile(s)
		if err != nil {
			return nil, fmt.Errorf("step %d, %.20s: %w", i, s.Op, err)
		}
		p.steps = append(p.steps, compiled)
	}
	for _, o := range p.outputs {
		if !p.hasBuffer(o.Buffer) || p.slots[o.Buffer].length != usermodel.Elements(o.Shape) {
			return nil, fmt.Errorf("the output %.40q does not fill a buffer", o.Name)
		}
	}
	if p.placeBuffers(t.Graph); p.values > mostValues {
		return nil, ErrTooLarge
	}
	return p, nil
}

func (p *Program) hasBuffer(i int) bool { return 0 <= i && i < len(p.slots) }

func slotOf(b message.Buffer, constant []float32, r *modelprocess.Request, tables []usermodel.Table) (slot, error) {
	s := slot{length: b.Length, constant: constant}
	s.input = slices.IndexFunc(r.Inputs, func(in modelprocess.Input) bool {
		return message.InputPrefix+in.Name == b.Source
	})
	s.table = slices.IndexFunc(tables, func(t usermodel.Table) bool { return message.TablePrefix+t.Name == b.Source })
	var fits bool
	switch {
	case b.Length > mostValues:
		return s, ErrTooLarge
	case s.table >= 0:
		fits = b.Length == 0
	case s.input >= 0:
		fits = b.Length == usermodel.Elements(r.Inputs[s.input].Shape)
	case strings.HasPrefix(b.Source, message.ConstantPrefix):
		fits = b.Length == len(constant)
	default:
		fits = b.Source == "" && b.Length > 0
	}
	if !fits {
		return s, fmt.Errorf("the buffer %.40q cannot have %d values", b.Source, b.Length)
	}
	return s, nil
}

// placeBuffers gives each buffer an offset. It reuses those of dead buffers, so that a run stays in the cache.
func (p *Program) placeBuffers(g *message.Graph) {
	lastStep := make([]int, len(p.slots))
	for i, s := range g.Steps {
		for _, v := range s.Operands {
			lastStep[v.Buffer] = i
		}
	}
	for _, o := range g.Outputs {
		lastStep[o.Buffer] = len(g.Steps)
	}
	var live []int // ascending by their offsets
	placed := make([]bool, len(p.slots))
	place := func(b int) {
		s := &p.slots[b]
		if placed[b] || !s.isWritable() {
			return
		}
		at := 0
		for ; at < len(live) && s.offset+s.length > p.slots[live[at]].offset; at++ {
			s.offset = p.slots[live[at]].offset + p.slots[live[at]].length
		}
		live = slices.Insert(live, at, b)
		placed[b] = true
		p.values = max(p.values, s.offset+s.length)
	}
	for b := range p.slots {
		if p.slots[b].input >= 0 {
			place(b)
		}
	}
	for i, s := range g.Steps {
		for _, v := range s.Operands {
			place(v.Buffer)
		}
		live = slices.DeleteFunc(live, func(b int) bool { return lastStep[b] <= i })
	}
	for b := range p.slots {
		place(b)
	}
}

// Run returns the outputs for a request. It returns nil if only the module can tell them: if an integer is too large,
// an id is out of range, or an output is not finite.
func (p *Program) Run(request *modelprocess.Request) []modelprocess.Output {
	r := runs.Get().(*run)
	defer runs.Put(r)
	if !p.load(r, request) {
		return nil
	}
	for _, s := range p.steps {
		if !s(r) {
			return nil
		}
	}
	outputs := make([]modelprocess.Output, len(p.outputs))
	for i, o := range p.outputs {
		if !linalg.Finite(r.buffers[o.Buffer]) {
			return nil
		}
		outputs[i] = modelprocess.Output{Name: o.Name, Shape: o.Shape, Values: slices.Clone(r.buffers[o.Buffer])}
	}
	return outputs
}

// load sets the buffers of a run, and reports whether the inputs fit into them.
func (p *Program) load(r *run, request *modelprocess.Request) bool {
	r.memory = buffer.Resize(r.memory, p.values)
	r.buffers = buffer.Resize(r.buffers, len(p.slots))
	for i := range p.slots {
		switch s := &p.slots[i]; {
		case s.constant != nil:
			r.buffers[i] = s.constant
		case s.table >= 0:
			r.buffers[i] = request.Tables[s.table]
		default:
			r.buffers[i] = r.memory[s.offset:][:s.length]
			if s.input >= 0 && !loadInput(r.buffers[i], &request.Inputs[s.input]) {
				return false
			}
		}
	}
	return true
}

func loadInput(dst []float32, in *modelprocess.Input) bool {
	if len(in.Floats) > 0 {
		copy(dst, in.Floats)
		return true
	}
	for i, x := range in.Integers {
		dst[i] = float32(x)
	}
	return settleIntegers(dst)
}

// settleIntegers replaces -0, which no integer is, and reports whether the integers are certain not to be rounded.
func settleIntegers(integers []float32) bool {
	for i, x := range integers {
		if !(-exactIntegers < x && x < exactIntegers) {
			return false
		}
		integers[i] = float32(int32(x))
	}
	return true
}

package modelprocess

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
)

// Task says what is computed for a batch.
type Task string

// The tasks.
const (
	Gradients = Task(message.Gradients) // the loss and its gradients, in training mode
	Loss      = Task(message.Loss)      // the loss, in evaluation mode
	Outputs   = Task(message.Outputs)   // the outputs, in evaluation mode and without the inputs that are LossOnly
)

// Input is a column of a batch. One of Floats and Integers is set.
type Input struct {
	Name     string
	Shape    []int64 // begins with the rows
	Floats   []float32
	Integers []int64
}

// Request is a batch. Compute does not change or keep it.
type Request struct {
	Task   Task
	Method string // that the task Outputs calls in place of forward, or ""
	Rows   int
	Seed   uint64 // of the model's random numbers, as for dropout
	Inputs []Input
	// Tables has the batch's rows of each of Module.Tables, row-major. Row 0 is padding.
	Tables [][]float32
	// Tensors has the values of Module.Tensors. A nil entry, or a nil slice, keeps the value that the process has last
	// got, or else its initial one.
	Tensors [][]float32
}

// Result is what a batch gives.
type Result struct {
	Loss float64 // the mean over the rows; it may be NaN
	// Reported is set by the task Loss. It has the further numbers that the model returns with its loss, or is nil.
	Reported map[string]float64
	// Tables and Tensors are destinations that the caller provides for the task Gradients, with the lengths of the
	// values. They get the gradients of tables and parameters, and the new values of buffers. Entries of frozen tensors
	// are not used.
	Tables, Tensors [][]float32
	// Outputs is set by the task Outputs, in the model's order. Its memory is reused by the next call.
	Outputs []Output
	// Nondeterministic names an operation of the model that may give other bits each time, or is "".
	Nondeterministic string
}

// Output is something that the model has returned for a batch.
type Output struct {
	Name   string
	Shape  []int64 // the whole shape, whose first dimension need not be the rows
	Values []float32
}

// maxOutputBytes bounds what a reply can make this program allocate.
const maxOutputBytes = 2 << 30

// Initial returns the current values of all of Module.Tensors. They are the initial ones until a Compute sets others.
func (p *Process) Initial(ctx context.Context) ([][]float32, error) {
	values := make([][]float32, len(p.module.Tensors))
	err := p.exchange(ctx, message.Header{Type: message.Initial}, message.Body{}, func(h *message.Header) error {
		r := reply{from: p.reader, arrays: h.Arrays}
		for i, t := range p.module.Tensors {
			values[i] = make([]float32, usermodel.Elements(t.Shape))
			expect(&r, message.TensorPrefix, t.Name, t.Shape, values[i])
		}
		return r.end()
	})
	if err != nil {
		return nil, err
	}
	return values, nil
}

// Compute has the model compute a batch. After an error, the destinations may be partly written.
func (p *Process) Compute(ctx context.Context, r *Request, into *Result) error {
	if err := p.checkLengths(r, into); err != nil {
		return err
	}
	header := message.Header{Type: message.Type(r.Task), Method: r.Method, Rows: r.Rows, Seed: r.Seed}
	return p.exchange(ctx, header, p.bodyOf(r), func(h *message.Header) error {
		into.Nondeterministic = printable(h.Nondeterministic, message.MaxNameBytes)
		if r.Task == Outputs {
			return p.receiveOutputs(h.Arrays, into)
		}
		return p.receiveLoss(h.Arrays, r.Task, into)
	})
}

// Inspect has a PyTorch module run a batch under observation. It returns a ModelError if the module would not train as
// in PyTorch.
func (p *Process) Inspect(ctx context.Context, r *Request, job message.Inspection) error {
	header := message.Header{Type: message.Inspect, Rows: r.Rows, Inspection: &job}
	return p.exchange(ctx, header, p.bodyOf(r), func(h *message.Header) error {
		return (&reply{arrays: h.Arrays}).end()
	})
}

// checkLengths finds mistakes of the caller, for which the model must not be blamed.
func (p *Process) checkLengths(r *Request, into *Result) error {
	m := p.module
	if len(r.Tables) != len(m.Tables) || len(r.Tensors) != 0 && len(r.Tensors) != len(m.Tensors) {
		return fmt.Errorf("a batch has %d tables and %d tensors, and the model has %d and %d",
			len(r.Tables), len(r.Tensors), len(m.Tables), len(m.Tensors))
	}
	if r.Task != Gradients {
		return nil
	}
	for i, t := range m.Tables {
		if i >= len(into.Tables) || len(into.Tables[i]) != len(r.Tables[i]) {
			return fmt.Errorf("the destination for the table %s does not have %d values", t.Name, len(r.Tables[i]))
		}
	}
	for i, t := range m.Tensors {
		n := usermodel.Elements(t.Shape)
		if t.Role != usermodel.Frozen && (i >= len(into.Tensors) || len(into.Tensors[i]) != n) {
			return fmt.Errorf("the destination for the tensor %s does not have %d values", t.Name, n)
		}
	}
	return nil
}

func (p *Process) bodyOf(r *Request) (body message.Body) {
	for _, in := range r.Inputs {
		if len(in.Floats) == 0 && in.Integers != nil {
			message.Add(&body, message.InputPrefix+in.Name, in.Shape, in.Integers)
		} else {
			message.Add(&body, message.InputPrefix+in.Name, in.Shape, in.Floats)
		}
	}
	for i, t := range p.module.Tables {
		message.Add(&body, message.TablePrefix+t.Name, tableShape(t, r.Tables[i]), r.Tables[i])
	}
	p.addTensors(&body, r.Tensors)
	return body
}

// addTensors adds the values of Module.Tensors that are not nil.
func (p *Process) addTensors(body *message.Body, tensors [][]float32) {
	for i, values := range tensors {
		if t := &p.module.Tensors[i]; values != nil {
			message.Add(body, message.TensorPrefix+t.Name, t.Shape, values)
		}
	}
}

func tableShape(t usermodel.Table, values []float32) []int64 {
	return []int64{int64(len(values) / t.Width), int64(t.Width)}
}

func (p *Process) receiveLoss(arrays []message.Array, task Task, into *Result) error {
	r := reply{from: p.reader, arrays: arrays}
	var loss [1]float64
	expect(&r, "", message.LossName, nil, loss[:])
	into.Loss = loss[0]
	if task == Loss {
		into.Reported = r.reported()
		return r.end()
	}
	for i, t := range p.module.Tables {
		expect(&r, message.TablePrefix, t.Name, tableShape(t, into.Tables[i]), into.Tables[i])
	}
	for i, t := range p.module.Tensors {
		if t.Role != usermodel.Frozen {
			expect(&r, message.TensorPrefix, t.Name, t.Shape, into.Tensors[i])
		}
	}
	return r.end()
}

func (p *Process) receiveOutputs(arrays []message.Array, into *Result) error {
	if err := checkOutputs(arrays); err != nil {
		return err
	}
	into.Outputs = slices.Grow(into.Outputs[:0], len(arrays))[:len(arrays)]
	for i, a := range arrays {
		out := &into.Outputs[i]
		n := usermodel.Elements(a.Shape)
		out.Name = strings.TrimPrefix(a.Name, message.OutputPrefix)
		out.Shape = append([]int64{}, a.Shape...)
		out.Values = slices.Grow(out.Values[:0], n)[:n]
		if err := message.Read(p.reader, out.Values); err != nil {
			return err
		}
	}
	return nil
}

func checkOutputs(arrays []message.Array) error {
	var total int64
	seen := make(map[string]bool, len(arrays))
	for _, a := range arrays {
		name, isOutput := strings.CutPrefix(a.Name, message.OutputPrefix)
		if !isOutput || !isLabel(name) {
			return modelErrorf("the model has returned %s as an output: give it a name of 1 to %d printable bytes",
				a, message.MaxNameBytes)
		}
		if seen[name] {
			return modelErrorf("the model has returned two outputs named %q: rename one", name)
		}
		seen[name] = true
		total += 4 * int64(usermodel.Elements(a.Shape))
	}
	if total > maxOutputBytes {
		return modelErrorf("the model's outputs for one batch have %d MB, and may have %d MB: return less, or lower run.batch",
			total>>20, maxOutputBytes>>20)
	}
	return nil
}

// reply reads arrays that must come in a known order. It keeps the first error.
type reply struct {
	from   *message.Reader
	arrays []message.Array // those that are left
	err    error
}

func expect[T message.Element](r *reply, prefix, name string, shape []int64, into []T) {
	switch {
	case r.err != nil:
	case len(r.arrays) == 0:
		r.err = modelErrorf("the model's reply lacks %q", prefix+name)
	case r.arrays[0].Name != prefix+name:
		r.err = modelErrorf("the model's reply has %s where %q is due", r.arrays[0], prefix+name)
	case !slices.Equal(r.arrays[0].Shape, shape):
		r.err = modelErrorf("the model has returned the shape %v for %q, which must have the shape %v",
			r.arrays[0].Shape, prefix+name, shape)
	default:
		r.arrays = r.arrays[1:]
		r.err = message.Read(r.from, into)
	}
}

// reported reads the further numbers of a loss.
func (r *reply) reported() (numbers map[string]float64) {
	for r.err == nil && len(r.arrays) > 0 {
		name, ok := strings.CutPrefix(r.arrays[0].Name, message.ReportedPrefix)
		if !ok {
			break
		}
		if !reportedName.MatchString(name) || slices.Contains([]string{"loss", "rows", "bad_rows"}, name) {
			r.err = modelErrorf("the model's loss returns a number named %.40q: give it another name, of letters, "+
				"digits and _", name)
		}
		var x [1]float32
		expect(r, message.ReportedPrefix, name, nil, x[:])
		if numbers == nil {
			numbers = map[string]float64{}
		}
		numbers[name] = float64(x[0])
	}
	return numbers
}

var reportedName = regexp.MustCompile(`^\w{1,64}$`)

func (r *reply) end() error {
	if r.err == nil && len(r.arrays) > 0 {
		return modelErrorf("the model's reply has %s, which was not asked for", r.arrays[0])
	}
	return r.err
}

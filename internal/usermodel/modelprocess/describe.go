package modelprocess

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
)

const (
	maxTensors   = 4096 // of a saved model, with its tables
	maxArguments = 8192
	maxWidth     = 1 << 16
	// maxDenseBytes bounds the tensors outside the tables, which every process and every trainer holds whole.
	maxDenseBytes = 8 << 30
)

// describe has the process make its model, and checks the description.
func (p *Process) describe(ctx context.Context) error {
	program := &p.pool.program
	start := message.Header{Type: message.Start, Seed: program.Seed, Tables: program.Tables, Columns: program.Columns}
	if program.TorchFile != "" {
		start.Torch = &message.Torch{File: program.TorchFile, Name: program.TorchName, Paths: program.Paths,
			Precision: program.Precision, Args: program.Args, Parents: program.Parents, Tables: program.TableColumns,
			Read: program.Read, Methods: program.Methods, Earlier: program.Earlier}
		if program.OnGPU {
			start.Torch.Device = "cuda"
		}
	}
	return p.exchange(ctx, start, message.Body{}, func(h *message.Header) error {
		if h.Module == nil || len(h.Arrays) > 0 {
			return modelErrorf("the model's first reply must have a module and no arrays (docs/formats/model-process.md)")
		}
		m := normalized(h.Module)
		if err := checkModule(m, program.Tables); err != nil {
			return modelErrorf("%v", err)
		}
		p.module = m
		p.runtime = printable(h.Runtime, message.MaxNameBytes)
		return nil
	})
}

// normalized returns the parts of a module that a process describes, in the form that they have after a round trip
// through JSON. So descriptions can be compared with stored ones.
func normalized(m *usermodel.Module) *usermodel.Module {
	n := &usermodel.Module{Arguments: m.Arguments}
	n.Tables = append(n.Tables, m.Tables...)
	for _, t := range m.Tensors {
		t.Shape = append([]int64{}, t.Shape...)
		n.Tensors = append(n.Tensors, t)
	}
	return n
}

func checkModule(m *usermodel.Module, tables []string) error {
	if n := len(m.Tables) + len(m.Tensors); n > maxTensors {
		return fmt.Errorf("the model has %d tables and tensors, and may have %d: combine small ones", n, maxTensors)
	}
	if err := checkArguments(m.Arguments); err != nil {
		return err
	}
	if err := checkTables(m.Tables, tables); err != nil {
		return err
	}
	if err := checkTensors(m.Tensors); err != nil {
		return err
	}
	isTrained := func(t usermodel.Tensor) bool { return t.Role == usermodel.Parameter && usermodel.Elements(t.Shape) > 0 }
	if len(m.Tables) == 0 && !slices.ContainsFunc(m.Tensors, isTrained) {
		return errors.New("the model has nothing to train: give it a table, or a parameter that is not frozen")
	}
	return checkNames(m)
}

func checkArguments(arguments []usermodel.Argument) error {
	if len(arguments) == 0 {
		return errors.New("the model reads no column: name columns as its arguments")
	}
	if len(arguments) > maxArguments {
		return fmt.Errorf("the model reads %d columns, and may read %d: store numbers as vectors", len(arguments), maxArguments)
	}
	seen := map[string]bool{}
	for _, a := range arguments {
		if !isLabel(a.Name) {
			return fmt.Errorf("the model reads the column %.64q: a name must have 1 to %d printable bytes", a.Name, message.MaxNameBytes)
		}
		if seen[a.Name] {
			return fmt.Errorf("the model names the column %q twice: name it once", a.Name)
		}
		seen[a.Name] = true
	}
	return nil
}

func checkTables(tables []usermodel.Table, wanted []string) error {
	var names []string
	for _, t := range tables {
		// The embeddings of a ModuleDict have one entry together.
		if entry := strings.TrimSuffix(t.Name, "."+t.Column); t.Column == "" || !slices.Contains(names, entry) {
			names = append(names, entry)
		}
		if t.Width < 1 || t.Width > maxWidth {
			return fmt.Errorf("the table %.64q has the width %d, which must be from 1 to %d", t.Name, t.Width, maxWidth)
		}
		if t.Spread < 0 || t.Spread > math.MaxFloat32 || math.Abs(t.Mean) > math.MaxFloat32 {
			return fmt.Errorf("the table %.64q cannot be drawn with the mean %g and the spread %g", t.Name, t.Mean, t.Spread)
		}
	}
	for _, name := range wanted {
		if !slices.Contains(names, name) {
			return fmt.Errorf("model.tables names %q, but the model's tables are %.64q: correct the name", name, names)
		}
	}
	for _, name := range names {
		if !slices.Contains(wanted, name) {
			return fmt.Errorf("the model has the table %.64q: add it to model.tables, with the columns that index it", name)
		}
	}
	byName := func(a, b usermodel.Table) int { return strings.Compare(a.Name, b.Name) }
	if len(names) != len(wanted) || !slices.IsSortedFunc(tables, byName) {
		return fmt.Errorf("the model describes its tables as %q, and must do so in the order %q", names, wanted)
	}
	return nil
}

func checkTensors(tensors []usermodel.Tensor) error {
	var total int64
	for _, t := range tensors {
		if t.Role != usermodel.Parameter && t.Role != usermodel.Buffer && t.Role != usermodel.Frozen {
			return fmt.Errorf("the tensor %.64q has the role %.32q, which must be parameter, buffer or frozen", t.Name, t.Role)
		}
		size, err := (&message.Array{Name: t.Name, DType: message.Float32, Shape: t.Shape}).Bytes()
		if err != nil {
			return fmt.Errorf("the model's %w", err)
		}
		total += size
	}
	if total > maxDenseBytes {
		return fmt.Errorf("the model's dense tensors have %d MB, and may have %d MB: name large embeddings in model.tables",
			total>>20, maxDenseBytes>>20)
	}
	return nil
}

// checkNames checks that the tables and tensors can be saved under their names.
func checkNames(m *usermodel.Module) error {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	var names []string
	for i := range m.Tables {
		names = append(names, m.Tables[i].TensorName())
	}
	for _, t := range m.Tensors {
		names = append(names, t.Name)
	}
	slices.Sort(names)
	for i, name := range names {
		if !isLabel(name) || strings.Trim(name, plain) != "" || name == "__metadata__" {
			return fmt.Errorf("the model's tensor %.300q cannot be saved: rename it with 1 to %d ASCII letters, digits and . _ -",
				name, message.MaxNameBytes)
		}
		if i > 0 && name == names[i-1] {
			return fmt.Errorf("the model has two tensors named %q: rename one", name)
		}
	}
	return nil
}

// isLabel reports whether a name can be that of a column.
func isLabel(name string) bool {
	return name != "" && len(name) <= message.MaxNameBytes && !strings.ContainsFunc(name, unicode.IsControl)
}

// Method returns the arguments of a method of a PyTorch module, but not its outputs. The error is a ModelError if the
// module has no such method.
func (p *Process) Method(ctx context.Context, name string) (*usermodel.Method, error) {
	method := &usermodel.Method{Name: name}
	request := message.Header{Type: message.Method, Method: name}
	err := p.exchange(ctx, request, message.Body{}, func(h *message.Header) error {
		method.Arguments = h.Arguments
		return (&reply{arrays: h.Arrays}).end()
	})
	return method, err
}

//go:build unix

package modelprocess_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/testing/testmodel"
	. "parley/internal/usermodel/modelprocess"
)

func python(t testing.TB) string {
	interpreter := os.Getenv("PARLEY_TEST_PYTHON")
	if interpreter == "" {
		t.Skip("set PARLEY_TEST_PYTHON to a Python with PyTorch")
	}
	return interpreter
}

// torchProgram returns a module of testdata/networks.py, in a copy of that file.
func torchProgram(t testing.TB, name string, tables []string) Program {
	dir := t.TempDir()
	source, err := os.ReadFile("testdata/networks.py")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "networks.py"), source, 0o600))
	paths := map[string]string{"networks.py": "/home/me/networks.py"}
	return Program{Dir: dir, TorchFile: "networks.py", TorchName: name, Python: python(t), Tables: tables, Paths: paths}
}

// torchBatch is a batch of the test model whose label is a number.
func torchBatch(task Task) *Request {
	r := testmodel.Batch(task, 8)
	if click := &r.Inputs[len(r.Inputs)-1]; task != Outputs {
		click.Integers = nil
		click.Floats = []float32{0, 1, 1, 0, 1, 0, 0, 0}
	}
	return r
}

func TestTorch(t *testing.T) {
	t.Parallel()
	program := torchProgram(t, "Mixed", tables)
	var out printed
	pool := poolOf(t, program, Options{Print: out.add})
	var first *Result
	do(t, pool, func(p *Process) {
		if !strings.HasPrefix(p.Runtime(), "PyTorch ") {
			t.Errorf("the runtime is %q", p.Runtime())
		}
		first = compute(t, p, torchBatch(Gradients))
		if files, _ := filepath.Glob(fmt.Sprintf("/dev/shm/*_%d_*", p.PID())); files != nil {
			t.Errorf("if its node were killed, it would leave the shared memory %v", files)
		}
		columns := compute(t, p, torchBatch(Outputs)).Outputs[1]
		if columns.Name != "columns" || !slices.Equal(columns.Shape, []int64{4, 8}) {
			t.Errorf("the second output is %v", columns)
		}
		err := train(t.Context(), p)
		wantInvalid(t, err, "data.read", "binary_cross_entropy_with_logits(")
		_, isModels := errors.AsType[*ModelError](err)
		if !isModels || !regexp.MustCompile(`^/home/me/networks.py:\d+: RuntimeError`).MatchString(err.Error()) {
			t.Errorf("got %v", err)
		}
		if diff := cmp.Diff(first, compute(t, p, torchBatch(Gradients))); diff != "" {
			t.Errorf("the process has kept state: %s", diff)
		}
		testmodel.CheckGradients(t, p, torchBatch(Gradients))
	})
	pool.Close()
	if !slices.Equal(out.all(), []string{"made under the name networks"}) {
		t.Errorf("it has printed %q", out.all())
	}
	if files, _ := os.ReadDir(program.Dir); len(files) != 1 {
		t.Errorf("it has left the files %v", files)
	}

	// The second process lacks numpy, and its directory has a file with the name of a module that the server imports.
	blocker := "import sys\nsys.modules['numpy'] = None\n"
	must(t, os.WriteFile(filepath.Join(program.Dir, "json.py"), []byte("raise SystemExit(1)"), 0o600))
	program.Python = withStartup(t, blocker)
	do(t, poolOf(t, program, Options{}), func(p *Process) {
		if diff := cmp.Diff(first, compute(t, p, torchBatch(Gradients))); diff != "" {
			t.Errorf("another process gives other bits: %s", diff)
		}
	})
}

// withStartup returns an interpreter that first runs some code.
func withStartup(t *testing.T, code string) string {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "sitecustomize.py"), []byte(code), 0o600))
	script := fmt.Sprintf("#!/bin/sh\nPYTHONPATH=%q exec %q \"$@\"\n", dir, python(t))
	must(t, os.WriteFile(filepath.Join(dir, "python"), []byte(script), 0o700))
	return filepath.Join(dir, "python")
}

func TestPythonWithoutTorch(t *testing.T) {
	program := torchProgram(t, "Mixed", tables)
	program.Python = withStartup(t, "import sys\nsys.modules['torch'] = None\n")
	_, err := trainOnce(t.Context(), poolOf(t, program, Options{}))
	wantInvalid(t, err, "cannot import torch", "pip install torch", "model.python")
}

// TestTorchServer runs the tests of the rules for modules. They share one interpreter, since each takes seconds to start.
func TestTorchServer(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"testdata/server_tests.py", "testdata/modules.py"} {
		_, err := os.ReadFile(file) // tells go test that a cached result depends on it
		must(t, err)
	}
	cmd := exec.Command(python(t), "-B", "server_tests.py")
	cmd.Dir = "testdata"
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// BenchmarkCrossNetwork sends all tensors with each batch, as a single worker does. It also reports PyTorch's own time.
func BenchmarkCrossNetwork(b *testing.B) {
	for _, rows := range []int{256, 2048} {
		b.Run(fmt.Sprintf("%dRows", rows), func(b *testing.B) {
			program, request := crossNetwork(b, rows)
			do(b, poolOf(b, program, Options{}), func(p *Process) {
				var err error
				request.Tensors, err = p.Initial(b.Context())
				must(b, err)
				result := compute(b, p, request)
				for b.Loop() {
					must(b, p.Compute(b.Context(), request, result))
				}
			})
			out, err := exec.Command(python(b), "testdata/networks.py", strconv.Itoa(rows), strconv.Itoa(b.N)).Output()
			must(b, err)
			own, err := strconv.ParseFloat(strings.TrimSpace(string(out)), 64)
			must(b, err)
			b.ReportMetric(own, "pytorch-ns/op")
		})
	}
}

func crossNetwork(b *testing.B, rows int) (Program, *Request) {
	const tableRows, width = 200, 16
	r := rand.New(rand.NewPCG(1, 2))
	program := torchProgram(b, "CrossNetwork", nil)
	request := &Request{Task: Gradients, Rows: rows}
	for i := range 26 {
		name := fmt.Sprintf("c%02d", i)
		program.Tables = append(program.Tables, "tables."+name)
		request.Tables = append(request.Tables, testmodel.Normal(r, tableRows*width))
		request.Inputs = append(request.Inputs, testmodel.IDs(r, name, tableRows, rows))
	}
	for i := range 13 {
		request.Inputs = append(request.Inputs, testmodel.Numbers(r, fmt.Sprintf("n%02d", i), rows))
	}
	request.Inputs = append(request.Inputs, testmodel.Numbers(r, "click", rows))
	for _, in := range request.Inputs {
		program.Columns = append(program.Columns, in.Name)
	}
	return program, request
}

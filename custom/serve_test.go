//go:build unix

package custom_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/custom"
	"parley/internal/testing/testmodel"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// variant is the model of the example with further tensors, and with a step before Describe, Loss or Outputs returns.
type variant struct {
	ratings
	describe func(d *custom.Description)
	loss     func(b *custom.Batch)
	outputs  func(b *custom.Batch, out *custom.Output)
}

func (v variant) Describe(s *custom.Setup) (custom.Description, error) {
	d, err := v.ratings.Describe(s)
	d.Tensors = append(d.Tensors, s.Normal("noise", 1, 2), custom.Tensor{Name: "fixed", Role: custom.Frozen},
		custom.Tensor{Name: "count", Role: custom.Buffer})
	if v.describe != nil {
		v.describe(&d)
	}
	return d, err
}

func (v variant) Loss(b *custom.Batch) (float64, error) {
	loss, err := v.ratings.Loss(b)
	if v.loss != nil {
		v.loss(b)
	}
	return loss, err
}

func (v variant) Outputs(b *custom.Batch) ([]custom.Output, error) {
	outputs, err := v.ratings.Outputs(b)
	if v.outputs != nil {
		v.outputs(b, &outputs[0])
	}
	return outputs, err
}

var working = map[string]custom.Model{
	"example": ratings{},
	"stateful": variant{
		describe: func(d *custom.Description) {
			d.Tables[0].Padded = true
			d.Labels = append(d.Labels, "weight")
			d.Optional = []string{"weight"}
		},
		loss: func(b *custom.Batch) {
			b.Tensor("mean").Values[0] = 100
			b.Tensor("count").Values[0]++
			if b.Has("weight") {
				b.Tensor("count").Values[0] += b.Floats("weight")[0]
			}
		},
	},
}

// faulty has models by a pattern for their error.
var faulty = map[string]custom.Model{
	`^\S*serve_test.go:\d+: panic: .*no tensor "maen".*"mean"`: variant{loss: func(b *custom.Batch) { b.Tensor("maen") }},
	`^\S*serve_test.go:\d+: panic: .*has no row 9`:             variant{loss: func(b *custom.Batch) { b.Table("offsets").Row(9) }},
	// The panic is in a library, and the message names its caller.
	`^\S*serve_test.go:\d+: panic: strings: negative`: variant{loss: func(b *custom.Batch) { _ = strings.Repeat("x", -b.Rows) }},

	`"rating" has numbers`:      variant{loss: func(b *custom.Batch) { b.Integers("rating") }},
	`changed the frozen tensor`: variant{loss: func(b *custom.Batch) { b.Tensor("fixed").Values[0]++ }},
	`prediction has no labels`:  variant{outputs: func(b *custom.Batch, _ *custom.Output) { b.Floats("rating") }},
	`"score" has 3 values`:      variant{outputs: func(_ *custom.Batch, out *custom.Output) { out.Shape = []int{2} }},
	`"mean" has 1 values`:       variant{describe: func(d *custom.Description) { d.Tensors[0].Shape = []int{2} }},
	`must be finite`:            variant{describe: func(d *custom.Description) { d.Tensors[0].Values[0] = float32(math.NaN()) }},
	`optional column "age"`:     variant{describe: func(d *custom.Description) { d.Optional = []string{"age"} }},
}

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "model" {
		if model := working[os.Args[2]]; model != nil {
			custom.Serve(model)
		}
		custom.Serve(faulty[os.Args[2]])
	}
	os.Exit(m.Run())
}

func run(t *testing.T, model string, seed uint64, use func(p *modelprocess.Process) error) error {
	self, _ := os.Executable()
	program := modelprocess.Program{Dir: t.TempDir(), Command: []string{self, "model", model}, Tables: []string{"offsets"}, Seed: seed}
	pool := modelprocess.NewPool(program, modelprocess.Options{})
	defer pool.Close()
	return pool.Do(t.Context(), use)
}

func batch() *modelprocess.Request {
	return &modelprocess.Request{
		Task:   modelprocess.Gradients,
		Rows:   3,
		Tables: [][]float32{{0, 0.5}},
		Inputs: []modelprocess.Input{
			{Name: "item", Shape: []int64{3}, Integers: []int64{1, 0, 1}},
			{Name: "rating", Shape: []int64{3}, Floats: []float32{2, 4.5, 5}},
		},
	}
}

func TestExampleHasTheRightGradients(t *testing.T) {
	err := run(t, "example", 0, func(p *modelprocess.Process) error {
		r := batch()
		r.Inputs[1].Floats[2] = 1
		testmodel.CheckGradients(t, p, r)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestBatchesLeaveNoState(t *testing.T) {
	err := run(t, "stateful", 0, func(p *modelprocess.Process) error {
		arguments := []usermodel.Argument{
			{Name: "item"},
			{Name: "rating", LossOnly: true},
			{Name: "weight", LossOnly: true, Optional: true},
		}
		if !slices.Equal(p.Module().Arguments, arguments) || !strings.Contains(p.Runtime(), runtime.GOARCH) {
			t.Errorf("the model reads %v on %q", p.Module().Arguments, p.Runtime())
		}
		for _, weight := range []int64{5, 7, 0} {
			r := batch()
			if weight != 0 {
				r.Inputs = append(r.Inputs, modelprocess.Input{Name: "weight", Shape: []int64{3}, Integers: []int64{weight, 0, 0}})
			}
			got := testmodel.Destinations(p.Module(), r)
			if err := p.Compute(t.Context(), r, got); err != nil {
				return err
			}
			// The residuals are 1.5, -1.5 and -1.5, and the second is that of the padding.
			want := &modelprocess.Result{Loss: 2.25, Tables: [][]float32{{0, 0}}}
			want.Tensors = [][]float32{{-1}, {0, 0}, nil, {float32(1 + weight)}}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Error(diff)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestInitialValuesFollowTheSeed(t *testing.T) {
	var noise []string
	for _, seed := range []uint64{1, 1, 2} {
		err := run(t, "stateful", seed, func(p *modelprocess.Process) error {
			values, err := p.Initial(t.Context())
			noise = append(noise, fmt.Sprint(values))
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if noise[0] != noise[1] || noise[0] == noise[2] {
		t.Errorf("the seeds 1, 1 and 2 give %v", noise)
	}
}

func TestFaultyModels(t *testing.T) {
	for pattern := range faulty {
		err := run(t, pattern, 0, func(p *modelprocess.Process) error {
			r := batch()
			result := testmodel.Destinations(p.Module(), r)
			if err := p.Compute(t.Context(), r, result); err != nil {
				return err
			}
			r.Task = modelprocess.Outputs
			r.Inputs = r.Inputs[:1]
			return p.Compute(t.Context(), r, result)
		})
		if _, ok := errors.AsType[*modelprocess.ModelError](err); !ok || !regexp.MustCompile(pattern).MatchString(err.Error()) {
			t.Errorf("got %v, want %s", err, pattern)
		}
	}
}

func TestProgramThatIsRunByHandSaysWhatItIs(t *testing.T) {
	self, _ := os.Executable()
	out, err := exec.Command(self, "model", "example").CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 2 || !strings.Contains(string(out), "model.command") {
		t.Errorf("got %v: %s", err, out)
	}
}

func TestPackageLinksNothingElse(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}", ".").Output()
	want := []string{"parley/internal/usermodel", "parley/internal/usermodel/message", "parley/custom"}
	if got := strings.Fields(string(out)); err != nil || !slices.Equal(got, want) {
		t.Errorf("the package links %v (%v)", got, err)
	}
}

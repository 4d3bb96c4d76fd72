package custom

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/usermodel/message"
	"parley/internal/usermodel/modelprocess"
)

// identityTrace is the graph that returns the input x of two rows.
var identityTrace = &modelprocess.Trace{Graph: &message.Graph{
	Buffers: []message.Buffer{{Source: "input/x", Length: 2}},
	Outputs: []message.GraphOutput{{Name: "y", Shape: []int64{2}}},
}}

// graphLoad sends the numbers up to 1,000 to a module with a trace. It returns those that have got a wrong answer.
func graphLoad(t *testing.T, trace *modelprocess.Trace, f func(float32) float32) (wrong []float32, calls, stops int) {
	synctest.Test(t, func(t *testing.T) {
		g := newGraphs(nil)
		g.trace = func(context.Context, *modelprocess.Request) (*modelprocess.Trace, error) { return trace, nil }
		g.now = time.Now
		g.stopped = func(string, string) { stops++ }
		g.module = func(_ context.Context, r *modelprocess.Request) ([]modelprocess.Output, error) {
			calls++
			time.Sleep(time.Millisecond)
			y := f(r.Inputs[0].Floats[0])
			return []modelprocess.Output{{Name: "y", Shape: []int64{2}, Values: []float32{y, y}}}, nil
		}
		for i := range 1000 {
			x := float32(i + 1)
			inputs := []modelprocess.Input{{Name: "x", Shape: []int64{2}, Floats: []float32{x, x}}}
			got, err := g.outputs(t.Context(), &modelprocess.Request{Rows: 2, Inputs: inputs}, []bool{false})
			if err != nil || got[0].Values[0] != f(x) {
				wrong = append(wrong, x)
			}
			g.running.Wait()
		}
	})
	return wrong, calls, stops
}

func TestAGraphTakesOverFromTheModule(t *testing.T) {
	wrong, calls, stops := graphLoad(t, identityTrace, func(x float32) float32 { return x })
	if wrong != nil || calls > 50 || stops > 0 {
		t.Errorf("there were %d calls and %d stops, and wrong answers for %v", calls, stops, wrong)
	}
}

func TestTheModuleAnswersIfItsGraphIsRefusedOrDiffers(t *testing.T) {
	for _, trace := range []*modelprocess.Trace{identityTrace, {Refusal: "branches"}} {
		if wrong, _, stops := graphLoad(t, trace, func(x float32) float32 { return -x }); wrong != nil || stops != 1 {
			t.Errorf("there were %d stops, and wrong answers for %v", stops, wrong)
		}
	}
}

func TestAGraphIsCheckedAgainLater(t *testing.T) {
	wrong, _, stops := graphLoad(t, identityTrace, func(x float32) float32 { return min(x, 500) })
	if stops != 1 || slices.Contains(wrong, 600) {
		t.Errorf("there were %d stops, and wrong answers for %v", stops, wrong)
	}
}

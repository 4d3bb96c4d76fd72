package lanczos

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"parley/internal/param"
	"parley/ps"
)

// A range can move in any round of a job that locks vectors and enlarges its basis.
func TestCyclesMove(t *testing.T) {
	g := seeded(1)
	s := svdJob{topics: 4, center: true, overrides: []string{"run.workers=1"}, matrix: g.withValues(150, 270, func(i int) float64 {
		if i == 0 {
			return 5e3
		} else if i < 100 {
			return 1 + 1e-3*g.Float64()
		}
		return 0.95 * g.Float64()
	})}
	want := s.compare(t)
	var last position
	s.between = func(r *ps.Range) *ps.Range {
		must(last.fields().Cut(r.Pull(ps.Pull{Term: 1, Round: param.Round(r.Version())}, 1)[0].Values))
		header, sections := r.Handover().Encode()
		return must(ps.Adopt(r.Spec(), must(ps.DecodeHandover(header, sections...))))
	}
	if got := must(s.run(t)); !slices.Equal(got.parameters, want.parameters) || last.locked == 0 || last.extra == 0 {
		t.Errorf("values %v, want %v; it ended at %+v", got.values, want.values, last)
	}
}

// Wherever the passes or the time run out, the topics that the warning does not count are right. run.cut repeats a cut.
func TestEndingEarly(t *testing.T) {
	g := seeded(2)
	whole := svdJob{topics: 20, matrix: g.normal(200, 150)}
	for i := range 200 {
		whole.matrix.Set(i, 7, 1e4*g.Float64())
	}
	want, warnings := whole.compare(t), 0
	for passes := 4; passes < want.passes; passes++ {
		short, hurried, repeated := whole, whole, whole
		short.overrides, hurried.hurryAt = []string{fmt.Sprint("model.passes=", passes)}, param.Round(PhaseRounds*(passes-3))
		cut := must(hurried.run(t))
		repeated.overrides = []string{fmt.Sprint("run.cut.round=", cut.Cut)}
		if cut.passes > passes+1 || !slices.Equal(must(repeated.run(t)).parameters, cut.parameters) {
			t.Errorf("asked to finish in round %d: %d passes, or %v gives another model", hurried.hurryAt, cut.passes, repeated.overrides)
		}
		for advice, r := range map[string]svdResult{"model.passes": must(short.run(t)), "run.time_limit": cut} {
			wrong := 0
			if strings.Contains(r.NotConverged, advice) {
				must(fmt.Sscanf(r.NotConverged, "%d of", &wrong))
				warnings++
			}
			for i, value := range r.values[:whole.topics-wrong] {
				if !(math.Abs(float64(value/want.values[i]-1)) <= 1e-4) {
					t.Fatalf("%d passes: value %d is %v, want %v; warning %q", passes, i, value, want.values[i], r.NotConverged)
				}
			}
		}
	}
	if warnings < want.passes {
		t.Errorf("only %d warnings", warnings)
	}
}

// Data that is too small for float32, alone or beside a huge row, gets a warning. Only a true rank is an error.
func TestRankOrPrecision(t *testing.T) {
	a := seeded(3).normal(80, 40)
	for _, c := range []struct {
		element func(i, j int) float64
		want    string
	}{
		{func(i, j int) float64 { return a.At(i, j%3) }, "only 3 nonzero"},
		{func(_, j int) float64 { return a.At(0, j) }, "only 0 nonzero"},
		{func(i, j int) float64 { return a.At(i, j) * (1 + 1e12*float64(1-min(i, 1))) }, "set model.topics to 1,"},
		{func(i, j int) float64 { return a.At(i, j) * 1e-25 }, "rescale it"},
	} {
		r, err := svdJob{topics: 5, center: true, matrix: filled(80, 40, c.element)}.run(t)
		if got := fmt.Sprint(err, r.NotConverged); !strings.Contains(got, c.want) {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

// A tolerance below the rounding errors neither uses up the passes, nor gives a warning.
func TestTinyTolerance(t *testing.T) {
	s := svdJob{topics: 10, matrix: seeded(4).normal(300, 200), overrides: []string{"model.tolerance=1e-14"}}
	if r := s.compare(t); r.passes > 80 {
		t.Errorf("%d passes", r.passes)
	}
}

// All copies of a value are found, although the smaller values converge before rounding errors bring out further ones.
func TestRepeatedValue(t *testing.T) {
	g := seeded(5)
	a := filled(400, 400, func(_, _ int) float64 { return 0 })
	for i := range 400 {
		a.Set(i, i, 0.5*g.Float64())
		if i < 100 { // 50 copies each of 1 and 0.9
			a.Set(i, i, 1-0.1*float64(i/50))
		}
	}
	svdJob{topics: 24, matrix: a, overrides: []string{"model.tolerance=1e-3"}}.compare(t)
}

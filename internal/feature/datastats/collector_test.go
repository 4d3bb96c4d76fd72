package datastats_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// open opens a csv file of some text.
func open(t *testing.T, text string, spec fitting.Spec) *datashard.Scanner {
	t.Helper()
	path := filepath.Join(t.TempDir(), "a.csv")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	d, err := datashard.Open(t.Context(), datashard.Source{Path: job.Location(path), Format: "csv", Spec: spec}, datashard.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// TestTestLabels: classes of the test data are those of the training data, whatever
// their own order is; a class that is not there has a label of its own.
func TestTestLabels(t *testing.T) {
	spec := fitting.Spec{Features: []job.Feature{{Numeric: "x"}}}
	named, err := open(t, "x,label\n1,ham\n2,spam\n3,ham\n", spec).Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	numbers, err := open(t, "x,label\n1,0\n2,1\n3,0\n", spec).Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		like *datashard.Loader
		text string
		want []float32
		err  string
	}{
		{named, "x,label\n1,spam\n", []float32{1}, ""},
		{named, "x,label\n1,spam\n2,ham\n", []float32{0, 1}, ""},
		{named, "x,label\n1,ham\n2,zebra\n", []float32{0, feature.UnseenClass}, ""},
		{named, "x,label\n1,ant\n2,spam\n", []float32{feature.UnseenClass, 1}, ""},
		{named, "x,label\n1,1\n", []float32{feature.UnseenClass}, ""},
		{numbers, "x,label\n1,ham\n", nil, `a.csv:2: label "ham" is a string, but the training labels are numbers: correct the labels`},
	} {
		d := open(t, c.text, spec)
		m, err := d.DescribeAs(t.Context(), c.like.Manifest())
		if c.err != "" {
			if err == nil || filepath.Base(err.Error()) != c.err || param.KindOf(err) != param.Invalid {
				t.Errorf("%q: %v", c.text, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%q: %v", c.text, err)
			continue
		}
		var got []float32
		for _, l := range m.Manifest().Labels {
			got = append(got, l.Value)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%q: %s", c.text, diff)
		}
	}
}

// TestRuleLabels: where nobody reads the labels before training, they are those
// that the rule can give.
func TestRuleLabels(t *testing.T) {
	above := 0.5
	for name, c := range map[string]struct {
		label job.Label
		want  []plan.Label
		more  bool
	}{
		"above":    {job.Label{Column: "label", Above: &above}, []plan.Label{{Value: 0}, {Value: 1}}, false},
		"map":      {job.Label{Column: "label", Map: map[string]float64{"b": 1, "a": -1, "*": -1}}, []plan.Label{{Value: -1}, {Value: 1}}, false},
		"many":     {job.Label{Column: "label", Map: manyLabels()}, nil, true},
		"negative": {job.Label{Column: "label", Map: map[string]float64{"b": 0, "a": negativeZero()}}, []plan.Label{{Value: 0}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := open(t, "x,label\n1,a\n", fitting.Spec{Label: &c.label, Features: []job.Feature{{Category: "x"}}, Hash: &job.Hash{Bits: 4}})
			m, err := d.Scan(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, m.Manifest.Labels); diff != "" || m.Manifest.MoreLabels != c.more || m.NeedsFit() {
				t.Error(diff, m.Manifest.MoreLabels)
			}
		})
	}
}

func manyLabels() map[string]float64 {
	many := map[string]float64{}
	for i := range param.MaxLabels + 1 {
		many[fmt.Sprint(i)] = float64(i)
	}
	return many
}

func negativeZero() float64 { return math.Copysign(0, -1) }

// TestQualityErrors are of the data: Invalid, and found as what they are.
func TestQualityErrors(t *testing.T) {
	spec := fitting.Spec{Features: []job.Feature{{Numeric: "x"}}, Quality: &job.Quality{MaxBadRows: 1, MinRows: 2}}
	_, err := open(t, "x,label\n1,0\na,\nb,1\nc,1\n", spec).Describe(t.Context())
	var quality *datastats.QualityError
	if !errors.As(err, &quality) || param.KindOf(err) != param.Invalid {
		t.Fatalf("%v", err)
	}
	if r := quality.Report; r.BadRows != 3 || r.Allowed != 1 || len(r.Places) != 3 || r.Places[0].Line != 3 || len(r.Faults) != 1 || r.Passed {
		t.Errorf("%+v", r)
	}
}

// TestPartsAddUp: parts come over the wire. A row that is missing or there twice, or
// a bad row that nobody described or that cannot be, is no manifest.
func TestPartsAddUp(t *testing.T) {
	spec := fitting.Spec{Features: []job.Feature{{Numeric: "x"}}, Quality: &job.Quality{MaxBadRows: 2}}
	d := open(t, "x,label\n1,0\n2,1\nc,1\n3,1\n", spec)
	m, err := d.Scan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	fitter, err := d.Fitter(t.Context(), m.Manifest)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		times  int
		damage func(p *datastats.UnitStats)
		ok     bool
	}{
		"as it is":      {1, func(*datastats.UnitStats) {}, true},
		"nothing":       {0, nil, false},
		"twice":         {2, func(*datastats.UnitStats) {}, false},
		"not described": {1, func(p *datastats.UnitStats) { p.Bad = nil }, false},
		"far away":      {1, func(p *datastats.UnitStats) { p.Bad[0].Row = 4 }, false},
		"negative":      {1, func(p *datastats.UnitStats) { p.Bad[0].Row = -1 }, false},
		"too many":      {1, func(p *datastats.UnitStats) { p.Bad = append(p.Bad, p.Bad[0]) }, false},
	} {
		findings, err := datastats.New(plan.SetTrain, spec, m.Manifest)
		if err != nil {
			t.Fatal(err)
		}
		for range c.times {
			part, err := fitter.Fit(t.Context(), plan.Unit{}, datastats.Limit(spec))
			if err != nil {
				t.Fatal(err)
			}
			c.damage(part)
			if err := findings.Add(part); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := findings.Train(m.Manifest); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestVocabulary: numbers of bags of words mean the same in both data.
func TestVocabulary(t *testing.T) {
	spec := fitting.Spec{}
	words := func(list string) *datashard.Scanner {
		dir := t.TempDir()
		source := datashard.Source{Path: job.Location(filepath.Join(dir, "docword.txt")), Format: "uci-bow", Vocab: job.Location(filepath.Join(dir, "vocab.txt")), Spec: spec}
		for path, text := range map[string]string{source.Path.Full(): "1\n2\n1\n1 2 3\n", source.Vocab.Full(): list} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		d, err := datashard.Open(t.Context(), source, datashard.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.Close() })
		return d
	}
	train, err := words("a\nb\n").Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := words("a\nb\n").DescribeAs(t.Context(), train.Manifest()); err != nil {
		t.Error(err)
	}
	if _, err := words("b\na\n").DescribeAs(t.Context(), train.Manifest()); param.KindOf(err) != param.Invalid {
		t.Errorf("another order: %v", err)
	}
}

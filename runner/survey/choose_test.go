package survey

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

// dice draws the cells of generated tables.
type dice struct{ *rand.Rand }

func (r dice) tail() float64 { return math.Exp(3 + 1.2*r.NormFloat64()) }

func (r dice) coin(margin float64) int {
	if r.Float64() < 1/(1+math.Exp(-margin)) {
		return 1
	}
	return 0
}

func (r dice) count(mean float64) (n int) {
	for t := r.ExpFloat64(); t < mean; t += r.ExpFloat64() {
		n++
	}
	return n
}

// generate returns the survey of a csv file with rows of cells.
func generate(t *testing.T, header string, rows int, row func(r dice) []any) *Survey {
	t.Helper()
	r, b := dice{rand.New(rand.NewPCG(1, 2))}, strings.Builder{}
	b.WriteString(header + "\n")
	for range rows {
		var cells []string
		for _, cell := range row(r) {
			cells = append(cells, fmt.Sprint(cell))
		}
		b.WriteString(strings.Join(cells, ",") + "\n")
	}
	return take(t, "csv", b.String())
}

func TestDraftFollowsTheLabel(t *testing.T) {
	const rawA, logA, rawB, logB = "numeric: a, transform: [standardize]", "numeric: a, transform: [log1p", "numeric: b, transform: [standardize]", "numeric: b, transform: [log1p"
	for _, c := range []struct {
		name, header string
		row          func(r dice) []any
		want         []string // of the draft; with a ! in front, what it must not have
	}{
		{"one logarithm of two", "a,b,y", func(r dice) []any {
			a, b := r.tail(), r.tail()
			return []any{a, b, a/20 + 3*math.Log(b) + r.NormFloat64()}
		}, []string{rawA, logB, "kind: linear", "!leakage"}},
		{"another column explains the logarithm", "a,b,y", func(r dice) []any {
			a := r.tail()
			b := math.Log(a) + r.NormFloat64()/3
			return []any{a, b, a/50 + 5*b + r.NormFloat64()}
		}, []string{rawA}},
		{"one outlier is left to training", "a,y", func(r dice) []any {
			a := r.Float64()
			return []any{map[bool]float64{false: a, true: 1e9}[a < 0.004], a + r.Float64()}
		}, []string{rawA}},
		{"two classes", "a,b,y", func(r dice) []any {
			a, b := r.tail(), r.tail()
			return []any{a, b, r.coin(2*math.Log(a) - 4 - b/15)}
		}, []string{logA, rawB, "kind: logistic"}},
		{"three classes", "a,b,y", func(r dice) []any {
			a := r.tail()
			return []any{a, r.tail(), "LMH"[r.coin(3*math.Log(a)-7)+r.coin(3*math.Log(a)-11):][:1]}
		}, []string{logA, rawB, "kind: softmax"}},
		{"counts with exposure and weight", "a,y,Exposure,sample_weight", func(r dice) []any {
			a, exposure := r.tail(), 0.1+r.Float64()
			return []any{a, r.count(exposure * math.Sqrt(a) / 4), exposure, r.Float64()}
		}, []string{logA, "kind: poisson", "exposure: {column: Exposure}", "weight: {column: sample_weight}", "!numeric: Exposure", "!numeric: sample_weight"}},
		{"counts written with a point", "a,weight,y", func(r dice) []any {
			a := r.NormFloat64()
			return []any{a, r.Float64(), fmt.Sprint(r.count(math.Exp(1+a/2)), ".0")}
		}, []string{"kind: poisson", "numeric: weight", "move it to data.weight"}},
		{"whole numbers that add up", "a,b,y", func(r dice) []any {
			a, b := r.tail(), r.tail()
			return []any{a, b, int((a + b) / 5)}
		}, []string{rawA, rawB, "kind: linear", "may be a count"}},
		{"codes are no counts", "exposure,a,grade", func(r dice) []any { return []any{1 + r.Float64(), r.Float64(), r.IntN(5)} },
			[]string{"kind: linear", "numeric: exposure"}},
		{"leakage stays a feature", "a,refund,y", func(r dice) []any {
			y := r.coin(0)
			return []any{r.Float64(), float64(y) * r.tail(), y}
		}, []string{"Suspected leakage: refund alone", "- {numeric: refund", "!leakage: a"}},
		{"a value or none", "flag,one,ticket,y", func(r dice) []any {
			y := r.coin(0)
			return []any{"x"[:r.coin(0)], "1"[:r.coin(0)], []string{"", fmt.Sprint("t", r.Int())}[y], y}
		}, []string{"{category: flag", "{numeric: one", "{category: ticket", "leakage: ticket"}},
		{"title and body", "title,body,y", func(r dice) []any {
			return []any{fmt.Sprint("a title of number ", r.Int()), fmt.Sprint(strings.Repeat("many words ", 9), r.Int()), r.coin(0)}
		}, []string{"field: [body, title]"}},
		{"Chinese", "a,review,y", func(r dice) []any {
			return []any{r.Float64(), "这个手机质量很好" + string(rune(0x4e00+r.IntN(9999))), r.coin(0)}
		}, []string{"field: review,"}},
		{"short documents alone", "query,y", func(r dice) []any { return []any{fmt.Sprint("buy ", r.Int()), r.coin(0)} }, []string{"field: query,"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, text := jobOf(t, generate(t, c.header, 800, c.row))
			for _, want := range c.want {
				if part, absent := strings.CutPrefix(want, "!"); strings.Contains(text, part) == absent {
					t.Errorf("want %s in\n%s", want, text)
				}
			}
		})
	}
}

func TestBinsOnlyWhereFarNumbersMislead(t *testing.T) {
	for want, slope := range map[string]float64{"bins: 10": 0, "transform: [standardize]": 1} {
		_, text := jobOf(t, generate(t, "a,y", 4000, func(r dice) []any {
			a := r.Float64()
			if r.IntN(150) == 0 {
				return []any{9999999, 9999999*slope + a}
			}
			return []any{a, a + r.NormFloat64()/10}
		}))
		if !strings.Contains(text, "{numeric: a, "+want) || !strings.Contains(text, `data.missing=["9999999"]`) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
}

func TestLeaks(t *testing.T) {
	row := 0
	s := generate(t, "noise,strong,many,closed,status,score,y", 25_000, func(r dice) []any { // sorted by the label, and larger than the sample
		y, closed := 0, ""
		if row++; row > 24_500 {
			y, closed = 1, fmt.Sprintf("2024-01-%02d", 1+r.IntN(28))
		}
		return []any{r.IntN(3), 4*float64(y) + r.NormFloat64(), fmt.Sprint("u", r.IntN(15_000)), closed, fmt.Sprint("s", 2*r.IntN(40)+y), float64(y) + r.Float64(), y}
	})
	if diff := cmp.Diff([]string{"closed", "status", "score"}, s.Label.Leaks); diff != "" {
		t.Error(diff)
	}
	checkShown(t, s)
}

func TestLabelGuess(t *testing.T) {
	// The first letter of a column says what it holds: numbers, two values, three classes, or names that hardly recur.
	for columns, want := range map[string]string{
		"2survived,3pclass,2sex,nage,3class,2alone":   "survived",
		"nmpg,nweight,nmodel_year,3origin,mname":      "mpg",
		"nage,nincome,2bought":                        "bought",
		"nprice,nrooms,2garden":                       "price",
		"nrooms,nprice,2has_garden":                   "price",
		"nincome,3class,nrooms":                       "class",
		"nsize,2target_flag,nrooms":                   "target_flag",
		"nage,nsize,nlosses,nexposure,nsample_weight": "losses",
		"nage,nsize,2sex":                             "size",
	} {
		var names []string
		for _, c := range strings.Split(columns, ",") {
			names = append(names, c[1:])
		}
		s := generate(t, strings.Join(names, ","), 100, func(r dice) (cells []any) {
			for _, c := range strings.Split(columns, ",") {
				cells = append(cells, map[byte]any{'n': r.Float64(), '2': r.IntN(2), '3': fmt.Sprint("c", r.IntN(3)), 'm': fmt.Sprint("car", r.IntN(150))}[c[0]])
			}
			return cells
		})
		if s.Label.Column != want {
			t.Errorf("%s: %s, not %s", columns, s.Label.Column, want)
		}
	}
}

func TestSetLabel(t *testing.T) {
	s := take(t, "csv", "size,same,y\n1.5,a,0\n2.5,a,1\n4,a,1\n")
	for name, want := range map[string]string{"siez": `no column "siez"; `, "same": `"same" (category, 1 distinct value) cannot be the label`} {
		if err := s.SetLabel(name); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := s.SetLabel("size"); err != nil {
		t.Fatal(err)
	}
	if j, text := jobOf(t, s); j.Data.Label.Column != "size" || j.Model.Kind != "linear" || !strings.Contains(text, `numeric: "y"`) || strings.Contains(text, "guess") {
		t.Error(text)
	}
	if err := take(t, "libsvm", "1 1:1\n").SetLabel("y"); param.KindOf(err) != param.Invalid {
		t.Errorf("libsvm: %v", err)
	}
}

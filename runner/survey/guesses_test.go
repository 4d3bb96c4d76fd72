package survey

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// tableOf returns a csv file with 400 rows.
func tableOf(header string, line func(r *rand.Rand, row int) string) string {
	r, text := rand.New(rand.NewPCG(1, 2)), []byte(header)
	for row := range 400 {
		text = fmt.Append(text, "\n", line(r, row))
	}
	return string(text)
}

// wantDraft checks the texts that a draft of trees has, with its notes and warnings. Those that begin with ! it lacks.
func wantDraft(t *testing.T, name, table string, wanted []string, overrides ...string) {
	t.Helper()
	got := draftOfFile(t, "t.csv", table, "", append(overrides, "model.kind=gbdt")...)
	for _, want := range wanted {
		if text, lacks := strings.CutPrefix(want, "!"); strings.Contains(got, text) == lacks {
			t.Errorf("%s: want %s in\n%s", name, want, got)
		}
	}
}

func TestIntegerLabelsThatAreMostlyZero(t *testing.T) {
	// Each function returns the label and the means of its features. a is random.
	for _, c := range []struct {
		name string
		row  func(a float64, code int) (label int, means [4]float64)
		want []string
	}{
		{"codes", func(_ float64, code int) (_ int, means [4]float64) {
			means[code-1] = 4
			return code, means
		}, []string{"loss: softmax", "!uncertain_task"}},
		{"ordinal", func(_ float64, code int) (int, [4]float64) {
			return code, [4]float64{2 + float64(code)}
		}, []string{"!softmax", "!uncertain_task"}},
		{"a count with a cause of its own", func(a float64, _ int) (int, [4]float64) {
			return 1 + int(math.Abs(1.5*a)), [4]float64{4, math.Abs(a)}
		}, []string{"!softmax", "!uncertain_task"}},
		{"codes that look alike", func(_ float64, code int) (int, [4]float64) {
			return code, [4]float64{4}
		}, []string{"!softmax", "uncertain_task"}},
	} {
		wantDraft(t, c.name, tableOf("y,a,b,c,d", func(r *rand.Rand, row int) string {
			label, means := c.row(r.NormFloat64(), 1+row/4%4)
			if row%4 != 0 {
				label, means = 0, [4]float64{}
			}
			line := fmt.Sprint(label)
			for _, mean := range means {
				line += fmt.Sprintf(",%.2f", mean+r.NormFloat64())
			}
			return line
		}), c.want)
	}
}

func TestDraftsOfMarkers(t *testing.T) {
	marked := func(value func(r *rand.Rand) (string, float64)) string {
		return tableOf("x,y", func(r *rand.Rand, row int) string {
			x, y := value(r)
			if row%5 == 0 {
				x = "unknown"
			}
			return fmt.Sprintf("%s,%.3f", x, y)
		})
	}
	measured := marked(func(r *rand.Rand) (string, float64) { return fmt.Sprintf("%.3f", r.Float64()), r.Float64() })
	wantDraft(t, "measurements", measured, []string{"{numeric: x}", "count as missing"})
	wantDraft(t, "declared", measured, []string{"{numeric: x}", "!count as missing"}, "data.missing=[unknown]")
	wantDraft(t, "label", strings.Replace(measured, "x,y", "y,x", 1),
		[]string{`"y": number`, "max_bad_rows: 80", "uncertain_task"})
	recurring := func(effect func(code int) float64) string {
		return marked(func(r *rand.Rand) (string, float64) {
			code := r.IntN(40)
			return fmt.Sprint(1000 + code*code), effect(code) + r.NormFloat64()
		})
	}
	wantDraft(t, "codes", recurring(func(code int) float64 { return float64(code * 17 % 11) }), []string{"{category: x"})
	wantDraft(t, "recurring", recurring(func(code int) float64 { return float64(code) }), []string{"{numeric: x}"})
}

func TestDraftsOfLabelsInTwoCases(t *testing.T) {
	vowels := tableOf("x,y", func(r *rand.Rand, row int) string {
		return fmt.Sprintf("%.2f,%s", 3*float64(row%3)+r.NormFloat64(), []string{"hid", "hId", "had"}[row%3])
	})
	wantDraft(t, "classes", vowels, []string{"loss: softmax"})
	wantDraft(t, "merged", vowels, []string{"loss: logistic"}, "data.label.case=merge")
	wantDraft(t, "one against the rest", vowels, []string{"case: keep"}, `data.label.map={hid: 1, "*": 0}`)
}

func TestTheLabelShowsQuantities(t *testing.T) {
	shuffle, counter := func(row int) int { return row * 7919 % 1009 }, func(row int) int { return row }
	for _, c := range []struct {
		name, column string
		value        func(row int) int
		slope, noise float64
		want         []string
	}{
		{"a quantity", "id", shuffle, 1, 50, []string{"{numeric: id}", "uncertain_column"}},
		{"recurring", "code", func(row int) int { return shuffle(row % 250) }, 1, 50, []string{"{numeric: code}"}},
		{"a designed quantity", "dose", counter, 1, 50, []string{"{numeric: dose}"}},
		{"an id", "id", shuffle, 0, 50, []string{"id is excluded", "!uncertain_column"}},
		{"a trend", "id", counter, 1, 50, []string{"id is excluded", "data.read.id=number"}},
		{"sorted by the label", "id", shuffle, 1, 0, []string{"id is excluded", "!uncertain_column"}},
	} {
		wantDraft(t, c.name, tableOf(c.column+",z,y", func(r *rand.Rand, row int) string {
			y := c.slope*float64(c.value(row)) + c.noise*r.NormFloat64()
			return fmt.Sprintf("%d,%.2f,%.2f", c.value(row), r.Float64(), y)
		}), c.want)
	}
}

func TestCountsThatDoNotRiseWithTheirExposure(t *testing.T) {
	for power, want := range map[float64][]string{
		0.5: {"exposure: {column", "!uncertain"},
		-1:  {"{numeric: exposure}", "uncertain"},
	} {
		wantDraft(t, fmt.Sprint("power ", power), tableOf("exposure,z,y", func(r *rand.Rand, _ int) string {
			x := 0.2 + r.Float64()
			return fmt.Sprintf("%.2f,%.2f,%.0f", x, r.Float64(), 3*math.Pow(x, power)*r.ExpFloat64())
		}), want)
	}
}

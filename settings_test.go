package parley

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/process/panics"
)

// settingsData is a job that sets only its kind, with the metric of its loss.
type settingsData struct {
	name, metric string
	job          func(t *testing.T) string // returns the job file
}

// TestEachSettingAlone trains each kind of data with one key set. Each job must keep 80% of the default job's gain over
// a constant, or warn of its settings, and at most a tenth may need the warning. experiments/defaults/settings.py does
// the same on public data.
func TestEachSettingAlone(t *testing.T) {
	keys := []string{"optimizer.kind=ftrl", "optimizer.kind=sgd", "optimizer.kind=momentum", "optimizer.kind=adam",
		"optimizer.kind=adagrad", "optimizer.kind=newton", "optimizer.kind=lbfgs", "optimizer.kind=quasi_newton",
		"model.l1=1e-4", "model.l2=1e-4", "model.l2=1e-3", "run.batch=32", "run.batch=1024"}
	all := []settingsData{
		{"a9a", "logloss", func(t *testing.T) string {
			dir := panics.Must(filepath.Abs("experiments/a9a"))
			return writeJob(t, dir+"/a9a.svm.zst", dir+"/a9a.t.svm.zst", "logistic")
		}},
		{"documents", "logloss", generatedJob("svm", "", "logistic", 1000, documentRow)},
		{"table", "mse", generatedJob("csv", "label,year,km,power,make\n", "linear", 3000, carRow)},
		{"clicks", "logloss", generatedJob("csv", "label,views,a,b,c,d,e,f,g,h\n", "logistic", 8000, clickRow)},
	}
	if testing.Short() {
		all, keys = all[1:2], keys[:3]
	}
	warned := 0
	for _, data := range all {
		file := data.job(t)
		train := func(keys ...string) (loss float64, warns bool) {
			r, err := Train(t.Context(), Request{JobFile: file, Output: t.TempDir(), Overrides: keys})
			if err != nil {
				t.Fatalf("%s, %v: %v", data.name, keys, err)
			}
			warns = slices.ContainsFunc(r.Warnings, func(w Warning) bool { return w.Code == "poor_settings" })
			return r.Metrics.Test[data.metric], warns
		}
		usual, _ := train()
		constant, _ := train("model.l1=1e9") // all weights are 0
		if !(usual < 0.97*constant) {
			t.Fatalf("%s: the default job has the loss %g, and a constant %g", data.name, usual, constant)
		}
		for _, key := range keys {
			loss, warns := train(key)
			share := (constant - loss) / (constant - usual)
			t.Logf("%s, %s: %.0f%% of the gain; warning: %v", data.name, key, 100*share, warns)
			if !(share >= 0.8) && !warns {
				t.Errorf("%s, %s: %.0f%% of the default's gain, and no warning", data.name, key, 100*share)
			}
			if !(share >= 0.8) {
				warned++
			}
		}
	}
	if jobs := len(all) * len(keys); 10*warned > jobs {
		t.Errorf("%d of %d jobs fall short of the default", warned, jobs)
	}
}

func writeJob(t *testing.T, train, test, kind string) string {
	const text = "{data: {train: %q, test: %q}, model: %s, run: {checkpoint: off, curve: off}, output: out}"
	return writeFile(t, "job.yaml", fmt.Sprintf(text, train, test, kind))
}

func writeFile(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// generatedJob returns the function that writes a job with so many training rows, and 3,000 test rows.
func generatedJob(extension, header, kind string, rows int, row func(*rand.Rand) string) func(*testing.T) string {
	return func(t *testing.T) string {
		r := rand.New(rand.NewPCG(1, 2))
		write := func(rows int) string {
			var text strings.Builder
			for range rows {
				fmt.Fprintln(&text, row(r))
			}
			return writeFile(t, "rows."+extension, header+text.String())
		}
		return writeJob(t, write(rows), write(3000), kind)
	}
}

// effect returns the fixed standard normal effect of a category or a term.
func effect(id uint64) float64 { return rand.New(rand.NewPCG(id, 3)).NormFloat64() }

// documentRow returns a document as in RCV1: some 50 of 10,000 terms, weighted by idf, with the norm 1. A tenth of its
// terms are drawn from those that suit its class.
func documentRow(r *rand.Rand) string {
	label, terms := r.Uint64N(2), rand.NewZipf(r, 1.1, 10, 9999)
	values, squares := make([]float64, 10_001), 0.0
	for range 70 {
		term := terms.Uint64()
		if r.IntN(10) == 0 {
			term = 200 + 2*r.Uint64N(150) + label
		}
		values[term+1] += math.Log(float64(term + 3))
	}
	for _, v := range values {
		squares += v * v
	}
	row := fmt.Sprint(label)
	for term, v := range values {
		if v != 0 {
			row += fmt.Sprintf(" %d:%.4f", term, v/math.Sqrt(squares))
		}
	}
	return row
}

// carRow returns a price in the hundreds of thousands, with columns in several units, of which one is skewed.
func carRow(r *rand.Rand) string {
	age, maker := r.IntN(20), rand.NewZipf(r, 1.3, 2, 60).Uint64()
	km, power := 1e4*float64(1+age)*math.Exp(0.7*r.NormFloat64()), 90+20*r.NormFloat64()+10*effect(maker)
	price := 5e5*math.Exp(-0.08*float64(age)+0.01*(power-90)+0.3*effect(maker+100)+0.2*r.NormFloat64()) - 0.1*km
	return fmt.Sprintf("%.0f,%d,%.0f,%.1f,make%d", price, 2024-age, km, power, maker)
}

// clickRow returns an impression with a weak signal in a skewed count and eight categorical columns, of up to 20,000 values.
func clickRow(r *rand.Rand) string {
	views := math.Floor(math.Exp(1 + 1.2*r.NormFloat64()))
	margin, cells := -1.7+0.2*math.Log(1+views), ""
	for column, values := range []uint64{5, 20, 50, 200, 1000, 3000, 10_000, 20_000} {
		value := rand.NewZipf(r, 1.2, 2, values).Uint64()
		margin += 0.35 * effect(8*value+uint64(column))
		cells += fmt.Sprintf(",v%d", value)
	}
	label := 0
	if r.Float64() < 1/(1+math.Exp(-margin)) {
		label = 1
	}
	return fmt.Sprintf("%d,%.0f%s", label, views, cells)
}

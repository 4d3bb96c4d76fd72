package process

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"parley/predict/evaluate"
)

// shopRows returns csv rows that are sorted by shop. change may alter the cells of each.
func shopRows(seed uint64, rows int, change func(row int, cells []string)) string {
	random, text := rand.New(rand.NewPCG(seed, 1)), new(strings.Builder)
	text.WriteString("shop,<b>x</b>,noise,day,w,sold,count,size,price\n")
	for i := range rows {
		shop, x := i*8/rows, random.NormFloat64()
		margin := x + float64(shop%2) + random.NormFloat64()/2
		cells := strings.Split(fmt.Sprintf("s%d,%.3f,%.3f,2024-03-%02d,%d,%s,%d,%s,%.2f", shop, x, random.Float64(), 1+random.IntN(28), 1+i%3,
			[]string{"no", "yes"}[min(max(int(margin), 0), 1)], int(math.Exp(margin/2)), []string{"S", "M", "L"}[min(max(int(margin), 0), 2)], 5e8+margin), ",")
		if change != nil {
			change(i, cells)
		}
		text.WriteString(strings.Join(cells, ",") + "\n")
	}
	return text.String()
}

const shopJob = `data:
  train: shops.csv
  test: new.csv
  weight: w
  label: sold
  features: [{category: shop}, {numeric: ["<b>x</b>", noise]}, {time: day, parts: [weekday]}]
model: logistic
output: out
`

func (p *place) evaluate(args ...string) (r evaluate.Result) {
	p.t.Helper()
	if err := json.Unmarshal([]byte(p.ok(append([]string{"evaluate", "--json"}, args...)...)), &r); err != nil {
		p.t.Fatal(err)
	}
	return r
}

// TestEvaluateAgreesWithReport: on a job's test data the metrics are those of its report, also with an unseen class.
func TestEvaluateAgreesWithReport(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	newsFile(p)
	p.write("job.yaml", shopJob)
	p.write("shops.csv", shopRows(1, 400, nil))
	p.write("new.csv", shopRows(2, 300, func(row int, cells []string) {
		if row == 7 {
			cells[5], cells[7] = "maybe", "XL"
		}
	}))
	jobs := []string{"job.yaml", "job.yaml model.kind=linear data.label=price", "job.yaml model.kind=softmax data.label=size",
		"job.yaml model.kind=hinge", "job.yaml model.kind=poisson data.label=count", "job.yaml model.kind=fm data.label=count run.epochs=2",
		"job.yaml model.kind=mlp run.epochs=2", "news.yaml data.test=news.jsonl", "news.yaml data.test=news.jsonl model.kind=lda"}
	if testing.Short() {
		jobs = jobs[:3]
	}
	for _, line := range jobs {
		p.ok(append([]string{"train", "--force"}, strings.Fields(line)...)...)
		data := "new.csv"
		if strings.HasPrefix(line, "news") {
			data = "news.jsonl"
		}
		got, want := p.evaluate("out", data).Metrics, p.report("out").Metrics.Test
		for name, x := range want {
			if y, ok := got[name]; !ok || math.Abs(x-y) > 1e-9 {
				t.Errorf("%s: %s is %v, but %v in the report", line, name, y, x)
			}
		}
		if mean := got["mean_label"]; len(want) == 0 || strings.Contains(line, "price") && math.Abs(mean-5e8) > 1 {
			t.Errorf("%s: the report has %v, and mean_label is %v", line, want, mean)
		}
	}
}

func TestEvaluate(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("job.yaml", shopJob)
	p.write("shops.csv", shopRows(1, 3000, nil))
	p.write("new.csv", shopRows(2, 2000, func(row int, cells []string) {
		switch cells[2] = "0.9" + cells[2][2:]; {
		case row%100 == 0:
			cells[0] = "<script>"
		case row%200 == 1:
			cells[1] = ""
		}
	}))
	p.ok("train", "job.yaml")
	p.ok("train", "job.yaml", "output=blind", `data.features=[{category: shop}]`)

	r := p.evaluate("out", "new.csv", "--by", "shop", "--importance", "--against", "blind", "--html", "page.html", "--require", "difference.auc.low>0,psi.shop<0.1")
	var found []string
	for _, d := range r.Drift {
		found = append(found, fmt.Sprint(d.Column, " ", d.PSI > 0.1, *d.Unseen, d.Missing))
	}
	if got := strings.Join(found, "; "); got != "shop false 20 0; <b>x</b> false 0 10; noise true 0 0; day false 0 0" {
		t.Errorf("drift: %s", got)
	}
	if i := r.Importance; len(i) != 4 || i[0].Column != "<b>x</b>" || i[1].Column != "shop" || i[1].Importance < 0.05 || i[2].Importance > 0.01 {
		t.Errorf("importance: %+v", i)
	}
	if s := r.Segments; len(s) != 9 || *s[0].Value != "<script>" || s[0].Rows != 20 {
		t.Errorf("segments: %+v", s)
	}
	if page := p.read("page.html"); strings.Contains(page, "<script") || strings.Contains(page, "<b>") || !strings.Contains(page, "&lt;script&gt;") || strings.Count(page, "<svg") != 3 {
		t.Error(page)
	}
	if all := p.evaluate("out", "new.csv", "--threshold", "0").Metrics; all["recall"] != 1 || all["auc"] != r.Metrics["auc"] {
		t.Errorf("at threshold 0: %v", all)
	}

	p.write("unlabeled.csv", strings.Replace(p.read("new.csv"), "sold", "unknown", 1))
	p.refused(exitUsage, `unlabeled.csv: has no column "sold", which is the label in the training data: add it, or use --unlabeled to measure only drift`, "evaluate", "out", "unlabeled.csv")
	if u := p.evaluate("out", "unlabeled.csv", "--unlabeled"); len(u.Metrics) != 1 || u.Drift[2].PSI != r.Drift[2].PSI {
		t.Errorf("without labels: %+v", u)
	}
	p.write("bad.csv", p.read("new.csv")+"s1,1,1,2024-03-01,1,,1,S,1\n")
	p.refused(exitUsage, "--html bad.csv is the input, which would be lost: choose another file", "evaluate", "out", "bad.csv", "--html", "bad.csv")
	p.refused(exitUsage, "--out bad.csv is the input, which would be lost: choose another file", "predict", "out", "ba?.csv", "--out", "bad.csv")
	p.refused(exitUsage, "bad.csv: there is no finished model here: neither model.json nor model/model.json is in it: this looks like data, and MODEL is the first argument", "evaluate", "bad.csv", "out")
	p.refused(exitUsage, "--require difference.auc>0 compares two models: give the other one with --against", "evaluate", "out", "bad.csv", "--require", "difference.auc>0")
	p.refused(exitUsage, `--require: invalid requirement "auc": write it like 'auc>=0.8', with the quotes: without them a shell takes > and < for redirections`, "evaluate", "out", "bad.csv", "--require", "auc")
	p.refused(exitUsage, "bad.csv:2002: label sold is missing", "evaluate", "out", "bad.csv", "--html", "none.html")
	if b := p.evaluate("out", "bad.csv", "--max-bad-rows", "1"); b.BadRows != 1 || b.Rows != 2000 || b.Metrics["logloss"] != r.Metrics["logloss"] {
		t.Errorf("with a bad row: %+v", b)
	}
}

// TestEvaluateIsReproducible: neither the nodes that train nor the cores or nodes that evaluate change a byte. The
// data is larger than the baseline's sample, and than a unit.
func TestEvaluateIsReproducible(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	p.write("job.yaml", shopJob)
	p.write("shops.csv", shopRows(1, 70_000, nil))
	p.write("new.csv", shopRows(2, 100, nil))
	p.ok("train", "job.yaml", "run.epochs=1")
	p.ok("train", "job.yaml", "run.epochs=1", "output=several", "--servers", "2", "--trainers", "3")
	if p.read("out/model/baseline.json") != p.read("several/model/baseline.json") {
		t.Error("the baselines differ")
	}
	var first string
	for _, how := range []string{"1", "5", "2 --cluster " + startNode(t).Bind} {
		cores, flags, _ := strings.Cut(how, " ")
		c := parley(t, strings.Fields("evaluate out shops.csv --json --by day --against several --require psi<0.01 --html page.html "+flags)...)
		c.Dir, c.Env = p.dir, append(c.Env, "GOMAXPROCS="+cores)
		o := p.end(startCommand(t, c))
		if o.code != exitDone {
			t.Fatal(o.stderr)
		}
		got := o.stdout + p.read("page.html")
		if first = cmp.Or(first, got); got != first {
			t.Errorf("the result differs with %s", how)
		}
	}
}

func TestEvaluateOldModel(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	if err := os.CopyFS(p.path("old"), os.DirFS("../../model/testdata/homes")); err != nil {
		t.Fatal(err)
	}
	p.write("homes.csv", "size,city,price\n100,Oslo,433\n100,Oslo,426\n")
	o := p.run("evaluate", "old", "homes.csv", "--require", "mae<3.6", "--require", "psi<1")
	if o.code != exitUnmet || !strings.Contains(o.stdout, "3.5000") || !strings.Contains(o.stderr, "has no statistics of its training data") ||
		!strings.Contains(o.stderr, "requirement not met: psi<1 (psi is unknown") {
		t.Errorf("exit code %d\n%s%s", o.code, o.stdout, o.stderr)
	}
}

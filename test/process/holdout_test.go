package process

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"parley/internal/plan"
)

// heldOutTable returns rows of which those that a holdout of a quarter selects differ by variant, in all their cells.
// format writes a row from its random numbers, and from one that is 0 in the training rows and else the variant.
func heldOutTable(header string, fold, variant int, format func(r *rand.Rand, far int) string) string {
	lines := []string{header}
	for row := range int64(600) {
		far := 0
		if plan.HeldOut(row, 0.25, fold) {
			far = variant
		}
		lines = append(lines, format(rand.New(rand.NewPCG(uint64(row), uint64(far))), far))
	}
	return strings.TrimSpace(strings.Join(lines, "\n")) + "\n"
}

func tableRow(r *rand.Rand, far int) string {
	shop, x := r.IntN(400), r.ExpFloat64()*float64(1+far*far)
	gap, flag := fmt.Sprint(r.IntN(9)), fmt.Sprint(r.IntN(2+far/2))
	if far == 2 && r.IntN(2) == 0 {
		gap = ""
	}
	yes := (shop%2 == 0) == (r.IntN(5) > 0) && (far < 2 || r.IntN(2) == 0)
	day := fmt.Sprintf("%d-%02d-%02d", 2024+far, 1+r.IntN(6), 1+r.IntN(28))
	return fmt.Sprintf("s%d,r%d,%.3f,%s,%s,%s,a w%d and w%d too,%t,c%d,%.3f,%d",
		shop, r.IntN(5), x, gap, flag, day, shop, r.IntN(500), yes, shop%3, 1e7+float64(shop%7)+x, 1+shop%2*3+r.IntN(2+far*far))
}

func sparseRow(r *rand.Rand, far int) string {
	id := r.IntN(50)
	return fmt.Sprintf("%d %d:%d 60:1", r.IntN(2+far*far+id%2)%2*min(1, r.IntN(3)), 1+id, 1+far+r.IntN(3))
}

var clipped = regexp.MustCompile(`"clip":[^]]*`)

func TestHeldOutRowsDoNotChangeTheModel(t *testing.T) {
	t.Parallel()
	const (
		header = "shop,region,x,gap,flag,day,text,yes,class,amount,stars"
		listed = "features: [{category: shop, min_count: 2}, {numeric: x, bins: 5}, {numeric: gap, transform: [standardize]}, " +
			"{cross: [shop, region], min_count: 2}], text: {field: text, min_df: 2, weight: tfidf}"
	)
	for i, c := range []struct{ file, data, model string }{
		{"t.csv", "label: yes", "logistic, class_weight: balanced"},
		{"t.csv", "label: yes, " + listed, "logistic"},
		{"t.csv", "label: class", "softmax"},
		{"t.csv", "label: amount", "linear, gam: true"},
		{"t.csv", "label: yes", "gbdt"},
		{"t.csv", "label: stars, features: [{category: shop}, {numeric: x}]", "fm, loss: squared"},
		{"t.csv", "label: amount, hash: {bits: 10}", "linear"},
		{"t.svm", "scale: 1", "logistic, class_weight: balanced"},
		{"t.svm", "hash: {bits: 8}", "logistic, class_weight: balanced"},
	} {
		t.Run(c.model, func(t *testing.T) {
			var models [2]string
			for variant := range models {
				p := newPlace(t)
				p.write("t.csv", heldOutTable(header, i%4, 1+variant, tableRow))
				p.write("t.svm", heldOutTable("", i%4, 1+variant, sparseRow))
				p.write("job.yaml", fmt.Sprintf("{data: {train: %s, holdout: 0.25, fold: %d, %s}, model: {kind: %s}, output: out}", c.file, i%4, c.data, c.model))
				models[variant] = reportedHash.FindStringSubmatch(p.ok("train", "job.yaml", "--json"))[1] +
					clipped.FindString(p.read("out/model/model.json")) + p.ok("predict", "out", writeNewRows(p, header, c.file))
			}
			if models[0] != models[1] {
				t.Errorf("%s: the models differ: %.40q and %.40q", c.data, models[0], models[1])
			}
		})
	}
}

// writeNewRows writes rows in the format of a file, with values beyond those of the training rows, and returns their file.
func writeNewRows(p *place, header, like string) string {
	if like == "t.svm" {
		p.write("new.svm", heldOutTable("", 0, 2, sparseRow))
		return "new.svm"
	}
	p.write("new.csv", heldOutTable(header, 0, 2, tableRow))
	return "new.csv"
}

func TestEarlyStoppingKeepsClassWeights(t *testing.T) {
	t.Parallel()
	p, r, rows := newPlace(t), rand.New(rand.NewPCG(1, 2)), []string{"a,b,c,y"}
	for range 3000 {
		a := r.NormFloat64()
		rows = append(rows, fmt.Sprintf("%.3f,%.3f,%.3f,%t", a, r.NormFloat64(), r.NormFloat64(), a+r.NormFloat64() > 2.5))
	}
	p.write("t.csv", strings.Join(rows, "\n"))
	const job = "{data: {train: t.csv, label: y, holdout: 0.5}, model: {kind: %s, class_weight: balanced}, run: {stop: {patience: 10}}, output: %[1]s}"
	p.write("trees.yaml", fmt.Sprintf(job, "gbdt"))
	if recall := reportedTestLoss([]byte(p.ok("train", "trees.yaml", "--json")), "recall"); !(recall > 0.5) {
		t.Errorf("the recall of trees is %g", recall)
	}
	p.write("linear.yaml", fmt.Sprintf(job, "logistic"))
	p.ok("train", "linear.yaml")
	if events := p.read("logistic/events.jsonl"); !strings.Contains(events, "weighted_logloss was best after epoch") {
		t.Errorf("the linear model has not stopped by the weighted loss:\n%s", events)
	}
}

func TestIgnoredKeysGetAWarning(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("t.svm", heldOutTable("", 0, 0, sparseRow))
	p.write("job.yaml", "{data: {train: t.svm}, model: logistic, output: out}")
	plain := p.ok("train", "job.yaml", "--json")
	given := p.ok("train", "job.yaml", "--json", "--force", "run.rules=1", "model.raw_penalty=true", "optimizer.damping=0.5")
	if want := "model.raw_penalty and optimizer.damping and run.rules cannot be set"; !strings.Contains(given, want) || strings.Contains(plain, "ignored_key") {
		t.Errorf("the report lacks %q:\n%s", want, given)
	}
	if reportedHash.FindString(plain) != reportedHash.FindString(given) {
		t.Error("the ignored keys have changed the model")
	}
}

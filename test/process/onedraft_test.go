package process

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
)

// The sample of the trials fits under the limit on the size of files, but their trees do not.
func TestFaultOfTheMachineChoosesNoModel(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.writeGenerated("t.csv", "a,b,c,y", 1200, func(i int, r *rand.Rand) string {
		x := [3]float64{r.Float64(), r.Float64(), r.Float64()}
		return fmt.Sprintf("%.3f,%.3f,%.3f,%.3f", x[0], x[1], x[2], corner(i, x, 0, r))
	})
	c := parley(t, "train", "t.csv", "--label=y")
	c.Dir, c.Env = p.dir, append(c.Env, "TMPDIR="+p.tmp)
	c.Path, c.Args = "/bin/sh", append([]string{"sh", "-c", `ulimit -f 48; exec "$@"`, "sh"}, c.Args...) // of 512 bytes
	if o := p.end(startCommand(t, c)); o.code != exitFailed || !strings.Contains(o.stderr, "no model was chosen") {
		t.Errorf("exit code %d:\n%s", o.code, o.stderr)
	}
}

func TestResumeVerifiesTheModel(t *testing.T) {
	t.Parallel()
	const line = "train rows.csv --label x --model linear --resume"
	p := placeWithTable(t)
	p.ok(strings.Fields(line)...)
	for _, name := range []string{"params.safetensors", "transform.json"} {
		file := "runs/rows/model/" + name
		intact := p.read(file)
		p.write(file, intact[:len(intact)-1]+"\xff")
		p.says(t, exitFailed, name, line)
		os.Remove(p.path(file))
		p.says(t, exitFailed, name, line)
		p.write(file, intact)
	}
	p.says(t, exitDone, "already finished", line)
}

func TestDraftOfEveryFormat(t *testing.T) {
	t.Parallel()
	p := placeWithTable(t)
	for _, name := range []string{"t.tsv", "t.jsonl", "t.parquet", "t.arrow"} {
		p.ok("data", "convert", "rows.csv", name)
		p.ok("train", name, "--label=x", "--model=linear", "--dry-run")
	}
	lines := func(name, format string) {
		text := ""
		for i := range 60 {
			text += fmt.Sprintf(format, i%2, 1+i%5, i/6, []string{"apple pear", "river lake", "stone wood"}[i%3])
		}
		p.write(name, text)
	}
	lines("docs.txt", "some words about %[4]s\n")
	lines("t.vw", "%[1]d | x:%[2]d %[4]s\n")
	lines("search.train", "%[1]d qid:%[3]d 1:%[2]d\n")
	lines("sizes.train", "%[1]d 1:%[2]d\n")
	lines("docs/one.txt", "some words about %[4]s\n")
	lines("docs/two.txt", "more words about %[4]s\n")
	p.write("sizes.train.query", "30\n30\n")
	p.write("docword.t.txt", "3\n3\n4\n1 1 2\n1 2 1\n2 2 1\n3 3 4\n")
	p.write("t-ubyte", "\x00\x00\x08\x02\x00\x00\x00\x02\x00\x00\x00\x02\x01\x02\x03\x04")
	p.write("labels", "\x00\x00\x08\x01\x00\x00\x00\x02\x00\x01")
	for _, args := range []string{"docs.txt --model lda", "docs.txt --model nmf data.train.format=text", "docs --model lda",
		"train.svm", "t.vw", "docword.t.txt --model lda", "t-ubyte data.train.labels=labels",
		"search.train model.loss=lambdarank", "search.train --task ranking", "sizes.train --model lambdarank"} {
		p.ok(strings.Fields("train --dry-run " + args)...)
	}
}

func TestDraftFlags(t *testing.T) {
	t.Parallel()
	p := placeWithTable(t)
	p.write("odd.csv", strings.Replace(p.read("rows.csv"), "shop", "c=d", 1))
	o := p.says(t, exitDone, "--label is repeated", "train odd.csv --label note --label x --ignore c=d --model linear --dry-run")
	if !strings.Contains(o.stdout, `"c=d": "ignore"`) || strings.Contains(o.stdout, `"numeric": "c=d"`) {
		t.Error(o.stdout)
	}
	p.says(t, exitUsage, "data.group", "train rows.csv --label bought --task ranking")
	p.says(t, exitUsage, "numeric grades", "train rows.csv --label note data.group=shop")
	p.says(t, exitUsage, "parley predict", "train odd.csv --label c=d --test rows.csv")
	if o = p.says(t, exitDone, "", "train rows.csv --label bought data.group=shop --dry-run"); !strings.Contains(o.stdout, `"yes": 1`) {
		t.Error(o.stdout)
	}
}

func TestCodesWithANamedModel(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.writeGenerated("t.csv", "query,branch,x,y", 600, func(i int, r *rand.Rand) string {
		branch := r.IntN(40)
		return fmt.Sprintf("q%d,%d,%.2f,%d", i/10, 100+branch, r.Float64(), branch*branch%7/2+r.IntN(2))
	})
	for args, want := range map[string]string{
		"--model gbdt":                        `"category": "branch"`,
		"data.group=query":                    `"category": "branch"`,
		"--model mlp data.read={x:number}":    `"branch": "category"`,
		"--model gbdt data.read.branch=point": `"branch": "point"`,
	} {
		words := strings.Fields("train t.csv --label y --dry-run " + args)
		words[len(words)-1] = strings.Replace(words[len(words)-1], ":", ": ", 1)
		if text := p.ok(words...); !strings.Contains(text, want) {
			t.Errorf("%s: the job lacks %s:\n%s", args, want, text)
		}
	}
}

// An additive model is continued on rows that lack one of its categories, and have a new one and missing values. It
// keeps what they do not contradict, and learns what has changed.
func TestWarmStartOfAnAdditiveModel(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	write := func(name string, rows, firstShop int, drift float64) {
		p.writeGenerated(name, "a,b,shop,y", rows, func(i int, r *rand.Rand) string {
			a, b, shop := 4*r.Float64(), 4*r.Float64(), firstShop+i%3
			y := 3*math.Sin(2*a) + (a-2)*(b-2) + float64(shop%3) + drift*math.Cos(2*b) + r.NormFloat64()/2
			if firstShop > 0 && i%50 == 49 {
				return fmt.Sprintf("%.3f,,s%d,%.3f", a, shop, y)
			}
			return fmt.Sprintf("%.3f,%.3f,s%d,%.3f", a, b, shop, y)
		})
	}
	write("old.csv", 800, 0, 0)
	write("few.csv", 15, 0, 0)
	write("new.csv", 200, 1, 2)
	write("later.csv", 900, 1, 2)
	rmse := func(model, data string) float64 {
		var e struct{ Metrics map[string]float64 }
		if err := json.Unmarshal([]byte(p.ok("evaluate", "--json", model, data)), &e); err != nil {
			t.Fatal(err)
		}
		return e.Metrics["rmse"]
	}
	p.trainReport("old.csv", "--label=y", "--model=gam", "output=old", "data.holdout=null")
	p.trainReport("few.csv", "--label=y", "model.init=old", "output=few")
	if before, after := rmse("old", "old.csv"), rmse("few", "old.csv"); after > 1.05*before {
		t.Errorf("15 more rows raise the error from %.3f to %.3f", before, after)
	}
	warm := p.trainReport("new.csv", "model.init=old", "output=warm", "data.holdout=null")
	if before, after := rmse("old", "later.csv"), rmse("warm", "later.csv"); after > 0.7 || before < 1.4 {
		t.Errorf("the error on later rows is %.3f, after %.3f", after, before)
	}
	if p.trainReport("warm/job.yaml", "--trainers=3").ModelSHA256 != warm.ModelSHA256 {
		t.Error("the saved job trains another model on three trainers")
	}
}

// The new rows have two classes of three, a constant column, and dates that may have the day or the month first.
// A draft of them alone would be another model.
func TestWarmStartKeepsTheFeatures(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	for name, kinds := range map[string]int{"old.csv": 3, "new.csv": 2} {
		p.writeGenerated(name, "day,promo,x,note,leak,y", 120, func(i int, r *rand.Rand) string {
			day, promo, class := 1+i%(12*kinds-12), i%5/4*(kinds-2), i%kinds
			return fmt.Sprintf("%02d/0%d/2024,%d,%.2f,a rather long note about the product number %d of this shop,%d,c%[6]d",
				day, 5-kinds, promo, r.Float64()+float64(class), i%30, class)
		})
	}
	old := p.trainReport("old.csv", "--label=y", "--ignore=leak", "--model=softmax", "output=old",
		"data.text=note", "data.features=[{time: day, parts: [weekday]}, {numeric: [promo, x]}, {category: note}]")
	p.says(t, exitUsage, "not a model for regression", "train new.csv model.init=old --task regression")
	warm := p.trainReport("new.csv", "--label=y", "model.init=old")
	if warm.Columns != old.Columns || warnsOf(&warm, "init_features_dropped") {
		t.Errorf("%d columns after %d, and %v", warm.Columns, old.Columns, warm.Warnings)
	}
}

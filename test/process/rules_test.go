package process

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/parse/coltype"
)

// cars is a table whose columns the rules of version 1 read in another way than those of
// today: NA among numbers, codes such as 02, and times.
func cars() string {
	power, zone := []int{70, 75, 90, 100, 110, 150, 165}, []string{"02", "2", "11"}
	var b strings.Builder
	b.WriteString("horsepower,zone,sold,price\n")
	for i := range 20000 {
		p := power[i*i%7]
		cell, price := fmt.Sprint(p), 400-p+i%5
		if i%13 == 5 {
			cell = "NA"
		}
		if i%3 == 0 {
			price += 20
		}
		fmt.Fprintf(&b, "%s,%s,2024-01-%02d 10:00:00,%d\n", cell, zone[i%3], 1+i%9, price)
	}
	return b.String()
}

// TestRulesOfVersion1: version 0.1.0 has written the files in testdata, on these cars. Jobs
// that were interrupted then go on with the columns that they began with, of csv and of
// Parquet, and its model predicts the same bytes.
func TestRulesOfVersion1(t *testing.T) {
	longTest(t)
	const (
		model       = "24eabffa005506ebf1d7ffe9fdd06f29513d2c960c9af61719c8d890f8d7c5f2" // of the job that nobody interrupted
		predictions = "a1076c02d710553733d2d44437ae9843083f22541dc492f2504b64cab9953bc4"
	)
	p := newPlace(t)
	if err := os.CopyFS(p.dir, os.DirFS(filepath.Join("testdata", "0.1.0"))); err != nil {
		t.Fatal(err)
	}
	p.write("cars.csv", cars())
	for _, output := range []string{"csv", "parquet"} {
		p.write(output+"/job.json", strings.ReplaceAll(p.read(output+"/job.json"), "/data", p.dir))
		p.ok("resume", output)
		if r := p.report(output); r.ModelSHA256 != model || len(r.Decisions) > 0 {
			t.Errorf("%s: another model, %s, of %d columns", output, r.ModelSHA256, r.Columns)
		}
	}
	sum := sha256.Sum256([]byte(p.ok("predict", "trained", "cars.csv")))
	if got := hex.EncodeToString(sum[:]); got != predictions {
		t.Errorf("other predictions: %s", got)
	}
}

// TestDecisions: training, the profile and the log say the same of columns, on any number of
// nodes, and a new job has the rules of today.
func TestDecisions(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("cars.csv", cars())
	p.write("job.yaml", "{data: {train: {path: cars.csv}, label: {column: price}}, model: {kind: linear}, output: out}")
	o := p.run("train", "job.yaml")
	if want := "data: horsepower: number, 1539 of 20000 missing (NA)\n"; o.code != exitDone || !strings.Contains(o.stderr, want) {
		t.Errorf("%d: %s", o.code, o.stderr)
	}
	var trained []coltype.Decision
	for _, text := range p.report("out").Decisions {
		var d coltype.Decision
		if err := json.Unmarshal(text, &d); err != nil {
			t.Fatal(err)
		}
		if d.Expected != (d.Column == "horsepower") {
			t.Errorf("only the remark on missing numbers is expected: %+v", d)
		}
		d.Expected = false  // a profile has no job, and so lacks this field
		if d.Column != "" { // else it is about the job
			trained = append(trained, d)
		}
	}
	var profile struct{ Decisions []coltype.Decision }
	if err := json.Unmarshal([]byte(p.ok("data", "profile", "cars.csv", "--json")), &profile); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(profile.Decisions, trained); diff != "" || len(trained) != 3 {
		t.Errorf("profile and training differ: %s", diff)
	}
	want := "horsepower\nhorsepower missing\nzone=02\nzone=11\nzone=2\nsold.hour=10\nsold.weekday=0\n"
	if got := p.read("out/model/vocabulary.txt"); !strings.HasPrefix(got, want) {
		t.Errorf("the columns are\n%s", got)
	}
	if !strings.Contains(p.read("out/job.json"), `"rules":10`) ||
		!strings.HasPrefix(p.read("out/model/transform.json"), `{"version":10`) {
		t.Error("the version of the rules is missing")
	}
	p.ok("train", "job.yaml", "output=several", "--servers", "2", "--trainers", "3")
	if one, several := p.report("out").ModelSHA256, p.report("several").ModelSHA256; one != several {
		t.Errorf("one node has the model %s, several have %s", one, several)
	}
	p.ok("train", "job.yaml", "output=read", "data.read={zone: number, sold: ignore}")
	if got := p.read("read/model/vocabulary.txt"); got != "horsepower\nhorsepower missing\nzone\n" {
		t.Errorf("data.read is not heeded: %s", got)
	}
}

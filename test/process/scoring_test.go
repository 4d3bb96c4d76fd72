package process

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// scoringPlace has a logistic model in data/out, whose features are hashed, and the rows data/new.csv.
func scoringPlace(t *testing.T) *place {
	p := newPlace(t)
	train, rows := "x,city,y\n", "id,x,city\n"
	for i := range 40 {
		train += fmt.Sprintf("%d.5,%s,%s\n", i, []string{"Oslo", "Rome"}[i%2], []string{"no", "yes"}[(i+i%3*2)/22])
		rows += fmt.Sprintf("%03d,%d,Oslo\n", i, i)
	}
	p.write("train.csv", train)
	p.write("data/new.csv", rows)
	p.write("job.yaml", "data: {train: {path: train.csv}, label: {column: y}, hash: {bits: 10}}\nmodel: {kind: logistic, l2: 0.01}\noutput: data/out\n")
	p.ok("train", "job.yaml")
	return p
}

func TestPredictTables(t *testing.T) {
	t.Parallel()
	p := scoringPlace(t)
	predict := func(args ...string) []string { return append([]string{"predict", "data/out", "data/new.csv"}, args...) }
	lines := p.ok(predict()...)
	first, _, _ := strings.Cut(lines, "\n")
	for _, c := range []struct{ flags, file, want string }{
		{"--out bare.csv", "bare.csv", lines},
		{"--out t.parquet", "t.parquet", "PAR1"},
		{"--out t.arrow", "t.arrow", "ARROW1"},
		{"--out t.tsv --keep city,id", "t.tsv", "city\tid\tprediction\nOslo\t000\t" + first + "\n"},
		{"--out t.jsonl --keep id --threshold 0", "t.jsonl", `{"id":"000","prediction":` + first + `,"class":"yes"}`},
		{"--out parts --keep id", "parts/part-00000.parquet", "PAR1"},
		{"--out parts/ --out-format csv", "parts/part-00000.csv", "prediction\n" + first},
		{"--explain 1", "", "prediction,feature_1,contribution_1\n" + first + ",x,-"},
		{"--threshold 0.5", "", "no\n"},
	} {
		got := p.ok(predict(strings.Fields(c.flags)...)...)
		if c.file != "" {
			got = p.read(c.file)
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %.80q, want %q", c.flags, got, c.want)
		}
	}
	for message, flags := range map[string]string{
		`data/new.csv: has no column "key" (the columns are id, x, city)`:                                                 "--keep key --out new/",
		"--out data: the directory has other files than earlier predictions, such as new.csv: give a new or an empty one": "--out data",
		"--json contradicts the output format parquet: omit the flag, or write a .jsonl file":                             "--json --out x.parquet",
		"--threshold 2: must be a probability from 0 to 1, or a finite margin for hinge":                                  "--threshold 2",
	} {
		p.refused(exitUsage, message, predict(strings.Fields(flags)...)...)
	}
}

func TestPredictOnCluster(t *testing.T) {
	longTest(t)
	p := scoringPlace(t)
	p.write("private.csv", p.read("data/new.csv"))
	node := startNode(t, "--data-roots", p.path("data"), "--outputs", p.path("cluster"))
	p.write("local/.keep", "")
	p.write("cluster/.keep", "")
	for _, out := range []string{"s.parquet", "parts/"} {
		p.ok("predict", "data/out", "data/new.csv", "--keep", "id", "--explain", "2", "--out", "local/"+out)
		p.ok("predict", "data/out", "data/new.csv", "--keep", "id", "--explain", "2", "--out", "cluster/"+out, "--cluster", node.Bind)
	}
	for _, name := range []string{"s.parquet", "parts/part-00000.parquet", "parts/_manifest.json"} {
		if p.read("local/"+name) != p.read("cluster/"+name) {
			t.Errorf("%s differs on the cluster", name)
		}
	}
	if diff := cmp.Diff(strings.ReplaceAll(p.list(p.path("local")), "local", "cluster"), p.list(p.path("cluster"))); diff != "" {
		t.Error(diff)
	}
	p.write("model/model.json", p.read("data/out/model/model.json"))
	for _, name := range []string{"params.safetensors", "transform.json"} {
		p.write("model/"+name, p.read("data/out/model/"+name))
	}
	for want, args := range map[string][3]string{
		"private.csv: on this node, jobs may read only":  {"data/out", "private.csv", "cluster/x.csv"},
		"model: on this node, jobs may read only":        {"model", "data/new.csv", "cluster/x.csv"},
		"local/x.csv: on this node, jobs may write to o": {"data/out", "data/new.csv", "local/x.csv"},
	} {
		if o := p.run("predict", args[0], args[1], "--out", args[2], "--cluster", node.Bind); o.code != exitUsage || !strings.Contains(o.stderr, want) || p.exists(args[2]) {
			t.Errorf("%v: exit code %d: %s", args, o.code, o.stderr)
		}
	}
	p.ok("backup", "jobs.tar", "--cluster", node.Bind) // which looks for the models of jobs that are done
}

func TestKeepWithTopics(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	newsFile(p)
	p.ok("train", "news.yaml")
	p.write("new.jsonl", `{"id":7,"title":"a\tb","body":"moon"}`+"\n"+`{"id":"8","body":"hockey"}`+"\n")
	if got := p.ok("transform", "out", "new.jsonl", "--keep", "id"); !strings.HasPrefix(got, "id,topic_0,topic_1\n7,") {
		t.Errorf("transform: %s", got)
	}
	if got := p.ok("similar", "out", "new.jsonl", "rocket", "--top", "1", "--keep", "id,title"); got != "1\t1.000000\t7\ta\\tb\n" {
		t.Errorf("similar: %q", got)
	}
	var found []map[string]any
	if err := json.Unmarshal([]byte(p.ok("similar", "out", "new.jsonl", "ice", "--keep", "id", "--json")), &found); err != nil || found[0]["id"] != "8" || found[1]["id"] != 7.0 {
		t.Errorf("similar: %v, %v", found, err)
	}
	p.refused(exitUsage, "rocket.txt: no such file: correct the name, or pass the text on standard input (-) to search for these words", "similar", "out", "new.jsonl", "rocket.txt")
}

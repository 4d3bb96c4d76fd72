package process

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
)

// filmsPlace has the model films of package model, and some inputs for it.
func filmsPlace(t *testing.T) *place {
	p := newPlace(t)
	if err := os.CopyFS(p.path("films"), os.DirFS("../../model/testdata/films")); err != nil {
		t.Fatal(err)
	}
	p.write("users.txt", "viewer\n7\n007\n\n07\n7\n")
	p.write("empty.txt", "")
	p.write("items.csv", "price,film\n1,Tron\n2,Emma\n3,Jaws\n")
	p.write("history.csv", "viewer,film,times\nnew,Tron,1\n7,Jaws,1\nnew,Alien,2\nnew,Dune,0\n")
	p.write("later.csv", "viewer,film,times\n007,Tron,1\n007,Tron,1\n007,Jaws,1\n7,Emma,1\nnew,Amelie,1\nnew,Up,0\n")
	return p
}

func TestRecommend(t *testing.T) {
	t.Parallel()
	p, scores := filmsPlace(t), regexp.MustCompile(`,[^,]*\n`)
	for _, c := range []struct{ flags, want, warning string }{
		{"--users users.txt --top 1", "7,Juno,1 007,Tron,1 07,Amelie,1 ", "1 of 3 users are unknown"},
		{"--users users.txt --items items.csv --top 99", "7,Tron,1 007,Tron,1 007,Emma,2 07,Emma,1 07,Tron,2 ", "1 of 3 items are unknown"},
		{"--history history.csv --top 1", "new,Dune,1 7,Juno,1 ", "were ignored"},
		{"--history history.csv --items items.csv --include-seen --top 1", "new,Tron,1 7,Emma,1 ", "were ignored"},
		{"--users 7,007 --items Tron --top 1", "7,Tron,1 007,Tron,1 ", ""},
		{"--like Alien --top 2", ",Dune,1 ,Tron,2 ", ""},
		{"--like Alien --top 1 --exclude Dune", ",Tron,1 ", ""},
		{"--like Alien --items Tron,Emma --exclude Tron --exclude Emma", "", ""},
		{"--users 7,007 --items Tron,Emma --exclude items.csv", "", ""},
		{"--users 007 --top 1 --exclude users.txt", "007,Tron,1 ", "knows none"},
		{"--users 007 --top 1 --exclude empty.txt", "007,Tron,1 ", ""},
		{"--items empty.txt", "", "the list is empty"},
		{"--new-items history.csv --top 1", "new,Dune,1 7,Juno,1 ", "were ignored"},
	} {
		got := p.says(t, exitDone, c.warning, "recommend films "+c.flags).stdout
		if scores.ReplaceAllString(got, " ") != "user,item,rank "+c.want {
			t.Errorf("%s: got %swant %s", c.flags, got, c.want)
		}
	}
	p.says(t, exitDone, "1 of 3 users have no item that is new", "evaluate films later.csv --require recall_at_10>=0.75,recall_at_10<=0.75")
	p.says(t, exitDone, "", "evaluate films later.csv --include-seen --require recall_at_10>0.8")
}

func TestGivenSettingsAreChecked(t *testing.T) {
	t.Parallel()
	p, log := newPlace(t), []byte("user,item\n")
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 3000 { // three tastes, each with popular and rare items
		log = fmt.Appendf(log, "%d,%d\n", i%300, 3*random.IntN(1+random.IntN(20))+i%3)
	}
	p.write("log.csv", string(log))
	p.write("job.yaml", "{data: {train: log.csv, user: user, item: item}, model: {kind: als, rank: 3, l2: 3, alpha: 1}, output: out}")
	for overrides, want := range map[string]string{"": "", "model.rank=50 model.l2=1e-3": "not_above_popularity"} {
		p.ok(strings.Fields("train job.yaml --force " + overrides)...)
		if got := p.report("out").Warnings; (len(got) == 0) != (want == "") || want != "" && got[0].Code != want {
			t.Errorf("%s: the warnings are %v, want %q", overrides, got, want)
		}
	}
	p.ok("train", "job.yaml", "run.publish={}", "output=gated")
	p.says(t, exitUnmet, "unlike with version 1", "train job.yaml run.publish={} output=gated model.rank=50 model.l2=1e-3")
	if o := p.run("train", "job.yaml", "model.l2=500", "output=useless"); o.code == exitDone || p.exists("useless/model") ||
		!strings.Contains(o.stderr, "lower model.l2") {
		t.Errorf("vectors near 0: exit code %d: %s", o.code, o.stderr)
	}
}

func TestRecommendRefuses(t *testing.T) {
	t.Parallel()
	p := filmsPlace(t)
	p.write("bad.csv", "viewer,film,times\n7,Dune,-1\n,Dune,1\n")
	for line, want := range map[string]string{
		"recommend films --history bad.csv":         "bad.csv:2: weight",
		"recommend films --users bad.csv":           "bad.csv:3: the id is missing",
		"recommend films --users items.csv":         `no column "viewer"`,
		"recommend films --items users.txt":         "knows none",
		"recommend films --like Jaws":               `no item "Jaws"`,
		"recommend films --like=A --like=B":         "takes one item",
		"recommend films --users 7,8":               `no id "8"`,
		"recommend films --exclude Jaws":            `no id "Jaws"`,
		"recommend films --history a --new-items b": "exclude each other",
		"recommend films --top 0":                   "at least 1",
		"predict films later.csv":                   "use parley recommend",
	} {
		p.says(t, exitUsage, want, line)
	}
	p.write("films/transform.json", strings.Replace(p.read("films/transform.json"), "Dune", "Dumb", 1))
	p.says(t, exitFailed, "transform.json was changed", "recommend films")
}

func TestRecommendOnCluster(t *testing.T) {
	longTest(t)
	p, log := filmsPlace(t), []byte("viewer,film\n")
	for i := range 3000 { // two parts, and each user's rows are far apart
		log = fmt.Appendf(log, "u%d,%s\n", i%1500, []string{"Alien", "Dune", "Emma", "Juno"}[i%7%4])
	}
	p.write("log.csv", string(log))
	at := " --cluster " + startNode(t, "--data-roots", t.TempDir(), "--max-uploads", "1MB").Bind
	for flags, rows := range map[string]int{"--new-items later.csv --top 1 --exclude Juno": 3,
		"--top 2": 18, "--include-seen": 54, "--users 7 --top 1": 1, "--users users.txt --items items.csv": 5, "--history log.csv --top 3": 4500} {
		p.says(t, exitDone, "", "recommend films --out local/ "+flags)
		p.says(t, exitDone, "", "recommend films --out cluster/ "+flags+at)
		manifest := p.read("cluster/_manifest.json") // which has the hashes of the parts
		if manifest != p.read("local/_manifest.json") || !strings.Contains(manifest, fmt.Sprintf(`"rows": %d,`, rows)) {
			t.Errorf("%s: the output differs on the cluster, or does not have %d rows: %s", flags, rows, manifest)
		}
	}
	const evaluate = "evaluate films log.csv --against films --json"
	if p.says(t, exitDone, "", evaluate+at).stdout != p.says(t, exitDone, "", evaluate).stdout {
		t.Error("the evaluations differ")
	}
}

package datashard

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

func eventSpec() fitting.Spec {
	return fitting.Spec{User: "u", Item: "i", Weight: &job.Column{Column: "w"}, Rules: feature.Rules}
}

// eventsText lists rows as user/item/weight, with ? for an unknown id.
func eventsText(t *testing.T, m *plan.Manifest, rows *batch.CSR) string {
	decoded, err := DecodeTransform(m)
	if err != nil {
		t.Fatal(err)
	}
	e := decoded.Transform().Events()
	users, items := append([]string{"?"}, e.Users.Strings()...), append([]string{"?"}, e.Items.Strings()...)
	var all []string
	for row := range rows.Rows() {
		user, item, weight := rows.Event(row)
		all = append(all, fmt.Sprint(users[user+1], "/", items[item+1], "/", weight))
	}
	return fmt.Sprintf("%dx%d %s", m.Users, m.Columns, strings.Join(all, " "))
}

func TestEventsKeepTheirIDs(t *testing.T) {
	for name, c := range map[string]struct{ content, want string }{
		"spellings.csv": {"i,label,u,w\nNA,,7.0,1\nTrue,,007,2\ntrue,,7,0.5\n\u00e9,,(missing),1\ne\u0301,,7,1\nnone,,8,0\n",
			"3x5 7/NA/1 007/True/2 7/true/0.5 (missing)/\u00e9/1 7/e\u0301/1 ?/?/0"},
		"integers.csv": {"u,i,w\n0,16777215,1\n00,16777216,1\n-0,4294967296,1\n10,0,1\n:,0,1\n",
			"5x4 0/16777215/1 00/16777216/1 -0/4294967296/1 10/0/1 :/0/1"},
		"commas.csv": {"u;i;w\n1,0;a;1,5\n1,00;a;2,25\n", "2x1 1,0/a/1.5 1,00/a/2.25"},
		"long.jsonl": {`{"u":9007199254740993,"i":"a\nb","w":1}` + "\n" + `{"u":9007199254740992,"i":7,"w":2}` + "\n",
			"2x2 9007199254740993/a\nb/1 9007199254740992/7/2"},
		"numbers.parquet": {numbersFile(t, "u", []float64{7, 1e15}, "i", []float64{3.5, -3}, "w", []float64{1, 2}),
			"2x2 7/3.5/1 1000000000000000/-3/2"},
	} {
		d, m := trainedOn(t, name, c.content, eventSpec())
		if got := eventsText(t, m, all(t, d)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestEventsHaveTheIDsOfHeldOutRows(t *testing.T) {
	spec := eventSpec()
	spec.Holdout, spec.Split = 0.25, &job.Split{Time: "t"}
	_, m := trainedOn(t, "a.csv", "u,i,w,t\nlate,z,1,4\n7,x,1,1\n7,y,1,2\nb,x,1,3\n", spec)
	got := eventsText(t, m, predicted(t, m, "b.csv", "u,i\nlate,z\n7.0,x\nb,new\n6,8\n"))
	if want := "3x3 late/z/1 7/x/1 b/?/0 ?/?/0"; got != want || m.Folds.HoldoutRows != 1 {
		t.Errorf("got %q with %d held-out rows, want %q", got, m.Folds.HoldoutRows, want)
	}
}

func TestBadEvents(t *testing.T) {
	const head = "u,i,w\na,b,1\n"
	for want, content := range map[string]string{
		"a.csv:3: the user id in column u is missing":     head + ",b,1\n",
		"a.csv:3: the item id in column i is missing":     head + "a,\"\",1\n",
		"a.csv:3: weight w is -1":                         head + "a,b,-1\n",
		`a.csv: data.item: no column "i"`:                 "u,j,w\na,b,1\n",
		"a.parquet:2: the user id in column u is missing": numbersFile(t, "u", []float64{7, math.NaN()}, "i", []float64{3, 3}, "w", []float64{1, 2}),
	} {
		name, _, _ := strings.Cut(want, ":")
		err := readAll(t, Source{Path: job.Location(filepath.Join(write(t, name, content), name)), Spec: eventSpec()})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func BenchmarkReadMillionEvents(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	dir := write(b, "a.csv", linesOf("u,i,w", 1e6, func(int) string { return fmt.Sprint(r.IntN(1e5), ",", r.IntN(1e4), ",1") }))
	for b.Loop() {
		d := openAs(b, Source{Path: job.Location(filepath.Join(dir, "a.csv")), Spec: eventSpec()}, Options{})
		manifestOf(b, d)
		loadAll(b, d)
	}
}

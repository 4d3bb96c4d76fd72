package process

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// smallSample is the environment variable with which a command samples data of more than 50,000 rows.
// TestMain builds the command with testdata/testhooks.go, which reads it.
const smallSample = "PARLEY_TEST_SMALL_SAMPLE"

// TestDraftFromASample trains on two files that are sorted by label. A few rows in the last one are unlike the others,
// and lie between the runs of the sample.
func TestDraftFromASample(t *testing.T) {
	longTest(t)
	const rows = 27_500
	for name, c := range map[string]struct {
		first, last, odd string
		oddRows          int
		redraft          bool
		probe, want      string
	}{
		"a third class":     {"1,0,,no", "2,0,,yes", "9,0,,odd", 200, true, "9,0,", "odd"},
		"an unmapped class": {"1,0,,u", "2,0,,t", "9,0,,odd", 5, true, "9,0,", "odd"},
		"a notation":        {"1,0,,no", "2,0,,yes", "2nd,0,,yes", 200, true, "2,0,", "yes"},
		"unreadable cells":  {"1,0,,no", "2,0,,yes", "2nd,0,,yes", 200, false, "2,0,", "yes"},
		"a few bad rows":    {"1,0,,no", "2,0,,yes", "2", 3, false, "2,0,", "yes"},
		"a constant column": {"1,0,,no", "2,0,,yes", "1,1,,yes", 200, false, "1,1,", "yes"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlace(t)
			p.env = append(p.env, smallSample+"=1")
			p.writeGenerated("t1.csv", "x,flag,note,y", rows, func(int, *rand.Rand) string { return c.first })
			p.writeGenerated("t2.csv", "x,flag,note,y", rows, func(i int, _ *rand.Rand) string {
				if at := i - (rows - 1000); 0 <= at && at < c.oddRows {
					return c.odd
				}
				return c.last
			})
			args := []string{"train", "t*.csv", "--label=y", "--model=gam", "data.refit=false", "output=out", "--resume"}
			if name == "a notation" { // otherwise so few cells are missing values
				args = append(args, "data.unreadable=refuse")
			}
			o := p.run(args...)
			if strings.Contains(o.stdout+o.stderr, "count as missing values: 200 of x") != (name == "unreadable cells") {
				t.Errorf("the warnings are:\n%s", o.stdout)
			}
			if o.code != exitDone || !strings.Contains(o.stderr, "drafted from a sample") ||
				strings.Contains(o.stderr, "drafted again") != c.redraft {
				t.Fatalf("exit code %d:\n%s", o.code, o.stderr)
			}
			if o := p.run(args...); o.code != exitDone || !strings.Contains(o.stderr, "already finished") {
				t.Errorf("the repeated command has the exit code %d:\n%s", o.code, o.stderr)
			}
			p.write("new.csv", fmt.Sprintf("x,flag,note\n%s\n", c.probe))
			args = []string{"predict", "out", "new.csv"}
			if c.want == "yes" {
				args = append(args, "--threshold=0.5")
			}
			if o := p.run(args...); o.stdout != c.want+"\n" {
				t.Errorf("the prediction is %q, want %s\n%s", o.stdout, c.want, o.stderr)
			}
		})
	}
}

// placeRareRows writes t.jsonl, with 50 copies of a row between the runs of its sample.
func placeRareRows(t *testing.T, rare string) *place {
	p, usual := newPlace(t), `{"x":1,"late":null,"y":"no"}`+"\n"+`{"x":2,"late":"","y":"yes"}`+"\n"
	p.env = append(p.env, smallSample+"=1")
	p.write("t.jsonl", strings.Repeat(usual, 27_000)+strings.Repeat(rare+"\n", 50)+strings.Repeat(usual, 500))
	return p
}

func TestUnsampledColumns(t *testing.T) {
	t.Parallel()
	args := []string{"train", "t.jsonl", "--label=y", "--model=logistic", "data.holdout=null", "output=out"}
	p := placeRareRows(t, `{"x":1,"late":"a","y":"yes"}`)
	if o := p.run(append(args, "--dry-run")...); !strings.Contains(o.stdout, `"late"`) {
		t.Errorf("a column that is empty only in the sample is not used: %+v", o)
	}

	p = placeRareRows(t, `{"x":1,"rare":3,"y":"yes"}`)
	if o := p.run(append(args, "--dry-run")...); !strings.Contains(o.stdout, `"rare"`) {
		t.Errorf("a field that only the sample lacks is not used: %+v", o)
	}
}

func TestRejectedSampleNamesAllRows(t *testing.T) {
	t.Parallel()
	p := placeRareRows(t, `{"x":9,"y":"odd"}`)
	o := p.run("tune", "t.jsonl", "--label=y", "--model=gbdt", "output=out")
	if o.code != exitUsage || !strings.Contains(o.stderr, "again from the data with --all-rows") {
		t.Errorf("%+v", o)
	}
	cluster := "--cluster=" + startNode(t).Bind
	id := strings.TrimSpace(p.ok("train", "out/job.yaml", "--detach", cluster))
	if o := p.run("wait", id, cluster); !strings.Contains(o.stdout, "again from the data with --all-rows") {
		t.Errorf("parley wait: %+v", o)
	}
}

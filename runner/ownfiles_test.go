package runner

import (
	"os"
	"testing"
)

func TestJobKeepsTheUsersFiles(t *testing.T) {
	f := newFixture(t)
	f.write("in/rows.csv", table(1, 200))
	const publishes = "run.publish.keep=2"
	for name, r := range map[string]Request{
		"a/events.jsonl":          ofJob("output=a").forced(),
		"b/report.json":           ofJob("output=b", publishes),
		"c/folds.csv":             ofJob("output=c").folded(2),
		"d/folds.csv":             ofJob("output=d", publishes),
		"e/rejected/letters.txt":  ofJob("output=e", publishes),
		"f/versions/1/thesis.txt": ofJob("output=f", publishes),
		"g/versions/1/thesis.txt": ofJob("output=g", "data.train.path=in", "run.until=now"),
	} {
		f.write(name, "mine")
		f.refuses(r, "is in the way")
		f.equal(name, read(name), "mine")
	}
}

func TestJobKeepsItsInput(t *testing.T) {
	f := newFixture(t)
	f.train(ofJob())
	f.must(os.Symlink("out/events.jsonl", "link.jsonl"))
	f.write("out/model/rows.csv", table(1, 200))
	for _, path := range []string{"out/events.jsonl", "link.jsonl", "out/model/rows.csv"} {
		f.refuses(ofJob("data.train="+path).forced(), "which it reads as data.train")
	}
}

func TestRowsInAnOutputArePrivate(t *testing.T) {
	f := newFixture(t)
	f.write("rows.csv", table(1, 200)+"1,2\n")
	f.train(ofJob("data.quality.max_bad_rows=1", "run.publish.keep=2").folded(2))
	for _, name := range []string{"quarantine.jsonl", "folds.csv", "versions/1/quarantine.jsonl", "versions/1/folds.csv"} {
		info, err := os.Stat("out/" + name)
		f.must(err)
		f.equal(name, info.Mode(), os.FileMode(0o600))
	}
}

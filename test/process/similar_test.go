package process

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestSimilarQueries(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	newsFile(p)
	p.ok("train", "news.yaml")
	similar := func(args ...string) []string {
		return append([]string{"similar", "out", "news.jsonl", "--top=3", "--keep=body"}, args...)
	}
	want := ""
	for i, query := range []string{"rocket moon", "ice crew"} {
		for line := range strings.Lines(p.ok(similar(query)...)) {
			want += fmt.Sprint(2*i+1, "\t", line)
		}
	}
	p.write("q.txt", "rocket moon\n\nice crew\n")
	p.write("q.csv", "body\nrocket moon\nxyzzy\nice crew\n")
	p.write("lines.csv", "rocket moon\nxyzzy\nice crew\n")
	p.ok("transform", "out", "q.csv", "--keep=body", "--out=q.parquet")
	for _, queries := range []string{"q.txt", "q.csv", "q.parquet", "lines.csv --queries-format=text"} {
		if o := p.run(similar(strings.Fields("--queries " + queries)...)...); o.stdout != want || !strings.Contains(o.stderr, "1 of 3 queries") {
			t.Errorf("%s: got\n%s%swant\n%s", queries, o.stdout, o.stderr, want)
		}
	}
	var found []map[string]any
	err := json.Unmarshal([]byte(p.ok(similar("--queries=news.jsonl", "--json")...)), &found)
	if err != nil || len(found) != 72 || found[71]["query"] != 24.0 || len(found[71]) != 4 {
		t.Errorf("JSON: %v, %v", found, err)
	}
	if got := p.onTerminal("similar out news.jsonl --queries q.txt"); !strings.Contains(got, "query  row  cosine") {
		t.Errorf("the terminal shows\n%s", got)
	}

	p.write("none.txt", "xyzzy\n")
	p.refused(exitUsage, "none.txt: no query has terms that the model knows: check its format and its columns", similar("--queries=none.txt")...)
	p.refused(exitUsage, "q.parquet: is a Parquet file, but QUERY must be plain text: use --queries to search for each row of a dataset", similar("q.parquet")...)
	if o := p.run(similar("q.csv")...); o.stdout == "" || !strings.Contains(o.stderr, "use --queries") {
		t.Errorf("a csv file as one query: %s%s", o.stdout, o.stderr)
	}
}

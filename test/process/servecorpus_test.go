package process

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// article returns the text of document n. No two of the first hundred have the same words.
func article(n int) string {
	return strings.Repeat("rocket orbit ", 1+n%5) + strings.Repeat("hockey goal ", 1+n/5%4) + strings.Repeat("bread flour ", n/20)
}

func writeArticles(p *place, name, header, line string, from, to int) {
	text := header
	for n := from; n < to; n++ {
		text += fmt.Sprintf(line, n, article(n))
	}
	p.write(name, text)
}

// awaitSameHits waits until the server finds what parley similar does, which reads the model and the corpus anew.
func awaitSameHits(t *testing.T, p *place, server *agentProcess, corpus string, keep []string) {
	t.Helper()
	const query = "rocket rocket hockey bread"
	var want []map[string]any
	printed := p.ok(append([]string{"similar", "out", corpus, query, "--top", "100", "--json"}, keep...)...)
	if err := json.Unmarshal([]byte(printed), &want); err != nil || len(want) < 20 {
		t.Fatalf("%s: %v", printed, err)
	}
	byRow := cmpopts.SortSlices(func(a, b map[string]any) bool { return a["row"].(float64) < b["row"].(float64) })
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		var got struct{ Predictions [1][]map[string]any }
		answer := invoke(t, server, 200, `{"instances":["`+query+`"],"params":{"similar":true,"top":100}}`)
		if err := json.Unmarshal([]byte(answer), &got); err != nil {
			t.Fatalf("%s: %v", answer, err)
		}
		diff := cmp.Diff(want, got.Predictions[0], byRow, cmpopts.EquateApprox(0, 3e-7))
		if diff == "" {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the server differs from parley similar: %s", diff)
		}
	}
}

// TestServeFollowsCorpus changes corpora of each shape, and then the model.
func TestServeFollowsCorpus(t *testing.T) {
	t.Parallel()
	const jsonLine = `{"id": %d, "text": %q}` + "\n"
	for _, c := range []struct {
		kind, corpus, keep string
		write              func(p *place, from, to int)
	}{
		{"lda", "docs.tsv", "", func(p *place, from, to int) { writeArticles(p, "docs.tsv", "id\ttext\n", "%d\t%s\n", from, to) }},
		{"nmf", "docs.parquet", "id", func(p *place, from, to int) {
			writeArticles(p, "docs.csv", "id,text\n", "%d,%s\n", from, to)
			p.ok("data", "convert", "docs.csv", fmt.Sprint(from, ".parquet"))
			if err := os.Rename(p.path(fmt.Sprint(from, ".parquet")), p.path("docs.parquet")); err != nil {
				p.t.Fatal(err)
			}
		}},
		{"lsi", "lake", "day,id", func(p *place, from, to int) {
			_ = os.RemoveAll(p.path("lake/day=0"))
			for n := from; n < to; n += 10 {
				writeArticles(p, fmt.Sprintf("lake/day=%d/part.jsonl", n), "", jsonLine, n, n+10)
			}
		}},
		{"lsi", "folder", "path", func(p *place, from, to int) {
			for n := range to {
				name := fmt.Sprintf("folder/%d.txt", n)
				if n < from {
					_ = os.Remove(p.path(name))
				} else {
					p.write(name, article(n))
				}
			}
		}},
	} {
		t.Run(c.corpus, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			writeArticles(p, "train.jsonl", "", jsonLine, 0, 60)
			p.write("topics.yaml", "data: {train: train.jsonl, text: {field: text, max_df: 1.0}}\noutput: out\n"+
				"model: {kind: "+c.kind+", topics: 3}\n")
			p.ok("train", "topics.yaml")
			c.write(p, 0, 30)
			var keep []string
			if c.keep != "" {
				keep = []string{"--keep", c.keep}
			}
			server := p.serve(append([]string{"out", "--corpus", c.corpus, "--watch", "20ms"}, keep...)...)
			awaitSameHits(t, p, server, c.corpus, keep)
			c.write(p, 10, 50)
			awaitSameHits(t, p, server, c.corpus, keep)
			writeArticles(p, "train.jsonl", "", jsonLine, 20, 100)
			p.ok("train", "topics.yaml", "--force")
			awaitSameHits(t, p, server, c.corpus, keep)
		})
	}
}

// TestServeFollowsNumbers changes corpora that are not text. The server must then answer like a new one.
func TestServeFollowsNumbers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, header, line, query string }{
		{"rows.svm", "", "0 1:%d 2:%d 3:%d\n", `"1:1 3:2"`},
		{"rows.csv", "a,b,c\n", "%d.5,%d.5,%d.5\n", `{"a": 1, "b": 0, "c": 2}`},
	} {
		p := newPlace(t)
		write := func(from, to int) {
			text := c.header
			for n := from; n < to; n++ {
				text += fmt.Sprintf(c.line, 1+n%7, 1+n%5, n)
			}
			p.write(c.name, text)
		}
		search := func(server *agentProcess) string {
			return invoke(t, server, 200, `{"instances":[`+c.query+`],"params":{"similar":true,"top":100}}`)
		}
		write(0, 40)
		p.ok("train", c.name, "--model", "lsi", "model.topics=2", "output=out")
		server := p.serve("out", "--corpus", c.name, "--watch", "20ms")
		write(5, 60)
		want := search(p.serve("out", "--corpus", c.name))
		for deadline := time.Now().Add(time.Minute); search(server) != want && time.Now().Before(deadline); {
			time.Sleep(20 * time.Millisecond)
		}
		sameText(t, want, search(server))
	}
}

func TestServeRefusesKeep(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	newsFile(p)
	p.ok("train", "news.yaml")
	p.refused(2, "--keep id names columns of a corpus, but its model has none: give it with --corpus", "serve", "out", "--keep", "id")
	p.refused(2, "--keep: each similar document has the field row already: rename that column in the corpus",
		"serve", "out", "--corpus", "news.jsonl", "--keep", "body,row")
	p.refused(2, `--corpus: news.jsonl: has no column "id" (the columns are body)`,
		"serve", "out", "--corpus", "news.jsonl", "--keep", "id")
}

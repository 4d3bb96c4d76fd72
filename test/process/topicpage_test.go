package process

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/report/topics"
)

func TestTopicPage(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	newsFile(p)
	p.ok("train", "news.yaml")
	read := func() (page topics.Page) {
		_, text, _ := strings.Cut(readFile(t, filepath.Join(p.dir, "t.html")), `type="application/json">`)
		if err := json.NewDecoder(strings.NewReader(text)).Decode(&page); err != nil {
			t.Fatal(err)
		}
		return page
	}
	p.ok("topics", "out", "--html", "t.html")
	if page := read(); len(page.Topics) != 2 || len(page.Terms) == 0 || !page.Signed || page.Documents != 0 {
		t.Errorf("without a corpus: %+v", page)
	}

	// The only documents with known terms are in the second shard.
	p.write("new.jsonl", strings.Repeat(`{"id": 1, "body": "xyzzy"}`+"\n", 1500)+`{"body": "Rocket <b>orbit"}`+"\n"+`{"body": "hockey\nteam goal"}`+"\n")
	if with, without := p.ok("topics", "out", "--corpus", "new.jsonl", "--html", "t.html"), p.ok("topics", "out", "--corpus", "new.jsonl"); with != without {
		t.Errorf("--html changes the output:\n%s\n%s", with, without)
	}
	p.refused(exitUsage, "missing.jsonl: no such file or directory: correct the path", "topics", "out", "--corpus", "missing.jsonl", "--html", "t.html") // and keeps the file
	texts := map[int64]string{}
	for _, topic := range read().Topics {
		if topic.NPMI == nil || len(topic.Examples[0]) != 1 {
			t.Fatalf("topic %+v", topic)
		}
		texts[topic.Examples[0][0].Row] = topic.Examples[0][0].Text
	}
	if texts[1501] != "Rocket <b>orbit" || texts[1502] != "hockey team goal" {
		t.Errorf("examples %v", texts)
	}
	p.refused(exitUsage, "--html out: not a regular file: choose another file", "topics", "out", "--html", "out")
	p.refused(exitUsage, "--html no/t.html: cannot write there: no such file or directory: choose another file", "topics", "out", "--html", "no/t.html")
}

// TestExplainedShares uses orthogonal columns. Their sums of squares are 36, 16 and 8, and centering makes the last 4.
func TestExplainedShares(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("rows.svm", "0 1:3 2:2 3:2\n0 1:3 2:-2\n0 1:-3 2:2\n0 1:-3 2:-2 3:2\n")
	p.write("job.yaml", "{data: {train: {path: rows.svm}}, model: {kind: lsi, topics: 2}, output: out}")
	check := func(output, setting string, want ...float64) {
		t.Helper()
		p.ok("train", "job.yaml", "output="+output, setting)
		var list []struct{ Explained *float64 }
		if err := json.Unmarshal([]byte(p.ok("topics", output, "--json", "--html", "t.html")), &list); err != nil {
			t.Fatal(err)
		}
		var got []float64
		for _, topic := range list {
			if topic.Explained != nil {
				got = append(got, *topic.Explained)
			}
		}
		if !cmp.Equal(got, want, cmpopts.EquateApprox(1e-6, 0)) {
			t.Errorf("%s: explained %v, want %v", output, got, want)
		}
		if plotted := strings.Contains(readFile(t, p.path("t.html")), `"explained":[0.`); plotted != (want != nil) {
			t.Errorf("%s: the page has the shares: %t", output, plotted)
		}
	}
	check("svd", "model.center=false", 36.0/60, 16.0/60)
	check("pca", "model.center=true", 36.0/56, 16.0/56)
	check("updated", "model.init=svd")
	if got := p.onTerminal("topics svd"); !strings.Contains(got, "26.67%     86.67%") {
		t.Errorf("the terminal shows\n%s", got)
	}
}

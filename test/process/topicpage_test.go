package process

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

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

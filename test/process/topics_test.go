package process

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/report/explain"
	"parley/predict"
)

// newsFile writes documents about two subjects, in turn.
func newsFile(p *place) {
	subjects := [2][]string{
		{"rocket orbit launch shuttle", "orbit moon rocket crew", "launch crew shuttle moon"},
		{"hockey goal ice team", "team season goal hockey", "ice season hockey team"},
	}
	text := new(strings.Builder)
	for i := range 24 {
		fmt.Fprintf(text, `{"body": "%s %s"}`+"\n", subjects[i%2][i%3], subjects[i%2][(i+1)%3])
	}
	p.write("news.jsonl", text.String())
	p.write("news.yaml", "name: news\ndata:\n  train: {path: news.jsonl}\n  text: {field: body}\nmodel: {kind: lsi, topics: 2}\noutput: out\n")
}

// TestTopics trains on documents and goes through what can be asked of the model.
func TestTopics(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	newsFile(p)
	if out := p.ok("train", "news.yaml"); !strings.Contains(out, "next: parley transform out news.jsonl\n      parley topics out\n") || !strings.Contains(out, "tolerance 1e-06") {
		t.Errorf("train says\n%s", out)
	}
	r := p.report("out")
	if len(r.Topics) != 2 || !(r.Topics[1].Residual <= 1e-6) || !(r.Metrics.Train["explained"] > 0.5) {
		t.Errorf("report %+v", r)
	}
	p.ok("train", "news.yaml", "output=ten", "model.block=10")
	if ten := p.report("ten"); ten.ModelSHA256 != r.ModelSHA256 {
		t.Errorf("ten vectors are not rounded up to 16: %+v", ten)
	}

	var topics []explain.Topic
	if err := json.Unmarshal([]byte(p.ok("topics", "out", "--top", "3", "--json", "--corpus", "news.jsonl")), &topics); err != nil {
		t.Fatal(err)
	}
	for _, topic := range topics { // of one subject, with one sign
		first := strings.Contains("rocket orbit launch shuttle moon crew", topic.Terms[0].Feature)
		for _, term := range topic.Terms {
			if term.Weight <= 0 || strings.Contains("rocket orbit launch shuttle moon crew", term.Feature) != first {
				t.Errorf("topic %+v", topic)
			}
		}
		if topic.Coherence == nil || !(topic.Coherence.NPMI > 0.3 && topic.Coherence.NPMI <= 1) || topic.Coherence.UMass > 0.1 {
			t.Errorf("coherence %+v", topic.Coherence)
		}
	}

	lines := strings.Split(strings.TrimSpace(p.ok("transform", "out", "news.jsonl")), "\n")
	squares := 0.0
	for _, line := range lines {
		for _, cell := range strings.Split(line, "\t") {
			x, err := strconv.ParseFloat(cell, 64)
			if err != nil {
				t.Fatal(err)
			}
			squares += x * x
		}
	}
	want := r.Topics[0].SingularValue*r.Topics[0].SingularValue + r.Topics[1].SingularValue*r.Topics[1].SingularValue
	if len(lines) != 24 || math.Abs(squares-want) > 1e-4*want { // ‖A·V‖² = Σσ²
		t.Errorf("%d lines, squares %v, want %v", len(lines), squares, want)
	}

	p.write("other.jsonl", `{"body": "xyzzy"}`+"\n"+`{"body": "ice"}`+"\n")
	if o := p.run("transform", "out", "other.jsonl"); !strings.HasPrefix(o.stdout, "0\t0\n") || o.stderr != "parley: warning (input): 1 of 2 documents have no terms in the model's vocabulary: their vectors are 0\n" {
		t.Errorf("unknown terms: %s%s", o.stdout, o.stderr)
	}

	var found []predict.Neighbour
	if err := json.Unmarshal([]byte(p.ok("similar", "out", "news.jsonl", "the ICE hockey", "--top", "5", "--json")), &found); err != nil {
		t.Fatal(err)
	}
	for _, n := range found {
		if n.Row%2 != 0 || n.Cosine < 0.99 {
			t.Errorf("similar: %+v", found)
		}
	}
	p.write("query.txt", "a rocket\nto the moon\n")
	// The odd rows are about space. With two topics their cosines differ only by rounding.
	first, row, cosine := p.ok("similar", "out", "news.jsonl", "query.txt", "--top", "1"), 0, 0.0
	if _, err := fmt.Sscan(first, &row, &cosine); err != nil || row%2 != 1 || cosine < 0.99 {
		t.Errorf("similar to a file: %q", first)
	}
	p.ok("model", "export", "out", "--to", "npz", "--out", "topics.npz")
	p.ok("model", "verify", "out")

	p.refused(exitUsage, "the query has no terms in the model's vocabulary: use other words", "similar", "out", "news.jsonl", "xyzzy")
	p.refused(exitUsage, "the query is empty: give a text, a file or - for standard input", "similar", "out", "news.jsonl", " ")
	p.refused(exitUsage, "out/model is an lsi model, which makes no predictions: use parley transform to get document vectors", "predict", "out", "news.jsonl")
	p.refused(exitUsage, "--top must be at least 1", "topics", "out", "--top", "0")
	p.ok("train", "job.yaml", "output=linear")
	p.refused(exitUsage, "linear/model is a logistic model, which has no topics: use one of kind lsi, lda or nmf", "topics", "linear")
	p.refused(exitUsage, "linear/model is a logistic model, which has no topics: use one of kind lsi, lda or nmf", "transform", "linear", "train.svm")
}

// TestOtherVocabulary: the words of a bag of words are matched by name, be their file
// named by a flag or as UCI names it.
func TestOtherVocabulary(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("docword.a.txt", "3\n3\n4\n1 1 2\n1 2 1\n2 2 3\n3 3 1\n")
	p.write("vocab.a.txt", "ant\nbee\ncat\n")
	p.write("docword.b.txt", "3\n3\n4\n1 3 2\n1 1 1\n2 1 3\n3 2 1\n") // the same documents
	p.write("words.txt", "bee\ncat\nant\n")
	p.write("a.yaml", "data:\n  train: {path: docword.a.txt, vocab: vocab.a.txt, format: uci-bow}\nmodel: {kind: lsi, topics: 2}\noutput: out\n")
	p.ok("train", "a.yaml")
	want := p.ok("transform", "out", "docword.a.txt")
	if got := p.ok("transform", "out", "docword.b.txt", "--format", "uci-bow", "--vocab", "words.txt"); got != want {
		t.Errorf("with --vocab\n%s\nwant\n%s", got, want)
	}
	p.write("vocab.b.txt", "bee\ncat\nant\n")
	if got := p.ok("transform", "out", "docword.b.txt"); got != want {
		t.Errorf("with vocab.b.txt beside it\n%s\nwant\n%s", got, want)
	}
}

// TestTopicsOfCounts goes through what can be asked of lda and nmf, and continues them with new words.
func TestTopicsOfCounts(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"model.kind=lda", "model.kind=nmf"} {
		p := newPlace(t)
		newsFile(p)
		p.ok("train", "news.yaml", kind)
		vectors := func(model, documents string) (all [][]float64) {
			p.write("query.jsonl", documents)
			for line := range strings.Lines(p.ok("transform", model, "query.jsonl", "--json")) {
				all = append(all, nil)
				if err := json.Unmarshal([]byte(line), &all[len(all)-1]); err != nil {
					t.Fatal(err)
				}
			}
			return all
		}
		v := vectors("out", `{"body": "rocket moon orbit crew"}`+"\n"+`{"body": "hockey ice goal team"}`+"\n")
		space := slices.Index(v[0], slices.Max(v[0]))
		if v[0][space] < 3*v[0][1-space] || v[1][1-space] < 3*v[1][space] {
			t.Errorf("%s: vectors %v", kind, v)
		}
		p.write("corpus.jsonl", `{"body": "unknown"}`+"\n"+`{"body": "ice"}`+"\n"+`{"body": "moon"}`+"\n")
		if out := p.ok("similar", "out", "corpus.jsonl", "rocket"); !strings.HasPrefix(out, "3\t") || strings.Count(out, "\n") != 2 {
			t.Errorf("%s: similar finds\n%s", kind, out)
		}

		p.write("later.jsonl", strings.Repeat(`{"body": "puck hockey ice team"}`+"\n"+`{"body": "mars rocket orbit moon"}`+"\n", 8))
		p.ok("train", "news.yaml", kind, "model.init=out", "data.train.path=later.jsonl", "output=later")
		if v = vectors("later", `{"body": "mars mars mars"}`+"\n"+`{"body": "puck puck puck"}`+"\n"); v[0][space] < 2*v[0][1-space] || v[1][1-space] < 2*v[1][space] {
			t.Errorf("%s: after a warm start the topic of space is not %d: %v", kind, space, v)
		}
	}
}

func TestSimilarHasPaths(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	for i, text := range []string{"rocket orbit", "rocket orbit moon", "hockey goal", "hockey goal moon"} {
		p.write(fmt.Sprintf("docs/%d.txt", i), text)
	}
	p.write("job.yaml", "{data: {train: {path: docs, format: documents}, text: {min_df: 1}}, model: {kind: lsi, topics: 2}, output: out}")
	p.ok("train", "job.yaml")
	if got := p.ok("similar", "out", "docs", "hockey", "--top", "1", "--json"); !strings.Contains(got, `"path": "2.txt"`) {
		t.Errorf("got %s", got)
	}
	if got := p.onTerminal("similar out docs hockey --top 1"); !strings.Contains(got, "2.txt") {
		t.Errorf("got %s", got)
	}
}

package node

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/artifact"
)

// The planted corpus has topics with terms of their own, which are equally likely.
const plantedTopics, plantedTerms = 4, 12

// plantedCorpus writes documents of one topic each.
func plantedCorpus(t *testing.T, rows int, seed uint64) string {
	return plantedDocuments(t, rows, 60, seed, func(g *rand.Rand) int { return g.IntN(plantedTopics) })
}

func plantedDocuments(t *testing.T, rows, tokens int, seed uint64, topicOf func(*rand.Rand) int) string {
	g, b := rand.New(rand.NewPCG(seed, 1)), new(strings.Builder)
	for range rows {
		counts, topic := make([]int, plantedTerms), topicOf(g)
		for range tokens {
			counts[g.IntN(plantedTerms)]++
		}
		b.WriteString("0")
		for term, n := range counts {
			if n > 0 {
				fmt.Fprintf(b, " %d:%d", 1+topic*plantedTerms+term, n)
			}
		}
		b.WriteString("\n")
	}
	return writeRows(t, b.String())
}

func writeRows(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "documents.svm")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// plantedOf returns the planted topic that each topic of a report has all its top terms from.
func plantedOf(t *testing.T, r *artifact.Report) (planted []int) {
	t.Helper()
	for k, topic := range r.Topics {
		var from []int
		for _, term := range topic.Terms {
			id, err := strconv.Atoi(term.Term)
			if err != nil {
				t.Fatal(err)
			}
			from = append(from, (id-1)/plantedTerms)
		}
		if from = slices.Compact(from); len(from) != 1 || math.Abs(*topic.Share-1.0/plantedTopics) > 0.06 {
			t.Fatalf("topic %d has the share %v and the terms %v", k, *topic.Share, topic.Terms)
		}
		planted = append(planted, from[0])
	}
	return planted
}

func TestPlantedTopicsAreFound(t *testing.T) {
	path, test := plantedCorpus(t, 600, 1), plantedCorpus(t, 100, 2)
	for kind, good := range map[string]func(artifact.MetricValues) bool{
		"lda": func(m artifact.MetricValues) bool { return math.Abs(m["perplexity"]/plantedTerms-1) < 0.05 },
		// A count has the mean 5 and the variance 60 · 1/12 · 11/12.
		"nmf": func(m artifact.MetricValues) bool { return math.Abs(m["explained"]-25/(25+55.0/12)) < 0.02 },
	} {
		r := embedded(t, 1, 2, path, "model={kind: "+kind+", topics: 4}", "run={}", "data.test.path="+test)
		if found := plantedOf(t, r); !slices.Equal(slices.Sorted(slices.Values(found)), []int{0, 1, 2, 3}) {
			t.Errorf("%s has found the topics %v", kind, found)
		}
		if !good(r.Metrics.Test) || r.Epochs >= 100 || len(r.Warnings) > 0 {
			t.Errorf("%s: %v after %d passes, warnings %v", kind, r.Metrics.Test, r.Epochs, r.Warnings)
		}
	}
}

// TestRareTopicsAreFound has 100 topics, of which the most frequent has 20 times the documents of the rarest.
func TestRareTopicsAreFound(t *testing.T) {
	skipIfShort(t)
	topicOf := func(g *rand.Rand) int { return int(5*math.Pow(21, g.Float64())) - 5 }
	path, test := plantedDocuments(t, 6000, 40, 1, topicOf), plantedDocuments(t, 500, 40, 2, topicOf)
	r := embedded(t, 1, 2, path, "model={kind: lda, topics: 100}", "run={}", "data.test.path="+test)
	if got := r.Metrics.Test["perplexity"]; got > 1.1*plantedTerms {
		t.Errorf("perplexity %v, where the planted topics have %d", got, plantedTerms)
	}
	if moved := r.Bytes.Pushed + r.Bytes.Pulled; moved > 25e6 { // dense counts are over 300 MB
		t.Errorf("%d bytes were moved", moved)
	}
}

// TestTopicsAreMergedAndSplit starts from random topics, of which EM alone gives several to some subjects.
func TestTopicsAreMergedAndSplit(t *testing.T) {
	skipIfShort(t)
	topicOf := func(g *rand.Rand) int { return int(3*math.Pow(23.0/3, g.Float64())) - 3 }
	path := plantedDocuments(t, 2048, 30, 1, topicOf)
	r := embedded(t, 1, 2, path, "model={kind: lda, topics: 20}", "run={ranges: 2}")
	if got := r.Metrics.Train["perplexity"]; got > 1.02*plantedTerms {
		t.Errorf("perplexity %v, where the planted topics have %d", got, plantedTerms)
	}
	if embedded(t, 3, 3, path, "model={kind: lda, topics: 20}", "run={ranges: 6}").ModelSHA256 != r.ModelSHA256 {
		t.Error("other ranges give another model")
	}
}

func TestLDAOfWeightedDocuments(t *testing.T) {
	g, texts, shares := rand.New(rand.NewPCG(1, 2)), "w,text\n", ""
	for i := range 200 {
		texts += "1e-6,"
		for range 30 {
			texts += fmt.Sprintf(" term%d", i%plantedTopics*plantedTerms+g.IntN(plantedTerms))
		}
		texts += "\n"
		shares += fmt.Sprintf("0 %d:0.3 9:0.7\n", 1+i%4)
	}
	const model = "model={kind: lda, topics: 4, passes: 20}"
	r := embedded(t, 1, 1, writeRows(t, texts), model, "run={}", "data.train.format=csv", "data.text=text", "data.weight=w")
	if got := r.Metrics.Train["perplexity"]; got > 1.5*plantedTerms || len(r.Warnings) > 0 {
		t.Errorf("small sample weights: perplexity %v, warnings %v", got, r.Warnings)
	}
	if r := embedded(t, 1, 1, writeRows(t, shares), model, "run={}"); len(r.Warnings) != 1 || r.Warnings[0].Code != "weighted_terms" {
		t.Errorf("rows that sum to 1: warnings %v", r.Warnings)
	}
}

// TestLargeLDA has so many parameters that servers would apply an L2 penalty lazily. Its rule has none.
func TestLargeLDA(t *testing.T) {
	path := writeRows(t, "0 1:3 2:1\n0 2:1 300000:5\n")
	if r := embedded(t, 1, 1, path, "model={kind: lda, topics: 4, passes: 3}", "run={}"); r.Epochs != 3 || len(r.Topics) != 4 {
		t.Errorf("%d passes, topics %+v", r.Epochs, r.Topics)
	}
}

func TestTopicsOfOddData(t *testing.T) {
	odd, negative := writeRows(t, "0\n0 2:1\n0 1:3 3:0.5\n0 1:0\n"), writeRows(t, "0 1:1\n0\n0 1:2 3:-4\n")
	for _, kind := range []string{"lda", "nmf"} {
		if r := embedded(t, 1, 2, odd, "model={kind: "+kind+", topics: 1}", "run={}"); math.Abs(*r.Topics[0].Share-1) > 1e-6 || len(r.Warnings) > 0 {
			t.Errorf("%s, one topic: %+v, warnings %v", kind, r.Topics, r.Warnings)
		}
		if r := embedded(t, 1, 2, odd, "model={kind: "+kind+", topics: 20}", "run={}"); len(r.Warnings) != 1 || r.Warnings[0].Code != "too_many_topics" {
			t.Errorf("%s, more topics than tokens: warnings %v", kind, r.Warnings)
		}
		onEmbedded(t, 1, 2, func(c *testCluster) {
			o, _ := c.follow(jobOf(t, negative, "model={kind: "+kind+", topics: 2}", "run={}"), nil)
			if !strings.Contains(o.GetFault().GetMessage(), "documents.svm: row 3 has the negative value -4 in feature 3") {
				t.Errorf("%s: %v", kind, o.GetFault())
			}
		})
	}
}

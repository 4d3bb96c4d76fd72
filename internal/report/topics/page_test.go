package topics

import (
	"encoding/json"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/linalg"
	"parley/internal/rows/batch"
)

func tableOf(weights [][]float32, shares []float64, signed bool) *termTable {
	return &termTable{shares: shares, terms: len(weights[0]), signed: signed, read: func(dst []float32, k int) error {
		copy(dst, weights[k])
		return nil
	}}
}

// pageOf names each term by its column.
func pageOf(t testing.TB, kind string, weights [][]float32, shares []float64) *Page {
	t.Helper()
	p := &Page{Kind: kind, termName: strconv.Itoa}
	if err := p.compute(tableOf(weights, shares, kind == "lsi"), maxPairs); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *Page) ranked(topic, step int) string {
	var names []string
	for _, i := range p.Topics[topic].Rankings[step] {
		names = append(names, p.Terms[p.Topics[topic].Terms[i].Term].Name)
	}
	return strings.Join(names, " ")
}

// written returns the HTML of a page, and the data that its script gets.
func written(t *testing.T, p *Page) (html string, data *Page) {
	t.Helper()
	var b strings.Builder
	if err := p.Write(&b); err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(b.String(), `type="application/json">`)
	text, _, _ = strings.Cut(text, "</script")
	if err := json.Unmarshal([]byte(text), &data); err != nil {
		t.Fatal(err)
	}
	return b.String(), data
}

var approximately = cmp.Comparer(func(a, b number) bool { return math.Abs(float64(a-b)) < 1e-6 })

func TestAgainstPyLDAvis(t *testing.T) {
	var want struct {
		Weights  [][]float32
		Shares   []float64
		At       [][2]float64
		Salient  string
		Rankings [][]string // for λ = 0, 0.2, …, 1
	}
	text, err := os.ReadFile("testdata/oracle.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &want); err != nil {
		t.Fatal(err)
	}
	p := pageOf(t, "lda", want.Weights, want.Shares)
	for k, topic := range p.Topics {
		for axis, got := range topic.At {
			if at := want.At[k][axis] * math.Copysign(1, want.At[0][axis]); !(math.Abs(float64(got)-at) < 1e-9) {
				t.Errorf("topic %d, axis %d: at %v, want %v", k, axis, got, at)
			}
		}
		for i, ranking := range want.Rankings[k] {
			if got := p.ranked(k, i*lambdaSteps/5); got != ranking {
				t.Errorf("topic %d, λ = %d/5:\n got %s\nwant %s", k, i, got, ranking)
			}
		}
	}
	var salient []string
	for _, i := range p.Salient {
		salient = append(salient, p.Terms[i].Name)
	}
	if got := strings.Join(salient, " "); got != want.Salient {
		t.Errorf("salient terms:\n got %s\nwant %s", got, want.Salient)
	}
}

// zipfTopics returns topics that share the frequent terms, and have a few others each.
func zipfTopics(topics, terms int) (weights [][]float32, shares []float64) {
	for k := range topics {
		row := make([]float32, terms)
		for c := range row {
			u := float32(linalg.Mix(uint64(k*terms+c+1))>>40) / (1 << 24)
			row[c] = 1 / float32(c+10) / (u + 1e-3) / (u + 1e-3)
		}
		weights, shares = append(weights, row), append(shares, 1/float64(topics))
	}
	return weights, shares
}

// TestLimitedPairs: with a hundredth of the pairs, the divergences stay close to the exact ones.
func TestLimitedPairs(t *testing.T) {
	const topics, terms, limit = 30, 2000, 30 * 29 / 2 * 2000 / 100
	weights, shares := zipfTopics(topics, terms)
	table, sizes := tableOf(weights, shares, false), newMagnitudes(terms)
	if err := table.each(func(_ int, _ []float32, p []float64) { sizes.add(p) }); err != nil {
		t.Fatal(err)
	}
	exact, limited := newTermIndex(terms, topics, 0), newTermIndex(terms, topics, sizes.threshold(limit))
	if err := table.each(func(k int, _ []float32, p []float64) { exact.add(k, p); limited.add(k, p) }); err != nil {
		t.Fatal(err)
	}
	pairs := 0
	for _, kept := range limited.kept {
		pairs += len(kept) * (len(kept) - 1) / 2
	}
	if pairs > limit || pairs < limit/4 {
		t.Errorf("%d pairs for a limit of %d", pairs, limit)
	}
	got := limited.divergences()
	for i, want := range exact.divergences() {
		if !(math.Abs(got[i]-want) <= 0.05*want) {
			t.Fatalf("topics %d and %d: divergence %v, want %v", i/topics, i%topics, got[i], want)
		}
	}
}

func TestSignedWeights(t *testing.T) {
	p := pageOf(t, "lsi", [][]float32{{0.6, 0.8}, {-0.8, 0.6}}, []float64{0.75, 0.25})
	wantTerms := []Term{
		{Name: "1", Overall: 0.57, Topics: []int{0, 1}, Shares: []number{0.48 / 0.57, 0.09 / 0.57}},
		{Name: "0", Overall: 0.43, Topics: []int{0, 1}, Shares: []number{0.27 / 0.43, -0.16 / 0.43}},
	}
	if diff := cmp.Diff(wantTerms, p.Terms, approximately); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]TopicTerm{{1, -0.8, 0.16}, {0, 0.6, 0.09}}, p.Topics[1].Terms, approximately); diff != "" {
		t.Error(diff)
	}
	// The documents are (10, 0), an empty one, (0, 1) and a duplicate of it.
	p.AddDocuments(&batch.CSR{FirstRow: 7, Labels: make([]float32, 4), Offsets: []uint32{0, 1, 1, 2, 3}, Columns: []uint32{0, 1, 1}, Values: []float32{10, 1, 1}},
		[]float64{6, -8, 0, 0, 0.8, 0.6, 0.8, 0.6})
	want := [][2][]Example{
		{{{Row: 10, Score: 0.8, Terms: []string{"1"}}, {Row: 8, Score: 0.6, Terms: []string{"0"}}}, nil},
		{{{Row: 10, Score: 0.6, Terms: []string{"1"}}}, {{Row: 8, Score: -0.8, Terms: []string{"0"}}}},
	}
	if diff := cmp.Diff(want, [][2][]Example{p.Topics[0].Examples, p.Topics[1].Examples}, approximately); diff != "" {
		t.Error(diff)
	}
}

// TestDegenerateModels: a NaN would make the page's JSON invalid.
func TestDegenerateModels(t *testing.T) {
	for name, c := range map[string]struct {
		weights  [][]float32
		shares   []float64
		ranked   string  // in topic 0, for λ = 0
		distance float64 // from the first topic to the last
	}{
		"one topic":       {[][]float32{{1, 3, 0, 2}}, []float64{1}, "1 3 0", 0},
		"equal topics":    {[][]float32{{1, 3}, {1, 3}}, []float64{0.5, 0.5}, "1 0", 0},
		"disjoint topics": {[][]float32{{1, 3, 0}, {0, 0, 1}}, []float64{0.9, 0.1}, "1 0", math.Ln2},
		"an empty topic":  {[][]float32{{1, 3}, {0, 0}}, []float64{1, 0}, "1 0", math.Ln2 / 2},
		"no weights":      {[][]float32{{0, 0}, {0, 0}}, []float64{0, 0}, "", 0},
	} {
		_, p := written(t, pageOf(t, "nmf", c.weights, c.shares))
		a, b := p.Topics[0].At, p.Topics[len(p.Topics)-1].At
		if got := p.ranked(0, 0); got != c.ranked || math.Abs(float64(a[0]-b[0])-c.distance) > 1e-3 || a[1] != 0 || b[1] != 0 {
			t.Errorf("%s: terms %q, at %v and %v", name, got, a, b)
		}
	}
}

func TestMarkupStaysText(t *testing.T) {
	const markup = `</script></title><!--<img src="x"> & 主题`
	p := pageOf(t, "lda", [][]float32{{1}}, []float64{1})
	p.Name, p.Terms[0].Name = markup, markup
	p.AddDocuments(&batch.CSR{Labels: []float32{0}, Offsets: []uint32{0, 1}, Columns: []uint32{0}, Values: []float32{1}}, []float64{1})
	if err := p.SetTexts(func(rows []int64, found func(int64, []byte)) error {
		found(rows[0], []byte(markup+"\n\x00 \xff"+strings.Repeat("字", 1000)))
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	html, data := written(t, p)
	if strings.Contains(html, "<img") || strings.Contains(html, "<!--") || strings.Count(html, "</script") != 2 {
		t.Error("the page has markup from the data")
	}
	want := string([]rune(markup + " \uFFFD" + strings.Repeat("字", 1000))[:excerptLength]) + "…"
	if got := data.Topics[0].Examples[0][0].Text; data.Terms[0].Name != markup || got != want {
		t.Errorf("term %q, excerpt %q", data.Terms[0].Name, got)
	}
}

func BenchmarkPage1000x100000(b *testing.B) {
	weights, shares := zipfTopics(1000, 100_000)
	for b.Loop() {
		pageOf(b, "lda", weights, shares)
	}
}

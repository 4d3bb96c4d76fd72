package node

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/net/rpc"
	"parley/internal/rows/batch"
	"parley/predict"
)

// scatteredDocuments writes 150 documents of 20 terms, whose first has a count of at least common.
func scatteredDocuments(t *testing.T, terms, common int) (string, *batch.CSR) {
	const length = 20
	g, text, rows := rand.New(rand.NewPCG(uint64(terms), 1)), new(strings.Builder), &batch.CSR{Offsets: []uint32{0}}
	for range 150 {
		text.WriteString("0")
		for i := range length {
			column, count := i*terms/length+g.IntN(terms/length), 1+g.IntN(4)
			if i == 0 {
				column, count = 7, count+common
			}
			fmt.Fprintf(text, " %d:%d", column+1, count)
			rows.Columns, rows.Values = append(rows.Columns, uint32(column)), append(rows.Values, float32(count))
		}
		text.WriteString("\n")
		rows.Labels, rows.Offsets = append(rows.Labels, 0), append(rows.Offsets, uint32(len(rows.Columns)))
	}
	return writeRows(t, text.String()), rows
}

// largeTopicModels come with the memory of a trainer that has room for their rounds, and cannot spare it for the whole
// model. This nmf is a single chunk, so it stays below the size from which allocations are checked.
var largeTopicModels = []struct {
	model         string
	terms, common int
	used, limit   int64
}{
	{"{kind: lda, topics: 101, passes: 2}", 12_000, 0, 1, 8e6},
	{"{kind: lsi, topics: 130, passes: 60}", 2500, 0, 10e6, 16e6},
	{"{kind: lsi, topics: 130, passes: 60, center: true}", 2500, 0, 10e6, 16e6},
	{"{kind: lsi, topics: 130, passes: 60, center: true}", 2500, 50_000, 10e6, 16e6}, // rows are so near the mean that norms cancel
	{"{kind: nmf, topics: 5, passes: 4, l1: 1e-6, l2: 1e-5}", 2500, 0, 1, 40e3},
}

// TestTopicsInLittleMemory checks that metrics and vectors have the same bits whether the memory holds the model or not.
func TestTopicsInLittleMemory(t *testing.T) {
	for _, x := range largeTopicModels {
		train, _ := scatteredDocuments(t, x.terms, x.common)
		test, rows := scatteredDocuments(t, x.terms*5/4, x.common) // with unknown terms
		run := func(limit int64, ranges string) *predict.Model {
			c := startCluster(t, rpc.NewInProcess(), "coordinator,ps")
			c.memory = func() (int64, int64) { return x.used, limit }
			c.add("trainer", "trainer")
			return c.trainAndFetch(jobOf(t, train, "model="+x.model, "run={workers: 1}", ranges, "data.test.path="+test))
		}
		whole, parts := run(1<<30, "run.ranges=1"), run(x.limit, "run.ranges=3")
		if diff := cmp.Diff(whole.Stored.Metrics, parts.Stored.Metrics); diff != "" || whole.Stored.SHA256() != parts.Stored.SHA256() {
			t.Errorf("%s: the hashes differ, or the metrics: %s", x.model, diff)
		}
		t.Run("transform", func(t *testing.T) { checkVectorsFromDisk(t, whole, rows) })
	}
}

func checkVectorsFromDisk(t *testing.T, whole *predict.Model, rows *batch.CSR) {
	defer func(before func() int64) { predict.MemoryLimit = before }(predict.MemoryLimit)
	predict.MemoryLimit = func() int64 { return 1000 }
	onDisk, err := predict.NewScorer(whole.Stored)
	if err != nil {
		t.Fatal(err)
	}
	var got, want predict.Scores
	if err := whole.Score(&want, rows, false); err != nil {
		t.Fatal(err)
	}
	if err := onDisk.Score(&got, rows, false); err != nil || !slices.Equal(got.Vectors, want.Vectors) {
		t.Errorf("%s: the vectors differ, error %v", whole.Stored.Kind, err)
	}
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	if _, err := predict.NewScorer(whole.Stored); err == nil || !strings.Contains(err.Error(), "set TMPDIR") {
		t.Errorf("without memory and disk: %v", err)
	}
	predict.MemoryLimit = func() int64 { return 5 * int64(whole.Stored.Layout().Keys()) }
	if _, err := predict.NewScorer(whole.Stored); err != nil {
		t.Errorf("with just enough memory, and no disk: %v", err)
	}
}

// TestLimitsOfTopicModels checks what refuses a job: beyond the limits its size, and within them the memory.
func TestLimitsOfTopicModels(t *testing.T) {
	c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}}
	c.memory = func() (used, limit int64) { return 1, 100e6 }
	c.start("coordinator", "ps", "trainer")
	for _, x := range []struct {
		model string
		terms int
		want  string
	}{
		{"{kind: lda, topics: 2000}", 9e6, "the limit is 17179869184"},
		{"{kind: nmf, topics: 2000}", 2e6, "among more machines"},
		{"{kind: lsi, topics: 100}", 4e6, "among more machines"},
	} {
		train, _ := scatteredDocuments(t, x.terms, 0)
		o, _ := c.follow(jobOf(t, train, "model="+x.model, "run={ranges: 1}"), nil)
		if !strings.Contains(o.GetFault().GetMessage(), x.want) {
			t.Errorf("%s ends with %v", x.model, o.GetFault())
		}
	}
}

// TestNMFInChunks gives a small model the rounds of a large one, which may change it only by rounding.
func TestNMFInChunks(t *testing.T) {
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps", "trainer", "trainer")
	train, _ := scatteredDocuments(t, 1000, 0)
	run := func(chunks int) []float32 {
		j := jobOf(t, train, "model={kind: nmf, topics: 3, passes: 3}", "run={workers: 3, ranges: 3}")
		j.Run.Rounds = chunks
		keys, err := c.trainAndFetch(j).Stored.Keys()
		if err != nil {
			t.Fatal(err)
		}
		return keys
	}
	whole, chunked := run(1), run(4)
	if !slices.EqualFunc(whole, chunked, func(x, y float32) bool { return max(x-y, y-x) <= 1e-3*(1+x) }) {
		t.Error("the parameters differ by more than rounding")
	}
	if slices.Equal(whole, chunked) {
		t.Error("the job has not used chunks")
	}
}

package node

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/predict"
	parleyv1 "parley/proto/parley/v1"
)

// fixedAdaGrad has a learning rate, since the search for one would take most of the time of a job on distinctRows.
const fixedAdaGrad = "optimizer={kind: adagrad, rate: 0.1}"

// distinctRows writes 4,000 rows of 30 features, no two of which are the same.
func distinctRows(t *testing.T) string {
	var rows strings.Builder
	for i := range 4000 {
		fmt.Fprint(&rows, i%2)
		for k := range 30 {
			fmt.Fprintf(&rows, " %d:1", 1+k*4000+i)
		}
		rows.WriteString("\n")
	}
	path := filepath.Join(t.TempDir(), "wide.svm")
	if err := os.WriteFile(path, []byte(rows.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestTrainerOutOfMemory: a job fails before its trainer allocates more than it has, and the same trainer runs one that fits.
func TestTrainerOutOfMemory(t *testing.T) {
	wide := distinctRows(t)
	c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}}
	c.start("coordinator", "ps")
	c.memory = func() (used, limit int64) { return 890e6, 1000e6 }
	c.add("small", "trainer")
	const fm = "model={kind: fm, loss: logistic, rank: 15, l2: 0}"
	for want, overrides := range map[string][]string{
		"it needs 61 MB more for the 1920016 parameters of a batch, and the node uses 890 MB of 1000 MB": {fm, "optimizer=adagrad", "run.batch=4000", "run.epochs=1"},
		"that a full-batch method has on each trainer, and the node uses 890 MB of 1000 MB":              {"model={kind: fm, loss: logistic, rank: 15}", "optimizer=stagewise", "run={}"},
		"for its copies and sums of the":                      {"model={kind: nmf, topics: 8}", "optimizer=null", "run={}"},
		"it needs 15 MB more for the model that it evaluates": {fm, "optimizer=sgd", "run.batch=500", "run.epochs=1"},
	} {
		o, _ := c.follow(jobOf(t, wide, append(overrides, "run.workers=1")...), nil)
		if fault := o.GetFault().Err(); param.KindOf(fault) != param.Full || !strings.Contains(fault.Error(), want) {
			t.Errorf("%v ends with %v", overrides, fault)
		}
	}
	c.report(jobOf(t, wide, "model={kind: logistic}", "optimizer=adagrad", "run.batch=500", "run.epochs=1"), nil)
}

// TestFootprint: a job is refused if its ranges and its batch fit into a process only one at a time. It runs with the
// number of columns that the error names.
func TestFootprint(t *testing.T) {
	wide := distinctRows(t)
	c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}}
	c.memory = func() (used, limit int64) { return 1e6, 80e6 }
	c.start("coordinator", "ps", "trainer")
	keys := []string{"model={kind: fm, loss: logistic, rank: 15, l2: 0}", "optimizer=adagrad",
		"run={batch: 4000, epochs: 1, workers: 1}"}
	o, _ := c.follow(jobOf(t, wide, keys...), nil)
	advice := regexp.MustCompile(`need about 92 MB .* only 72 MB .* at most (\d+) columns \(data.hash.bits\)`)
	found := advice.FindStringSubmatch(o.GetFault().GetMessage())
	if found == nil {
		t.Fatalf("the job ends with %v", o.GetFault())
	}
	columns, _ := strconv.Atoi(found[1])
	c.report(jobOf(t, wide, append(keys, fmt.Sprint("data.hash=", bits.Len(uint(columns))-1))...), nil)
}

// TestFootprintOfLayers: fewer columns would not help a network whose hidden layers are too large.
func TestFootprintOfLayers(t *testing.T) {
	c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}}
	c.memory = func() (used, limit int64) { return 1e6, 80e6 }
	c.start("coordinator", "ps", "trainer")
	o, _ := c.follow(jobOf(t, dataset(t, 300), "model={kind: mlp, hidden: [1500, 1500]}", "optimizer={kind: adam, rate: 0.001}",
		"run={epochs: 1, workers: 1}"), nil)
	if message := o.GetFault().GetMessage(); !strings.Contains(message, "or use smaller hidden layers (model.hidden") {
		t.Errorf("the job ends with %q", message)
	}
}

func TestTreesOnAnyWorkersAndOnDisk(t *testing.T) {
	rows, hashes := dataset(t, 3000), map[string]bool{}
	for run, limit := range map[string]int64{"run={workers: 1, ranges: 1}": 1 << 30, "run={workers: 5, ranges: 3}": 500_000} {
		c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}}
		c.start("coordinator", "ps")
		c.memory = func() (int64, int64) { return 1, limit } // about half of the blocks fit into the smaller one
		c.add("trainer", "trainer")
		r, _ := c.report(jobOf(t, rows, "model={kind: gbdt, trees: 3, leaves: 6, row_fraction: 0.7}", run), nil)
		hashes[r.ModelSHA256] = true
	}
	if len(hashes) != 1 {
		t.Errorf("the models are %v", hashes)
	}
}

// TestOutOfMemory: a job that outgrows its servers fails and is named. One that trains meanwhile notices nothing.
func TestOutOfMemory(t *testing.T) {
	skipIfShort(t)
	wide := distinctRows(t)
	c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}, memory: func() (used, limit int64) { return 0, 12e6 }}
	c.start("coordinator", "ps", "ps", "trainer")
	g := c.network.(*gatedNetwork)
	for name, model := range map[string]string{"growing": "{kind: fm, loss: logistic, rank: 32, l2: 0}", "dense": "{kind: logistic, l2: 0.001}"} {
		large := jobOf(t, wide, "name="+name, "data.hash=22", "model="+model, fixedAdaGrad, "run.batch=64")
		var fault error
		small, w := c.report(jobOf(t, dataset(t, 900), long), func() {
			g.mu.Lock()
			g.do = nil // the message of the small job stays held, and others pass
			g.mu.Unlock()
			o, _ := c.follow(large, nil)
			fault = o.GetFault().Err()
		})
		if param.KindOf(fault) != param.Full || !strings.Contains(fault.Error(), "job "+name+"-") || !strings.Contains(fault.Error(), "is out of memory") {
			t.Errorf("the %s job ends with %v", name, fault)
		}
		if small.Restarts > 0 {
			t.Errorf("the small job has suffered: %q", w.told("failure"))
		}
	}
}

// TestResumeAfterFailedEvaluation: a node that has no memory for the evaluation, nor for a copy of all its ranges,
// still writes a checkpoint of the last round.
func TestResumeAfterFailedEvaluation(t *testing.T) {
	var used atomic.Int64
	c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}}
	c.memory = func() (int64, int64) { return used.Load(), 1000e6 }
	c.start("coordinator", "ps,trainer")
	wide := distinctRows(t)
	keys := []string{"model={kind: fm, loss: logistic, rank: 7, l2: 0.001}", fixedAdaGrad,
		"run={batch: 40, epochs: 1, workers: 1, ranges: 8}"}
	want, _ := c.report(jobOf(t, wide, keys...), nil)
	j := jobOf(t, wide, keys...)
	o, _ := c.follow(j, func() { used.Store(896e6) })
	if !strings.Contains(o.GetFault().GetMessage(), "that it evaluates") || o.GetCheckpoint() != want.Rounds {
		t.Fatalf("the job ends with %v", o)
	}
	used.Store(0)
	cl := c.connect()
	id, err := cl.Submit(t.Context(), j, true)
	if err != nil {
		t.Fatal(err)
	}
	w := &recordingWatcher{}
	o, err = cl.Follow(t.Context(), id, w)
	if err != nil || !strings.Contains(string(o.GetReport()), want.ModelSHA256) || len(w.told("epoch")) > 0 {
		t.Errorf("the resumed job has the epochs %q, and ends with %v, %v", w.told("epoch"), o, err)
	}
}

// TestEvaluationInParts: a trainer evaluates a shard whose parameters do not fit into its memory together.
func TestEvaluationInParts(t *testing.T) {
	c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}}
	c.start("coordinator", "ps")
	c.memory = func() (used, limit int64) { return 860e6, 1000e6 }
	c.add("small", "trainer")
	few := writeRows(t, strings.Repeat("0 1:1 2:1\n1 1:1 120000:1\n", 10))
	whole := c.trainAndFetch(jobOf(t, few, "data.test.path="+distinctRows(t), "model={kind: fm, loss: logistic, rank: 143, l2: 0}",
		"optimizer=sgd", "run={epochs: 1}"))

	rows := new(batch.CSR)
	for i := range 4 {
		_, some := scatteredDocuments(t, 120_000-i, 0)
		rows.Add(some, func(int) bool { return true })
	}
	defer func(before func() int64) { predict.MemoryLimit = before }(predict.MemoryLimit)
	predict.MemoryLimit = func() int64 { return 1000 }
	inParts, err := predict.NewScorer(whole.Stored)
	if err != nil {
		t.Fatal(err)
	}
	var got, want predict.Scores
	err = errors.Join(whole.Score(&want, rows, false), inParts.Score(&got, rows, false))
	if err != nil || len(got.Numbers) != rows.Rows() || !slices.Equal(got.Numbers, want.Numbers) {
		t.Errorf("the predictions in little memory differ, error %v", err)
	}
}

// TestJobsThatFitOnlyApart: of three jobs that are promised over half of a node each, two wait, and all get their hash.
func TestJobsThatFitOnlyApart(t *testing.T) {
	skipIfShort(t)
	wide := distinctRows(t)
	keys := []string{"model={kind: fm, loss: logistic, rank: 15, l2: 0}", fixedAdaGrad,
		"run={batch: 4000, epochs: 2, workers: 1}"}
	gate := &gatedNetwork{Network: rpc.NewInProcess()}
	c := &testCluster{t: t, network: gate}
	c.memory = func() (used, limit int64) { return 1e6, 160e6 }
	c.start("coordinator", "ps,trainer")
	want, _ := c.report(jobOf(t, wide, keys...), nil)
	cl, requeued := c.connect(), 0
	gate.set(1, func() { // the job that gets the memory is held until the other two have met it
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if err := until(ctx, cl, twoWaitForMemory); err != nil {
			t.Error(err)
		}
	})
	var ids []string
	for range 3 {
		id, err := cl.Submit(t.Context(), jobOf(t, wide, keys...), false)
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	for _, id := range ids {
		w := &recordingWatcher{}
		o, err := cl.Follow(t.Context(), id, w)
		if err != nil || !strings.Contains(string(o.GetReport()), want.ModelSHA256) {
			t.Errorf("job %s ends with %v, %v", id, o.GetFault(), err)
		}
		requeued += strings.Count(fmt.Sprint(w.told("failure")), "returns to the queue")
	}
	if requeued == 0 {
		t.Error("no job has waited")
	}
}

func twoWaitForMemory(jobs map[string]*parleyv1.JobStatus) bool {
	waiting := 0
	for _, j := range jobs {
		if strings.Contains(j.GetWhy(), "waits for memory") {
			waiting++
		}
	}
	return waiting >= 2
}

// TestActivations: the values of a network's hidden units count for a batch, although its parameters are few.
func TestActivations(t *testing.T) {
	c := &testCluster{t: t, network: &gatedNetwork{Network: rpc.NewInProcess()}}
	c.memory = func() (used, limit int64) { return 1e6, 100e6 }
	c.start("coordinator", "ps,trainer")
	keys := []string{"model={kind: mlp, hidden: [2000]}", "optimizer={rate: 0.001}"}
	rows := dataset(t, 4000)
	o, _ := c.follow(jobOf(t, rows, append(keys, "run={batch: 4000, epochs: 1, workers: 1}")...), nil)
	if !strings.Contains(o.GetFault().GetMessage(), "lower run.batch to") {
		t.Errorf("the job ends with %v", o.GetFault())
	}
	c.report(jobOf(t, rows, append(keys, "run={batch: 400, epochs: 1, workers: 1}")...), nil)
}

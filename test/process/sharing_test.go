package process

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	parleyv1 "parley/proto/parley/v1"
)

const sharedJob = `data: {train: {path: parts, format: csv}, label: {column: y}, features: [{numeric: x}, {category: c}]}
model: {kind: logistic}
optimizer: {kind: adagrad}
run: {epochs: 2, workers: 6, batch: 1024, checkpoint: off}
output: out
`

// sharedRows returns a compressed csv file. 70,000 rows are enough for trainers to share the scan, and
// for workers to keep their shards.
func sharedRows(from, to int) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.NoCompression) // a valid level
	fmt.Fprintln(w, "y,x,c,note")
	for i := from; i < to; i++ {
		r := rand.New(rand.NewPCG(uint64(i), 1))
		x, c := r.NormFloat64(), r.IntN(50)
		fmt.Fprintf(w, "%t,%.4f,c%d,%016x\n", x+float64(c%3) > 1+r.NormFloat64(), x, c, r.Uint64())
	}
	w.Close()
	return b.Bytes()
}

// TestSharedData: trainers that each decode a part of the data and get the rest from each other train the
// model of one process, also if one of them is killed while it decodes or while others need its rows.
func TestSharedData(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	p.write("job.yaml", sharedJob)
	for i := range 7 {
		p.write(fmt.Sprintf("parts/%d.csv.gz", i), string(sharedRows(i*10_000, (i+1)*10_000)))
	}
	p.ok("train", "job.yaml")
	want := p.report("out")
	check := func(t *testing.T, job *background, output string) {
		t.Helper()
		if o := p.end(job); o.code != 0 {
			t.Fatalf("%+v", o)
		}
		if got := p.report(output); got.ModelSHA256 != want.ModelSHA256 || got.DataSHA256 != want.DataSHA256 {
			t.Errorf("model %s of data %s, and in one process %s of %s", got.ModelSHA256, got.DataSHA256, want.ModelSHA256, want.DataSHA256)
		}
	}
	undelivered := func(n *agentProcess) bool { return strings.Contains(n.errOut.String(), "did not deliver its rows") }

	t.Run("with TLS", func(t *testing.T) {
		first := startNode(t, "--secure", "--data-dir", p.path("first"), "--roles", "coordinator,ps")
		var trainers []*agentProcess
		for range 3 {
			trainers = append(trainers, startNode(t, "--secure", "--join", first.Bind, "--token", "@"+p.path("first/security/join.token"), "--roles", "trainer"))
		}
		check(t, p.start("train", "job.yaml", "output=secure", "--cluster", first.Bind, "--token", "@"+p.path("first/security/admin.token")), "secure")
		if i := slices.IndexFunc(trainers, undelivered); i >= 0 {
			t.Errorf("a trainer got no rows from another:\n%s", trainers[i].errOut.String())
		}
	})

	t.Run("killed while training", func(t *testing.T) {
		c := startThrottledCluster(t, newThrottle(t), "coordinator,ps", "trainer", "trainer", "trainer")
		job := p.start("train", "job.yaml", "output=killed", "--cluster", c.address())
		c.poll(t, "round 1", reached(1))
		c.nodes[2].kill(t)
		c.throttle.release()
		check(t, job, "killed")
		if !slices.ContainsFunc(c.nodes, undelivered) {
			t.Error("no trainer needed rows of the one that was killed")
		}
	})

	t.Run("killed while decoding", func(t *testing.T) {
		whole, stalled := sharedRows(0, 70_000), make(chan struct{})
		var downloads atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet && r.Header.Get("Range") != "bytes=0-0" && downloads.Add(1) == 1 {
				close(stalled)
				<-r.Context().Done()
				return
			}
			http.ServeContent(w, r, "", time.Unix(1e9, 0), bytes.NewReader(whole))
		}))
		t.Cleanup(server.Close)
		c := startCluster(t, "coordinator,ps", "trainer", "trainer", "trainer")
		job := p.start("train", "job.yaml", "output=decoding", "data.train.path="+server.URL+"/all.csv.gz", "--cluster", c.address())
		select {
		case <-stalled:
		case <-job.done:
			t.Fatalf("%+v", p.end(job))
		}
		why := c.poll(t, "the scan", func(s *parleyv1.JobStatus) bool { return strings.Contains(s.GetWhy(), "reads the data") })
		c.nodes[slices.IndexFunc(c.nodes, func(n *agentProcess) bool { return strings.Contains(why.String(), n.Node) && n != c.nodes[0] })].kill(t)
		check(t, job, "decoding")
		if n := downloads.Load(); n != 2 {
			t.Errorf("the file was requested %d times, not once by the killed trainer and once by another", n)
		}
	})
}

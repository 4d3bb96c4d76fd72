package process

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	parleyv1 "parley/proto/parley/v1"
)

// gatheringCluster starts a coordinator with its default placement, and three nodes with both other roles.
func gatheringCluster(t *testing.T) *testCluster {
	c := &testCluster{nodes: []*agentProcess{startNode(t, "--roles", "coordinator", "--all-nodes=false")}}
	for range 3 {
		c.add(t, "trainer,ps")
	}
	c.awaitStatus(t, "the nodes' memory limits", func(s *parleyv1.StatusReply) bool {
		return len(slices.DeleteFunc(s.GetMembers(), func(m *parleyv1.MemberStatus) bool { return m.GetMemoryLimit() == 0 })) >= 3
	})
	return c
}

// A small job takes one node, survives its loss, and has the hash that it has anywhere else.
func TestSmallJobTakesOneNode(t *testing.T) {
	longTest(t)
	const gathered = "the job trains on 1 of 3 nodes"
	job := []string{"optimizer.kind=adagrad", "run.batch=8", "run.epochs=8", "run.checkpoint.every=1s"}
	want, c := trainReport(t, job...).ModelSHA256, gatheringCluster(t)
	job = append(job, "--cluster", c.address())

	spread := startTraining(t, append(job, "run.max_trainers=3")...)
	if got := spread.report(t).ModelSHA256; got != want ||
		slices.ContainsFunc(spread.events(t), func(e artifact.Event) bool { return strings.Contains(e.Message, gathered) }) {
		t.Errorf("with run.max_trainers: hash %s, want %s, and no event that says %q", got, want, gathered)
	}

	run := startTraining(t, job...)
	run.awaitMessage(t, gathered)
	var hosts []string
	c.awaitStatus(t, "the job's workers", func(s *parleyv1.StatusReply) bool {
		hosts = nil
		for _, m := range s.GetMembers() {
			if len(m.GetWorkers())+len(m.GetRanges()) > 0 {
				hosts = append(hosts, m.GetNode())
			}
		}
		return len(hosts) > 0 && slices.ContainsFunc(s.GetJobs(), func(j *parleyv1.JobStatus) bool { return j.GetPhase() == "training" })
	})
	if len(hosts) != 1 {
		t.Fatalf("the job has work on %v", hosts)
	}
	c.nodes[slices.IndexFunc(c.nodes, func(a *agentProcess) bool { return a.Node == hosts[0] })].kill(t)
	if r := run.report(t); r.ModelSHA256 != want || r.Restarts != 1 {
		t.Errorf("after the loss of its node: hash %s with %d restarts, want %s with 1", r.ModelSHA256, r.Restarts, want)
	}
}

// The default rounds of a large network learn from rows that are sorted by their label, and give one hash on any nodes.
func TestLargeNetworkOnSortedRows(t *testing.T) {
	longTest(t)
	const rows = 240_000
	p, rng, text := newPlace(t), rand.New(rand.NewPCG(1, 2)), []byte("y,shop,item\n")
	for i := range rows { // the shop tells the label in four rows of five
		y := i * 2 / rows
		shop := 2*rng.IntN(20) + y
		if rng.IntN(5) == 0 {
			shop ^= 1
		}
		text = fmt.Appendf(text, "%d,s%d,i%d\n", y, shop, rng.IntN(1+rng.IntN(3000)))
	}
	p.write("t.csv", string(text))
	p.write("job.yaml", "{data: {train: t.csv, holdout: 0.05, label: y}, model: {kind: wide_deep}, run: {epochs: 1}}")
	p.ok("train", "job.yaml", "output=alone")
	p.ok("train", "job.yaml", "output=spread", "run.max_trainers=3", "--cluster", gatheringCluster(t).address())
	alone, spread := p.report("alone"), p.report("spread")
	printed := []string{"train", "job.yaml", "output=printed"}
	for _, raw := range alone.Decisions {
		var d struct {
			Key   string
			Value any
		}
		if json.Unmarshal(raw, &d) == nil && (strings.HasPrefix(d.Key, "run.") || strings.HasPrefix(d.Key, "optimizer.")) {
			printed = append(printed, fmt.Sprintf("%s=%v", d.Key, d.Value))
		}
	}
	if p.ok(printed...); !slices.Contains(printed, "run.wire=bf16") || p.report("printed").ModelSHA256 != alone.ModelSHA256 {
		t.Errorf("%v does not repeat the model, or lacks the rounds of large data", printed)
	}
	const best = 0.5004 // the entropy of one in five
	if loss := alone.Metrics.Holdout["logloss"]; loss > best+0.015 || alone.ModelSHA256 != spread.ModelSHA256 {
		t.Errorf("log loss %v, want about %v; hashes %s and %s", loss, best, alone.ModelSHA256, spread.ModelSHA256)
	}
}

package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/net/rpc"
)

// TestReplicas: with run.replicas=2 the death of a server sends nobody back, whichever server it is, and
// also if its successor dies later.
func TestReplicas(t *testing.T) {
	skipIfShort(t)
	path := dataset(t, 1500)
	for _, c := range []struct {
		name  string
		kills []string
	}{{"nobody dies", nil}, {"the first", []string{"1"}}, {"the second", []string{"2"}}, {"one after the other", []string{"3", "1"}}} {
		epochs := fmt.Sprint("run.epochs=", max(8, 30*len(c.kills))) // enough messages for all kills
		want := modelHash(t, path, epochs)
		for name, network := range map[string]rpc.Network{"inprocess": rpc.NewInProcess(), "tcp": rpc.TCP{}} {
			t.Run(c.name+"/"+name, func(t *testing.T) {
				cluster := startCluster(t, network, "coordinator", "ps", "ps", "ps", "trainer", "trainer")
				g := cluster.network.(*gatedNetwork)
				left := c.kills
				var next func()
				next = func() {
					if len(left) == 0 {
						return
					}
					g.set(1500, func() {
						cluster.kill(left[0])
						left = left[1:]
						go next()
					})
				}
				next()
				r, w := cluster.report(jobOf(t, path, epochs, "run.replicas=2"), nil)
				if r.ModelSHA256 != want {
					t.Error("another model")
				}
				if len(left) > 0 || r.Restarts != len(c.kills) || r.RoundsRepeated != 0 {
					t.Errorf("%d servers have not died, %d restarts, %d rounds repeated", len(left), r.Restarts, r.RoundsRepeated)
				}
				told := strings.Join(w.told(artifact.EventFailure), "\n")
				if strings.Count(told, "failover to node") < len(c.kills) || strings.Contains(told, "rolls back") {
					t.Errorf("failures:\n%s", told)
				}
			})
		}
	}
}

// TestReplicasOfAllKinds: every method goes on with copies. In ssp and asp the bits depend on timing.
func TestReplicasOfAllKinds(t *testing.T) {
	skipIfShort(t)
	path := dataset(t, 900)
	replaced := 0
	for name, of := range map[string][]string{
		"softmax": {"model.kind=softmax", "run.epochs=40"},
		"fm":      {"model={kind: fm, loss: logistic, rank: 3, l2: 1e-4}", "optimizer.kind=adagrad", "run.epochs=40"},
		"adam":    {"optimizer.kind=adam", "run.epochs=40"},
		"gibbs":   {"model={kind: fm, rank: 3}", "run.workers=4"},
		"lbfgs":   {"optimizer={kind: lbfgs}", "run={epochs: 500, tolerance: 1e-9, workers: 7, ranges: 3}"},
		"lsi":     {"model={kind: lsi, topics: 3}", "run={}"},
		"lda":     {"model={kind: lda, topics: 5, passes: 25}", "run={}", "data.train.path=" + plantedCorpus(t, 900, 1)},
		"ssp":     {"run.consistency=ssp", "run.staleness=3", "run.epochs=40"},
		"asp":     {"run.consistency=asp", "run.epochs=40"},
	} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t, rpc.TCP{}, "coordinator", "ps", "ps", "ps", "trainer", "trainer")
			killed := make(chan bool, 1)
			go func() { killed <- c.killWhenCopied("2") }()
			r, _ := c.report(jobOf(t, path, append(of, "run.replicas=2")...), nil)
			if <-killed {
				replaced++
			}
			timed := name == "ssp" || name == "asp"
			if !timed && r.ModelSHA256 != embedded(t, 1, 1, path, of...).ModelSHA256 || r.RoundsRepeated != 0 {
				t.Errorf("another model, or %d rounds repeated", r.RoundsRepeated)
			}
		})
	}
	if replaced < 5 {
		t.Errorf("only %d of the jobs had copies before they ended", replaced)
	}
}

// killWhenCopied kills a node as soon as all ranges of a job have copies, and reports whether that was
// before the end of the job.
func (c *testCluster) killWhenCopied(name string) bool {
	for cl := c.connect(); c.t.Context().Err() == nil; time.Sleep(2 * time.Millisecond) {
		s, err := cl.Status(c.t.Context(), "")
		if err != nil || len(s.GetJobs()) == 0 {
			continue
		}
		if s, err = cl.Status(c.t.Context(), s.GetJobs()[0].GetJob()); err != nil {
			continue
		}
		for _, line := range s.GetJobs()[0].GetEvents() {
			if strings.Contains(string(line), "each range has a replica") {
				c.kill(name)
				return true
			}
		}
		if coordinator.Phase(s.GetJobs()[0].GetPhase()) == coordinator.Done {
			break
		}
	}
	return false
}

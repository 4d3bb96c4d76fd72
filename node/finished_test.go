package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/storage/source"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// TestDelivered: the node that finds the claim of a job writes its results to the output, and never
// over another model that nobody wants to be replaced.
func TestDelivered(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	outputs := t.TempDir() // before the cluster, which ends first then
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer", "ps,trainer")
	cl, err := client.Connect(t.Context(), c.network, c.address)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	data := dataset(t, 300)
	submit := func(output string, force bool, more ...string) (id string) {
		t.Helper()
		j := jobOf(t, data, append(more, "output="+output)...)
		claim, err := client.Claim(t.Context(), output, force, source.Options{})
		if err != nil {
			t.Fatal(err)
		}
		reply, err := cl.SubmitAs(t.Context(), j, &parleyv1.SubmitRequest{Claim: claim})
		if err != nil {
			t.Fatal(err)
		}
		return reply.GetJob()
	}
	until := func(what string, is func() bool) {
		t.Helper()
		for range 600 {
			if is() {
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
		t.Fatalf("not within 30 s: %s", what)
	}
	warning := func(id string) string {
		s, err := cl.Status(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		return s.GetJobs()[0].GetWarning()
	}
	claims := func(output string) int {
		found, _ := filepath.Glob(filepath.Join(output, ".parley-claim-*"))
		return len(found)
	}

	output := filepath.Join(outputs, "runs", "a")
	first := submit(output, false)
	until("the results are there", func() bool { return claims(output) == 0 })
	model, err := artifact.Open(output)
	if err != nil {
		t.Fatal(err)
	}
	report, err := artifact.ReadReport(output)
	if err != nil || report.ModelSHA256 != model.SHA256() {
		t.Errorf("%v, report of another model", err)
	}
	for _, name := range []string{artifact.EventsFile, artifact.JobFile} {
		if _, err := os.Stat(filepath.Join(output, name)); err != nil {
			t.Error(err)
		}
	}
	if w := warning(first); w != "" {
		t.Errorf("all is well, but: %s", w)
	}

	second := submit(output, false, "run.seed=2")
	until("the user is told", func() bool { return strings.Contains(warning(second), "already holds a finished model") })
	if now, err := artifact.Open(output); err != nil || now.SHA256() != model.SHA256() {
		t.Errorf("%v: the first model is gone", err)
	}
	submit(output, true, "run.seed=3")
	until("the model is replaced", func() bool {
		now, err := artifact.Open(output)
		return err == nil && now.SHA256() != model.SHA256()
	})

	elsewhere := filepath.Join(outputs, "b")
	c.network.(*gatedNetwork).set(1, func() {
		if err := os.RemoveAll(elsewhere); err != nil { // as if it were on another machine
			t.Error(err)
		}
	})
	id := submit(elsewhere, false)
	until("nobody sees the output", func() bool { return strings.Contains(warning(id), "no node sees the output") })
	if _, err := artifact.Open(elsewhere); err == nil {
		t.Error("a model was written where no claim is")
	}
}

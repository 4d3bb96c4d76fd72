package node

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/storage/source"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// clients returns clients of the first node, for gRPC and HTTP.
func (c *testCluster) clients() (*client.Client, httpClient) {
	cl, err := client.Connect(c.t.Context(), c.network, c.address)
	noError(c.t, err)
	c.t.Cleanup(func() { cl.Close() })
	c.t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return cl, httpClient{c.t, "http://" + c.nodes["0"].HTTP()}
}

// TestOutcomeFollowsResults: the outcome comes when the results are there, also if an earlier delivery has left a part of them.
func TestOutcomeFollowsResults(t *testing.T) {
	output, data := t.TempDir(), dataset(t, 300)
	cl, web := startClusterWith(t, rpc.NewInProcess(), "127.0.0.1:0", "coordinator,ps,trainer").clients()
	for range 2 {
		claim, err := client.Claim(t.Context(), output, false, source.Options{})
		noError(t, err)
		reply, err := cl.SubmitAs(t.Context(), jobOf(t, data, "output="+output), &parleyv1.SubmitRequest{Claim: claim})
		noError(t, err)
		web.follow(reply.GetJob(), "")
		noError(t, os.Remove(filepath.Join(output, artifact.ReportFile)))
	}
}

func TestDownloadVersion(t *testing.T) {
	l := newClickLog(t)
	l.write(2000)
	c := startClusterWith(t, rpc.NewInProcess(), "127.0.0.1:0", "coordinator", "ps,trainer")
	c.nodes["0"].permit.Writes = []string{} // so it has to ask the server
	cl, web := c.clients()
	id, err := cl.Submit(t.Context(), l.job(), false)
	noError(t, err)
	web.follow(id, "")
	expect := func(version string, code int, text string) {
		t.Helper()
		got := web.text(code, web.do("GET", "/v1/jobs/"+id+"/model?version="+version, ""))
		if !strings.Contains(got, text) {
			t.Errorf("version %s: no %q in %.300q", version, text, got)
		}
	}
	expect("1", 200, "model/report.json")
	expect("2", 409, "lists no version")
	_, err = cl.Fetch(t.Context(), id+"/versions/1", "", t.TempDir(), false)
	noError(t, err)

	c.kill("1")
	expect("1", 503, "--outputs")
	c.add("2", "ps")
	expect("1", 200, "model/model.json")
	noError(t, os.WriteFile(filepath.Join(l.output, "versions/1", artifact.ReportFile), []byte("{}"), 0o644)) // of another stream
	expect("1", 503, "no node can read")
}
